// The rules for a node whose data is still in the files of a stopped etcd member.
#include "core/formation/formation.hpp"

#include <algorithm>
#include <tuple>

namespace graftd::formation {

namespace {

bool has_voter(const EtcdLog& log, std::uint64_t id) {
  const auto member = log.members.find(id);
  return member != log.members.end() && !member->second.is_learner;
}

bool can_convert(const EtcdLog& log) { return log.is_convertible && has_voter(log, log.member_id); }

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
  for (auto next = reports.end();
       (next = std::ranges::find_if(reports, is_better)) != reports.end();) {
    best = &*next;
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
// conversion can do without them. With `is_majority_enough` it can, and also if they never started.
template <class IsReady>
std::vector<std::string> find_missing(const EtcdLog& best,
                                      const std::vector<Report>& reports,
                                      bool is_majority_enough,
                                      IsReady is_ready) {
  std::vector<std::string> missing;
  std::size_t voters = 0;
  bool has_any_started = false;
  for (const auto& [id, member] : best.members) {
    const auto answers = [&, id = id](const Report& other) {
      return other.etcd && other.etcd->member_id == id && is_ready(other);
    };
    voters += member.is_learner ? 0 : 1;
    if (!member.is_learner && std::ranges::none_of(reports, answers)) {
      missing.push_back(member.name.empty() ? member.peer_urls.front() : member.name);
      has_any_started = has_any_started || !member.name.empty();
    }
  }
  const bool is_dispensable = is_majority_enough ? 2 * missing.size() < voters
                                                 : !has_any_started && 2 * missing.size() <= voters;
  return is_dispensable ? std::vector<std::string>() : missing;
}

}  // namespace

Decision Formation::decide_as_etcd_member(Instant now, const View& view, const Reports& reports) {
  const EtcdLog& own = *view.etcd;
  if (view.has_data) {
    return {last_rule_ != Rule::convert ? Rule::run : settings_.force ? Rule::force : Rule::create};
  }
  const auto rank = [](const Report& other) {
    return std::tuple(!other.configuration.members.empty(), other.is_established, other.is_current);
  };
  const auto cluster = std::ranges::max_element(reports, {}, rank);
  const bool has_cluster = cluster != reports.end() && !cluster->configuration.members.empty();
  if (!settings_.force) {
    return has_cluster && !mixed_source_ ? enter_converted(view, *cluster)
                                         : compare_logs(now, view, reports);
  }
  if (has_cluster && cluster->lineage.backup_id == own.source_id) {
    return {Rule::other_source, *cluster};
  }
  return {!own.is_convertible ? Rule::inconvertible
          : is_fenced(view)   ? Rule::convert
                              : Rule::fence};
}

// If the operator has taken the fence down and etcd has run again, this log has a later term.
Decision Formation::enter_converted(const View& view, const Report& cluster) const {
  const EtcdLog& own = *view.etcd;
  const Lineage& source = cluster.lineage;
  if (source.backup_id != own.source_id ||
      std::tie(own.last_term, own.commit_index) > std::tie(source.etcd_term, source.etcd_index) ||
      !cluster.configuration.unstarted.contains(own.member_id)) {
    return {Rule::other_source, cluster};
  }
  if (!cluster.is_current) {
    return {Rule::await_leader, cluster};
  }
  return {is_fenced(view) ? Rule::prepare : Rule::fence, cluster};
}

// A restored directory has no write that its copies lack, so a majority of them suffices, as in
// etcd. The others get some time to show that they were not restored.
Decision Formation::compare_logs(Instant now, const View& view, Reports reports) {
  const EtcdLog& own = *view.etcd;
  reports.push_back(report(view));
  if (const Report* conflict = find_conflict(own, reports)) {
    mixed_source_ = *conflict;
  }
  const Report* best = find_best_log(own, reports);
  candidate_ = best != nullptr && !mixed_source_ ? best->node.text : "";
  reports.back().candidate = candidate_;
  if (mixed_source_) {
    return {Rule::mixed_sources, *mixed_source_};
  }
  if (best == nullptr) {
    return {Rule::await_etcd_members, {}, 0, {"any voter"}};
  }
  etcd_members_ = best->etcd->members;
  const bool is_majority_enough =
      own.is_restored && now - *searching_since_ > settings_.join_timeout;
  const auto await = [&](auto is_ready) {
    return Decision{Rule::await_etcd_members,
                    *best,
                    0,
                    find_missing(*best->etcd, reports, is_majority_enough, is_ready)};
  };
  const auto agrees = [&](const Report& other) { return other.candidate == candidate_; };
  const bool is_candidate = best->etcd->member_id == own.member_id;
  if (Decision waiting = await([](const Report&) { return true; }); !waiting.missing.empty()) {
    return waiting;
  }
  Decision await_candidate{Rule::await_etcd_members, *best, 0, {candidate_}};
  if (!can_convert(*best->etcd)) {
    return is_candidate ? Decision{Rule::inconvertible} : await_candidate;
  }
  if (Decision waiting = await(agrees); !waiting.missing.empty()) {
    return waiting;
  }
  if (!is_fenced(view) && etcd_members_.contains(own.member_id)) {
    return {Rule::fence, *best};
  }
  if (!is_candidate) {
    return await_candidate;
  }
  const Decision waiting =
      await([&](const Report& other) { return agrees(other) && other.etcd->is_fenced; });
  return waiting.missing.empty() ? Decision{Rule::convert} : waiting;
}

Record Formation::make_conversion_record(const EtcdLog& own) const {
  Record record{.stage = Record::Stage::converting,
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
