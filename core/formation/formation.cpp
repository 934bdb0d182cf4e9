#include "core/formation/formation.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <utility>

namespace graftd::formation {

namespace {

constexpr Duration survey_timeout = std::chrono::seconds(2);
// The survey before a member starts must not delay it much if another member's machine is down.
constexpr Duration start_survey_timeout = std::chrono::milliseconds(300);
constexpr Duration split_check_interval = std::chrono::seconds(5);
// Anyone can add an address by sending a handshake. A real member dials again.
constexpr std::size_t dialers_max = 16;

void remember(std::vector<ClusterId>& clusters, const ClusterId& cluster) {
  constexpr std::size_t clusters_max = 64;
  clusters.push_back(cluster);
  if (clusters.size() > clusters_max) {
    clusters.erase(clusters.begin());
  }
}

// Returns the peer addresses of the members other than `excluded`, which may be empty.
std::vector<Endpoint> endpoints_of(const Configuration& configuration, const NodeId& excluded) {
  std::vector<Endpoint> endpoints;
  for (const auto& [name, member] : configuration.members) {
    if (name == excluded) {
      continue;
    }
    for (const std::string& address : member.peer_addresses()) {
      endpoints.push_back({address});
    }
  }
  return endpoints;
}

}  // namespace

Formation::Formation(Settings settings, Record record)
    : settings_(std::move(settings)), record_(std::move(record)) {
  ensure(record_.stage != Record::Stage::restoring, "a node does not start on a partial restore");
  if (record_.stage == Record::Stage::converting) {
    record_ = {.stage = Record::Stage::converting, .outlived = record_.outlived};
  }
  record_.has_forced = record_.has_forced && settings_.force;
  for (const auto* members : {&settings_.members, &record_.backup_members}) {
    std::ranges::transform(*members, std::back_inserter(known_names_), &UnstartedMember::name);
  }
  adopt_backup_members();
}

Survey Formation::begin_survey(Instant now, const View& view) {
  surveyed_at_ = now;
  queried_entry_ = view.disputed_entry;
  if (!searching_since_) {
    searching_since_ = now;
    hopeful_at_ = now;
  }
  if (view.etcd) {
    if (etcd_members_.empty()) {
      etcd_members_ = view.etcd->members;
    }
    std::vector<Endpoint> endpoints = update_etcd_peers(*view.etcd);
    std::ranges::copy(own_endpoints(), std::back_inserter(endpoints));
    return {.endpoints = endpoints, .timeout = survey_timeout};
  }
  on_configuration(view);
  // A late member of etcd may be unable to reach its own address.
  const bool awaits_etcd_member =
      record_.etcd_member_id != 0 &&
      (!view.configuration.unstarted.empty() ||
       std::ranges::any_of(view.configuration.members,
                           [](const auto& member) { return member.second.http_address.empty(); }));
  const bool has_doubt = awaits_etcd_member || prefers_name() || !view.has_leader ||
                         is_forming(view) || view.disputed_entry || suspected_rule_ ||
                         surveys_due_ > 0 || (now >= split_check_due_ && may_be_split());
  surveys_due_ = std::max(surveys_due_ - 1, 0);
  if (!has_doubt) {
    dialers_.clear();
    return {};
  }
  split_check_due_ = now + split_check_interval;
  const bool is_starting = view.has_data && !view.is_running && !is_restored();
  std::vector<Endpoint> endpoints = endpoints_of(locate(known_members_), settings_.name);
  if (!view.is_running) {
    std::ranges::copy(own_endpoints(), std::back_inserter(endpoints));
  }
  std::ranges::copy(configured_endpoints(), std::back_inserter(endpoints));
  std::ranges::copy(dialers_, std::back_inserter(endpoints));
  std::set<Endpoint> distinct(endpoints.begin(), endpoints.end());
  distinct.erase({""});
  const std::string call_back = view.is_running && prefers_name() ? settings_.peer_address : "";
  const Duration timeout = is_starting && last_rule_ == Rule::listen && !settings_.force
                               ? start_survey_timeout
                               : survey_timeout;
  return {.endpoints = {distinct.begin(), distinct.end()},
          .query = {.entry_index = view.disputed_entry.value_or(Position{}).index,
                    .cluster = view.cluster,
                    .call_back = call_back},
          .timeout = timeout};
}

// While it catches up, a node passes through configurations from before it was added.
void Formation::on_configuration(const View& view) {
  update_registration(view, view.configuration, view.configuration_index, view.is_committed);
  const bool is_listed = lists_store(view.configuration, view);
  was_listed_ = was_listed_ || is_listed;
  if (is_listed || (known_members_.members.empty() && !is_restored())) {
    known_members_ = view.configuration;
  }
  std::erase_if(moves_, [&](const auto& move) {
    const Member* member = known_members_.find(move.first);
    return member == nullptr || member->raft_address != move.second.from;
  });
}

Decision Formation::decide(Instant now, const View& view, const std::vector<Report>& all_reports) {
  if (record_.stage == Record::Stage::discarding) {
    ensure(view.cluster.text.empty(), "a discarded store was deleted");
    record_.stage = Record::Stage::ordinary;
  }
  if (record_.is_forcing) {
    finish_force(view);
  }
  // A dialer proves nothing by its handshake, but its cluster may really list this node.
  Reports reports = all_reports;
  std::erase_if(reports, [&](const Report& other) {
    const bool is_own = other.node == settings_.name && other.cluster.text.empty() &&
                        is_registered(other.endpoint.address);
    return is_own || (!view.etcd && is_dialer(other.endpoint) &&
                      !other.configuration.contains(settings_.name) && last_rule_ != Rule::join);
  });
  learn_addresses(view, reports);
  update_foreign_peers(now, view, reports);
  Decision decision = select_rule(now, view, reports);
  const bool takes_part =
      view.etcd ? !settings_.force &&
                      (decision.action() != Action::exit || decision.rule == Rule::other_source)
                : decision.action() == Action::run || decision.action() == Action::join ||
                      decision.action() == Action::repair;
  if (takes_part) {
    decision = check_address(view, all_reports).value_or(decision);
  }
  decision = confirm(now, decision);
  check_invariants(view, decision);
  apply(now, view, decision);
  last_rule_ = decision.rule;
  was_current_ = view.is_current && view.has_recovered;
  return decision;
}

Decision Formation::select_rule(Instant now, const View& view, const Reports& reports) {
  const bool wants_force = settings_.force && !view.is_running;
  if (view.is_damaged) {
    return decide_as_damaged(view, reports);
  }
  if (view.etcd && last_rule_ != Rule::join) {
    return decide_as_etcd_member(now, view, reports);
  }
  if (wants_force && !view.has_data) {
    return {Rule::nothing_to_force};
  }
  if (view.is_running || (view.has_data && (!is_restored() || wants_force))) {
    return decide_as_member(view, reports);
  }
  return last_rule_ == Rule::create ? Decision{Rule::run} : decide_as_newcomer(now, view, reports);
}

Decision Formation::confirm(Instant now, Decision decision) {
  // The node's own log and record cannot be stale.
  const bool is_certain = decision.evidence.node.text.empty() && decision.action() == Action::exit;
  if (!info_of(decision.rule).needs_confirmation || is_certain) {
    // Each rejection follows a join.
    if (decision.rule != Rule::join) {
      suspected_rule_.reset();
    }
    return decision;
  }
  if (suspected_rule_ != decision.rule) {
    suspected_rule_ = decision.rule;
    suspected_since_ = now;
  }
  if (now - suspected_since_ < confirmation_period) {
    decision.rule = Rule::suspect;
  }
  return decision;
}

// Reports are external input, so these conditions use only the node's own state, and must hold
// whatever its peers claim.
void Formation::check_invariants(const View& view, const Decision& decision) const {
  const Action action = decision.action();
  const bool has_store = !view.cluster.text.empty();
  const bool deletes_store = action == Action::discard || decision.rule == Rule::rejected;
  if (view.is_running) {
    ensure(action == Action::wait || action == Action::restart || action == Action::exit,
           "only the replica changes the store that it runs on");
    ensure(!deletes_store, "no replica runs on a store that is discarded");
  }
  if (view.is_damaged) {
    ensure(action == Action::wait || action == Action::repair || action == Action::exit,
           "a damaged store is not used");
  }
  if (deletes_store && view.has_data && view.may_have_writes) {
    ensure(is_restored() || is_forming(view), "a store that may have acknowledged writes is kept");
  }
  if (action == Action::create) {
    ensure(is_restored() || !has_store, "a new cluster replaces no store");
    ensure(is_restored() || !record_.has_seen_cluster,
           "a former member never starts over without data");
    ensure(rivals_.empty(), "no cluster is created beside a known rival");
    ensure(!view.etcd, "no empty cluster is created on etcd's data");
  }
  if (action == Action::fence || action == Action::convert) {
    ensure(view.etcd.has_value(), "only etcd's data is fenced or converted");
  }
  if (action == Action::convert || action == Action::prepare) {
    ensure(!has_store, "a new store replaces no other");
    ensure(!view.etcd || is_fenced(view), "etcd cannot go on beside the new cluster");
  }
  if (action == Action::join) {
    ensure(!view.has_data, "a node joins with an empty log");
  }
  if (action == Action::force) {
    ensure(view.has_data, "a forced cluster continues a log");
    ensure(settings_.force || settings_.confirmed_cluster == view.cluster,
           "only the operator forces a cluster");
  }
  if (action == Action::run && view.has_data) {
    ensure(record_.stage != Record::Stage::diverged, "a diverged store does not run again");
  }
}

void Formation::apply(Instant now, const View& view, const Decision& decision) {
  const Report& evidence = decision.evidence;
  const Action action = decision.action();
  const Record::Stage settled_stage =
      record_.relies_on_etcd() ? Record::Stage::converted : Record::Stage::ordinary;
  if (!view.has_data && !view.etcd && settings_.may_create && evidence.is_established &&
      evidence.configuration.contains(settings_.name) && record_.lineage.backup_id == 0) {
    // The members stop dialing this node if it is removed, while its supervisor keeps restarting
    // it.
    record_.has_seen_cluster = true;
  }
  if (action == Action::discard || decision.rule == Rule::rejected) {
    forget_store(view, evidence);
    hopeful_at_ = now;
  } else if (action == Action::restart || decision.rule == Rule::await_log) {
    hopeful_at_ = now;
  } else if (decision.rule == Rule::move) {
    old_address_ = evidence.endpoint.address;
  } else if (action == Action::fence || action == Action::convert) {
    record_ = make_conversion_record(*view.etcd);
  } else if (action == Action::prepare) {
    record_.stage = settled_stage;
    record_.has_seen_cluster = evidence.is_established;
  } else if (action == Action::create) {
    record_.created_here = !is_restored();
    record_.has_seen_cluster = false;
    record_.lineage.admits_any_copy = is_restored() && settings_.members.size() == 1 &&
                                      record_.backup_members.size() < 2 &&
                                      !record_.has_chosen_members;
  } else if (action == Action::force) {
    record_.is_forcing = true;
    remember(record_.lineage.forced_from, view.cluster);
    has_just_forced_ = true;
    registration_ = {};
  } else if (action == Action::repair) {
    was_listed_ = false;  // The log may start over from before this node was added.
    suspected_rule_.reset();
  } else if (decision.rule == Rule::outlive) {
    remember(record_.outlived, evidence.cluster);
  } else if (action == Action::run) {
    record_.stage = settled_stage;
    hopeful_at_ = now;
    surveys_due_ = 1;  // A node that is alone leads at once, and would never check its endpoints.
  } else if (decision.rule == Rule::diverged) {
    // After a restart, the leader could overwrite the entries, if they are no longer known to be
    // committed.
    record_.stage = Record::Stage::diverged;
  } else if (decision.rule == Rule::evicted && record_.stage == Record::Stage::ordinary) {
    // A supervisor could otherwise revive the old cluster while the forced member restarts.
    record_.stage = Record::Stage::evicted;
  }
  if (decision.rule == Rule::ignore_force) {
    record_.has_forced = true;  // A leftover flag must not take effect during a later outage.
  }
  if (decision.rule == Rule::joined || decision.rule == Rule::repair) {
    record_.lineage = evidence.lineage;
    record_.has_seen_cluster = evidence.is_established;
    known_members_ = evidence.configuration;
  }
  is_in_place_ = is_in_place_ || action == Action::prepare || action == Action::create ||
                 action == Action::run;
  record_establishment(view, action);
}

void Formation::record_establishment(const View& view, Action action) {
  // A node that is alone commits its configuration, and serves, as soon as it runs. A conversion
  // begins with a committed one.
  const bool is_committed =
      view.is_committed || (action == Action::run &&
                            (view.configuration.members.size() == 1 || record_.relies_on_etcd()));
  record_.has_seen_cluster = record_.has_seen_cluster || (is_committed && !is_forming(view));
  if (record_.has_seen_cluster && record_.stage == Record::Stage::converted &&
      action != Action::prepare) {
    record_.stage = Record::Stage::ordinary;  // etcd's files may lack writes from now on.
  }
}

void Formation::forget_store(const View& view, const Report& evidence) {
  if (record_.relies_on_etcd()) {
    remember(record_.outlived, view.cluster);
  }
  // etcd's log may name no member of the established cluster. Without this endpoint, the node would
  // lose sight of that cluster and convert again.
  if (record_.relies_on_etcd() && evidence.is_established) {
    etcd_peers_.insert(evidence.endpoint);
  }
  record_.stage = record_.relies_on_etcd() ? Record::Stage::converting : Record::Stage::discarding;
  record_.created_here = false;
  record_.has_seen_cluster = evidence.is_established && settings_.may_create;
  record_.lineage = {.backup_id = record_.lineage.backup_id};
  known_members_ = {};
  registration_ = {};
  was_listed_ = false;
}

// A force on a restored store is the way to restore to other members, whose copies may then join.
void Formation::finish_force(const View& view) {
  Lineage lineage = record_.lineage;
  record_.is_forcing = false;
  if (lineage.forced_from.back() == view.cluster) {
    record_.lineage.forced_from.pop_back();  // The process was killed before it took effect.
    return;
  }
  lineage.admitted = is_restored() ? known_names_ : std::vector<std::string>();
  lineage.admits_any_copy = is_restored() && record_.backup_members.empty();
  record_ = {.has_forced = settings_.force, .lineage = std::move(lineage)};
}

// Members dial only registered addresses.
void Formation::on_dialed(const View& view, const std::string& address, const ClusterId& cluster) {
  is_in_place_ = is_in_place_ || (!view.is_running && cluster == view.cluster);
  const Endpoint dialer{address_of_url(address)};
  surveys_due_ = std::max(surveys_due_, 1);
  if (!std::ranges::contains(dialers_, dialer)) {
    dialers_.push_back(dialer);
  }
  if (dialers_.size() > dialers_max) {
    dialers_.pop_front();
  }
}

Report Formation::report(const View& view) const {
  Report own{.node = settings_.name,
             .peer_address = peer_address(),
             .lineage = record_.lineage,
             .last_index = view.last_index,
             .stored_cluster = view.cluster,
             .last_term = view.last_term,
             .abandoned = settings_.abandoned};
  // The log may be ahead of the registration, whose address the peers would then take for a move.
  if (view.is_running && !old_address_ && view.configuration_index > registration_.index &&
      lists_store(view.configuration, view)) {
    own.peer_address = view.configuration.find(settings_.name)->raft_address;
  }
  if (!view.is_running) {
    own.is_starting = view.has_data && !is_restored();
    own.list_id = listed_member_id("");
    for (const UnstartedMember& member : settings_.members) {
      if (!member.is_learner) {
        own.voters.push_back(member.name);
      }
    }
    own.listed_as = settings_.listed_as;
    own.can_create = can_create() && !own.is_starting && !view.etcd;
    own.candidate = candidate_;
    own.etcd = view.etcd;
    own.wants_force = settings_.force && !record_.has_forced;
    own.matching = matching_;
    own.differing = differing_;
    return own;
  }
  own.cluster = view.cluster;
  own.storage_id = view.storage_id;
  own.configuration = view.configuration;
  own.configuration_index = view.configuration_index;
  own.is_committed = view.is_committed;
  own.is_current = view.is_current;
  own.is_leader = view.is_leader;
  own.is_rolled_back = view.is_rolled_back;
  own.is_majority_rolled_back = view.is_majority_rolled_back;
  own.is_established = !is_forming(view);
  own.has_just_forced = has_just_forced_;
  return own;
}

bool Formation::admits(const View& view, const Query& query, bool is_sender_trusted) const {
  const Member* namesake = view.configuration.find(query.join->id);
  const bool is_copy = record_.lineage.admits(query.join->id, query.backup_id);
  // A member that an operator has added by name has no storage ID yet.
  const bool is_expected =
      namesake != nullptr && (namesake->is_pending_voter() || namesake->storage_id == StorageId{} ||
                              namesake->storage_id == query.join->storage_id);
  return (settings_.joins_freely && is_sender_trusted) || query.join->member_id != 0 || is_copy ||
         is_expected;
}

Query Formation::join_query(const Decision& decision, kv::JoinRequest self) const {
  self.member_id = decision.member_id;
  self.add_only = true;
  const auto& places = decision.evidence.configuration.unstarted;
  if (const auto place = places.find(record_.etcd_member_id);
      place != places.end() && !place->second.peer_urls.empty()) {
    self.raft_address = address_of_url(place->second.peer_urls.front());  // The flags may be stale.
  }
  return {.join = std::move(self),
          .cluster = decision.evidence.cluster,
          .backup_id = record_.lineage.backup_id};
}

// A node that joins late passes through the forming configurations, and at first has none.
bool Formation::is_forming(const View& view) const {
  const bool awaits_commit =
      record_.relies_on_etcd() && !view.may_have_writes && view.configuration.voters().size() > 1;
  return (view.configuration.is_forming || view.configuration.members.empty() || awaits_commit) &&
         !record_.has_seen_cluster;
}

// The log may also list an earlier node with the same name.
bool Formation::lists_store(const Configuration& configuration, const View& view) const {
  const Member* member = configuration.find(settings_.name);
  return member != nullptr && view.storage_id != StorageId{} &&
         member->storage_id == view.storage_id;
}

// Returns true if only a handshake has told this node about `endpoint`.
bool Formation::is_dialer(const Endpoint& endpoint) const {
  return !std::ranges::contains(configured_endpoints(), endpoint) &&
         !std::ranges::contains(endpoints_of(known_members_, {}), endpoint);
}

raft::LogWrite append_first_entries(raft::RecoveredLog& log,
                                    const Configuration& members,
                                    const std::optional<kv::BumpRevision>& bump) {
  Position last = log.entries.empty() ? log.base : position_of(log.entries.back());
  const Term term = std::max(log.hard_state.term, last.term).next();
  raft::LogWrite write;
  log.hard_state = {term, std::nullopt};
  write.hard_state = log.hard_state;
  const auto append = [&](const Payload& payload) {
    write.entries.push_back({.index = last.index.next(),
                             .term = term,
                             .log_hash = next_log_hash(last.log_hash, term, payload),
                             .payload = payload});
    log.entries.push_back(write.entries.back());
    last = position_of(write.entries.back());
  };
  append(encode_configuration_entry(members));
  if (bump) {
    append(kv::encode_command(*bump));
  }
  return write;
}

}  // namespace graftd::formation
