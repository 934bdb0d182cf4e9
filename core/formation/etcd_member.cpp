// The rules for a node whose data is still in the files of a stopped etcd member.
#include "core/formation/formation.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>

namespace graftd::formation {

namespace {

bool has_voter(const EtcdLog& log, std::uint64_t id) {
  const auto member = log.members.find(id);
  return member != log.members.end() && !member->second.is_learner;
}

std::uint64_t source_of(const Report& report) {
  return report.etcd ? report.etcd->source_id : report.lineage.backup_id;
}

bool can_convert(const EtcdLog& log) { return log.is_convertible && has_voter(log, log.member_id); }

// etcd stores its commit index lazily, but the checkpoint is committed too.
Index known_commit(const EtcdLog& log) { return std::max(log.commit_index, log.checkpoint.index); }

// Compares logs as a Raft election does (thesis §3.6.1).
auto rank(const EtcdLog& log) {
  return std::tuple(log.last_term, log.last_index, can_convert(log), ~log.member_id);
}

// Returns the report of the voter with the most advanced log, or null. A log is trusted only if a
// less advanced one lists its member, because a member that was removed by force may have any log.
// A voter whose own log removes it counts too, because that log may lead to the current members.
const Report* find_best_log(const EtcdLog& own, const std::vector<Report>& reports) {
  const Report* best = nullptr;
  const auto is_better = [&](const Report& other) {
    if (!other.etcd || other.etcd->source_id != own.source_id) {
      return false;
    }
    const EtcdLog& log = *other.etcd;
    const bool votes = has_voter(log, log.member_id);
    if (best == nullptr) {
      return has_voter(own, own.member_id) ? log.member_id == own.member_id
                                           : votes && log.members.contains(own.member_id);
    }
    return best->etcd->members.contains(log.member_id) &&
           (votes || has_voter(*best->etcd, log.member_id)) && rank(log) > rank(*best->etcd);
  };
  auto next = std::ranges::find_if(reports, is_better);
  while (next != reports.end()) {
    best = &*next;
    next = std::ranges::find_if(reports, is_better);
  }
  return best;
}

// Returns a report that rules out a conversion, or null.
const Report* find_conflict(const EtcdLog& own, const std::vector<Report>& reports) {
  const auto is_conflict = [&](const Report& other) {
    if (!other.etcd) {
      return other.lineage.backup_id != 0 && other.lineage.backup_id != own.source_id;
    }
    return other.etcd->source_id != own.source_id ||
           std::ranges::any_of(reports, [&](const Report& third) {
             return third.etcd && third.node == other.node &&
                    third.etcd->member_id != other.etcd->member_id;
           });
  };
  const auto conflict = std::ranges::find_if(reports, is_conflict);
  return conflict != reports.end() ? &*conflict : nullptr;
}

// Returns the voters of `best` that have no report for which `is_ready` holds, or nothing if the
// conversion can do without them: if they never started, or if a majority remains and `may_skip`
// holds for the name of each.
template <class MaySkip, class IsReady>
std::vector<std::string> find_missing(const EtcdLog& best,
                                      const std::vector<Report>& reports,
                                      MaySkip may_skip,
                                      IsReady is_ready) {
  std::vector<std::string> missing;
  std::size_t voters = 0;
  bool has_any_started = false;
  bool is_any_needed = false;
  for (const auto& [id, member] : best.members) {
    const auto answers = [&, id = id](const Report& other) {
      return other.etcd && other.etcd->member_id == id && is_ready(other);
    };
    voters += member.is_learner ? 0 : 1;
    if (!member.is_learner && std::ranges::none_of(reports, answers)) {
      missing.push_back(member.name.empty() ? member.peer_urls.front() : member.name);
      has_any_started = has_any_started || !member.name.empty();
      is_any_needed = is_any_needed || (!member.name.empty() && !may_skip(member.name));
    }
  }
  const bool is_dispensable = has_any_started ? !is_any_needed && 2 * missing.size() < voters
                                              : 2 * missing.size() <= voters;
  return is_dispensable ? std::vector<std::string>() : missing;
}

// Returns true if either node has the other in the given list. Often only one of two can compare.
bool either_lists(std::vector<std::string> Report::* list, const Report& a, const Report& b) {
  return std::ranges::contains(a.*list, b.node.text) || std::ranges::contains(b.*list, a.node.text);
}

// Returns the names of the voters of `best` that have a report for which `condition` holds.
template <class Condition>
std::vector<std::string> find_voters(const EtcdLog& best,
                                     const std::vector<Report>& reports,
                                     Condition condition) {
  std::set<std::string> names;  // A node responds at each of its addresses.
  for (const Report& other : reports) {
    if (other.etcd && has_voter(best, other.etcd->member_id) && condition(other)) {
      names.insert(other.node.text);
    }
  }
  return {names.begin(), names.end()};
}

// Returns nullopt if no two voters differ. A voter is odd if it differs from a majority.
std::optional<Decision> find_difference(const Report& leading, const std::vector<Report>& reports) {
  const EtcdLog& best = *leading.etcd;
  const auto differing_from_more_than = [&](std::size_t count) {
    return find_voters(best, reports, [&](const Report& one) {
      const auto differs = [&](const Report& other) {
        return either_lists(&Report::differing, one, other);
      };
      return find_voters(best, reports, differs).size() > count;
    });
  };
  const std::size_t half =
      find_voters(best, reports, [](const Report&) { return true; }).size() / 2;
  if (const auto odd = differing_from_more_than(half); !odd.empty() && odd.size() <= half) {
    return Decision{Rule::odd_members, {}, 0, odd};
  }
  Decision tie{Rule::differing_members, {}, 0, differing_from_more_than(0)};
  if (!tie.members.empty()) {
    return tie;
  }
  // A compaction is committed, so a majority is never too far behind for a log of its own history.
  // But a voter that has the entries cannot compare them until it knows that they are committed.
  const auto is_apart = [&](const Report& other) {
    const EtcdLog& log = *other.etcd;
    const bool awaits_commit =
        known_commit(log) < best.checkpoint.index && best.checkpoint.index <= log.last_index;
    return other.node != leading.node && !other.matching.empty() && !awaits_commit &&
           !either_lists(&Report::matching, leading, other);
  };
  const auto voters = std::ranges::count_if(
      best.members, [](const auto& member) { return !member.second.is_learner; });
  std::vector<std::string> apart = find_voters(best, reports, is_apart);
  if (best.checkpoint.index != Index{} && 2 * std::ssize(apart) > voters) {
    apart.push_back(leading.node.text);  // Either side may be the old one.
    return Decision{Rule::differing_members, {}, 0, apart};
  }
  return std::nullopt;
}

}  // namespace

Decision Formation::decide_as_etcd_member(Instant now, const View& view, const Reports& reports) {
  const EtcdLog& own = *view.etcd;
  if (view.has_data) {
    return {last_rule_ == Rule::convert && settings_.force ? Rule::force : Rule::run};
  }
  compare_data(own, reports);
  if (settings_.force) {
    return force_conversion(view, reports);
  }
  std::set<std::string> abandoned(settings_.abandoned.begin(), settings_.abandoned.end());
  Report cluster{};
  for (const Report& other : reports) {
    if (source_of(other) == own.source_id) {
      abandoned.insert(other.abandoned.begin(), other.abandoned.end());
    }
    const auto rank = [&](const Report& report) {
      return std::tuple(report.is_established,
                        report.is_current,
                        !report.configuration.members.empty(),
                        report.cluster == view.cluster);
    };
    const bool is_left =
        !other.is_established && std::ranges::contains(record_.outlived, other.cluster);
    if (!other.configuration.members.empty() && !is_left && rank(other) > rank(cluster)) {
      cluster = other;
    }
  }
  register_etcd_member(own, etcd_members_);
  register_etcd_member(own, cluster.configuration.unstarted);
  if (const NodeId* name = cluster.configuration.find_name(own.member_id)) {
    registration_.addresses = cluster.configuration.find(*name)->peer_addresses();
  }
  candidate_.clear();
  // If this node were fenced, its data could enter a second conversion.
  if (abandoned.contains(settings_.name.text) && !cluster.is_established) {
    return {Rule::abandoned};
  }
  if (!cluster.configuration.members.empty() && !mixed_source_) {
    hopeful_at_ = now;
    return enter_converted(view, cluster);
  }
  return compare_logs(now, view, reports, abandoned);
}

Decision Formation::force_conversion(const View& view, const Reports& reports) const {
  const EtcdLog& own = *view.etcd;
  const auto end_of_log = [](const Report* other) {
    return std::tie(other->etcd->last_term, other->etcd->last_index);
  };
  const auto is_abandoned = [&](const Report* other) {
    return std::ranges::contains(settings_.abandoned, other->node.text);
  };
  const Report self = report(view);
  std::vector<const Report*> better;
  for (const Report& other : reports) {
    if (source_of(other) != own.source_id) {
      continue;
    }
    if (other.last_index != Index{}) {
      return {Rule::other_source, other};
    }
    if (either_lists(&Report::differing, self, other) && !is_abandoned(&other)) {
      return {Rule::differing_members, {}, 0, {self.node.text, other.node.text}};
    }
    if (other.etcd && end_of_log(&other) > end_of_log(&self)) {
      better.push_back(&other);
    }
  }
  if (std::ranges::all_of(better, is_abandoned)) {
    better.clear();
  }
  std::ranges::stable_sort(better, std::greater(), end_of_log);
  Rule next = Rule::make_room;
  if (!is_fenced(view)) {
    next = Rule::fence;
  } else if (view.cluster.text.empty()) {
    next = Rule::convert;
  }
  return check_force(reports, better)
      .value_or(Decision{own.is_convertible ? next : Rule::inconvertible});
}

// If the operator has taken the fence down and etcd has run again, this log has a later term.
Decision Formation::enter_converted(const View& view, const Report& cluster) const {
  const EtcdLog& own = *view.etcd;
  const Lineage& source = cluster.lineage;
  const Configuration& members = cluster.configuration;
  const Member* namesake = members.find(settings_.name);
  // A voter announces its client address once it has data, which this node would then have lost.
  const bool is_voter = members.is_voter(settings_.name) && namesake->member_id == own.member_id &&
                        (lists_store(members, view) || namesake->http_address.empty()) &&
                        !std::ranges::contains(record_.outlived, cluster.cluster);
  const bool has_place = is_voter || members.unstarted.contains(own.member_id) ||
                         lists_store(members, view) ||
                         (own.is_fenced && namesake != nullptr && namesake->is_pending_voter());
  if (source.backup_id != own.source_id ||
      std::tie(own.last_term, own.commit_index) > std::tie(source.etcd_term, source.etcd_index) ||
      !has_place) {
    return {Rule::other_source, cluster};
  }
  if (!is_fenced(view)) {
    return {Rule::fence, cluster};
  }
  if (!is_voter) {
    return enter(view, cluster);
  }
  Rule rule = Rule::make_room;
  if (lists_store(members, view)) {
    rule = Rule::joined;
  } else if (view.cluster.text.empty()) {
    rule = Rule::prepare;
  }
  return {.rule = rule, .evidence = cluster, .storage_id = namesake->storage_id};
}

// Leases and users have no history, so they can be compared only where two logs end alike.
void Formation::compare_data(const EtcdLog& own, const Reports& reports) {
  matching_.clear();
  differing_.clear();
  for (const Report& other : reports) {
    if (!own.history || !other.etcd || other.etcd->source_id != own.source_id) {
      continue;
    }
    const EtcdLog& log = *other.etcd;
    const bool ends_alike = log.last_term == own.last_term && log.last_index == own.last_index &&
                            log.leases_and_users != Digest{} && own.leases_and_users != Digest{};
    // Two logs that end in one term agree as far as both go (thesis §3.5).
    const bool is_committed =
        log.last_term == own.last_term || log.checkpoint.index <= known_commit(own);
    if (ends_alike && log.leases_and_users != own.leases_and_users) {
      differing_.push_back(other.node.text);
    } else if (const std::optional<bool> matches =
                   is_committed ? own.history->matches(log.checkpoint) : std::nullopt) {
      (*matches ? matching_ : differing_).push_back(other.node.text);
    }
  }
}

// The best log of any majority has every committed write. The conversion still waits for all
// voters, so that a rolling swap can be undone and all data is compared. Fenced and restored
// directories are past that point, and wait only for a while.
Decision Formation::compare_logs(Instant now,
                                 const View& view,
                                 Reports reports,
                                 const std::set<std::string>& abandoned) {
  const EtcdLog& own = *view.etcd;
  std::erase_if(reports, [&](const Report& other) { return abandoned.contains(other.node.text); });
  reports.push_back(report(view));
  if (const Report* conflict = find_conflict(own, reports)) {
    mixed_source_ = *conflict;
  }
  if (mixed_source_) {
    return {Rule::mixed_sources, *mixed_source_};
  }
  const Report* best = find_best_log(own, reports);
  if (best == nullptr) {
    return {Rule::await_etcd_members, {}, 0, {"any voter"}};
  }
  const EtcdLog& log = *best->etcd;
  etcd_members_ = log.members;
  const auto any = [](const auto&) { return true; };
  const auto is_abandoned = [&](const std::string& name) { return abandoned.contains(name); };
  const auto is_final = [](const Report& other) {
    return other.etcd->is_fenced || other.etcd->is_restored;
  };
  if (find_missing(log, reports, is_abandoned, any).empty()) {
    hopeful_at_ = now;
  }
  const bool is_majority_enough = now - hopeful_at_ > settings_.join_timeout &&
                                  find_missing(log, reports, any, is_final).empty();
  const auto await = [&](auto is_ready) {
    const auto may_skip = [&](const auto& name) {
      return is_majority_enough || is_abandoned(name);
    };
    return Decision{
        Rule::await_etcd_members, *best, 0, find_missing(log, reports, may_skip, is_ready)};
  };
  if (Decision waiting = await(any); !waiting.members.empty()) {
    return waiting;
  }
  if (const std::optional<Decision> difference = find_difference(*best, reports)) {
    return *difference;
  }
  reports.back().candidate = candidate_ = best->node.text;
  const auto agrees = [&](const Report& other) { return other.candidate == candidate_; };
  const bool is_candidate = log.member_id == own.member_id;
  Decision await_candidate{Rule::await_conversion, *best};
  if (!can_convert(log)) {
    return is_candidate ? Decision{Rule::inconvertible} : await_candidate;
  }
  if (!await(agrees).members.empty()) {
    return await_candidate;
  }
  if (!is_fenced(view) && etcd_members_.contains(own.member_id)) {
    return {Rule::fence, *best};
  }
  const auto is_ready = [&](const Report& other) { return agrees(other) && other.etcd->is_fenced; };
  if (!is_candidate || !await(is_ready).members.empty()) {
    return await_candidate;
  }
  if (!view.cluster.text.empty()) {
    return {Rule::make_room};
  }
  adopt_reported_names(reports);
  const auto is_unchecked = [&](const Report& other) {
    return !own.is_restored && other.node != best->node &&
           !either_lists(&Report::matching, *best, other);
  };
  return {Rule::convert, {}, 0, find_voters(log, reports, is_unchecked)};
}

// etcd lets a member change its name at any start, and lets several have the same.
void Formation::adopt_reported_names(const Reports& reports) {
  for (const Report& other : reports) {
    for (auto& [id, member] : etcd_members_) {
      if (other.etcd && (other.etcd->member_id == id || member.name == other.node.text)) {
        member.name = other.etcd->member_id == id ? other.node.text : "";
      }
    }
  }
}

Record Formation::make_conversion_record(const EtcdLog& own) const {
  Record record{.stage = Record::Stage::converting,
                .outlived = record_.outlived,
                .lineage = {.backup_id = own.source_id,
                            .etcd_term = own.last_term,
                            .etcd_index = own.last_index},
                .etcd_member_id = own.member_id};
  for (const auto& [id, member] : etcd_members_) {
    record.backup_members.push_back(member);
  }
  return record;
}

// After a restart, the fence is there but the record has been reset.
bool Formation::is_fenced(const View& view) const {
  return view.etcd->is_fenced && record_.etcd_member_id != 0;
}

// The flags may be years old, so they count only if the log is too short to list this member.
std::vector<Endpoint> Formation::update_etcd_peers(const EtcdLog& own) {
  if (!own.members.contains(own.member_id)) {
    std::ranges::copy(configured_endpoints(), std::inserter(etcd_peers_, etcd_peers_.end()));
  }
  for (const auto& [id, member] : etcd_members_) {
    for (const std::string& url : member.peer_urls) {
      if (id != own.member_id) {
        etcd_peers_.insert({address_of_url(url)});
      }
    }
  }
  return {etcd_peers_.begin(), etcd_peers_.end()};
}

}  // namespace graftd::formation
