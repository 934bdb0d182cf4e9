#include "viz/health/diagnosis/consensus_rules.hpp"

#include "core/cluster/server_state.hpp"
#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"
#include "net/health/links.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string>

namespace graftd::viz::diagnosis {

namespace {

constexpr const char* missing_voters_advice =
    "Start or resume the other voters. If they are running, check the network to them.";
constexpr const char* no_leader_page = " See docs/operations/troubleshooting.md#no-leader.";

bool has_injected_partition(const MemberReport& report) {
  return std::ranges::any_of(report.faults, [](const health::InjectedFault& fault) {
    return !fault.has_ended && fault.is_partition();
  });
}

// Says why the writes of `members` fail, the best connected of which reaches `reached` voters.
std::string describe_lost_quorum(const NameSet& members, std::size_t reached, std::size_t voters) {
  const std::string names = list_text(members);
  if (2 * reached > voters) {
    return fmt::format(
        "No leader is elected although {} of {} voters are connected, so writes to {} fail.",
        reached,
        voters,
        names);
  }
  if (members.size() == 1) {
    return fmt::format("{} has no quorum: it reaches {} of {} voters, so its writes fail.",
                       names,
                       reached,
                       voters);
  }
  return fmt::format(
      "{} have no quorum: each reaches at most {} of {} voters, so their writes fail.",
      names,
      reached,
      voters);
}

bool has_disruptive_fault(const Evaluation& evaluation) {
  for (const auto& [from, a] : evaluation.current()) {
    for (const auto& [to, b] : evaluation.current()) {
      if (from != to && is_disrupted_by_faults(*a, *b)) {
        return true;
      }
    }
  }
  return false;
}

// A member whose disk has lost fsynced writes is the only one that knows of that.
std::size_t count_rolled_back_voters(const Evaluation& evaluation) {
  return static_cast<std::size_t>(std::ranges::count_if(
      evaluation.current(),
      [](const auto& entry) { return entry.second->is_voter() && entry.second->is_rolled_back; }));
}

bool has_found_rolled_back_majority(const Evaluation& evaluation) {
  return std::ranges::any_of(evaluation.current(), [](const auto& entry) {
    return entry.second->is_majority_rolled_back;
  });
}

}  // namespace

// The finding covers only the voters that report, because the others may have a leader behind
// a firewall. A cluster is still forming until its first election, which begins term 2.
void check_quorum(Evaluation& evaluation) {
  NameSet members;
  std::size_t reached = 0;
  std::size_t voters = 0;
  std::int64_t duration_us = std::numeric_limits<std::int64_t>::max();
  for (const auto& [id, report] : evaluation.current()) {
    if (!report->leader.empty()) {
      return;
    }
    if (!report->is_voter() || report->term < 2) {
      continue;
    }
    NameSet known = {id};
    NameSet connected = {id};
    for (const health::PeerMetrics& peer : report->peers) {
      if (!peer.is_learner) {
        known.insert(peer.id);
      }
      if (!peer.is_learner && reaches(*report, peer)) {
        connected.insert(peer.id);
      }
    }
    if (!is_election_overdue(*report)) {
      if (2 * connected.size() > known.size()) {
        return;  // This voter may have just restored the quorum.
      }
      continue;
    }
    members.insert(id);
    voters = std::max(voters, known.size());
    reached = std::max(reached, connected.size());
    duration_us = std::min(duration_us, *report->leaderless_us);
  }
  if (members.empty()) {
    return;
  }
  Finding& finding = evaluation.add(
      {.cause = CauseCode::quorum_lost,
       .severity = Severity::critical,
       .members = {members.begin(), members.end()},
       .explanation = describe_lost_quorum(members, reached, voters),
       .consequence = fmt::format(
           "A leader needs the votes of {} of the {} voters. Without one, only local reads work.",
           voters / 2 + 1,
           voters),
       .advice = "Check the network between the voters, and their disks.",
       .sample = fmt::format("leaderless_us={}", duration_us)},
      duration_us,
      duration_us);
  const std::size_t rolled_back = count_rolled_back_voters(evaluation);
  if (2 * rolled_back >= voters || has_found_rolled_back_majority(evaluation)) {
    finding.explanation =
        "No leader is elected, because a majority was rolled back to older disks.";
    finding.advice = fmt::format("To recover, {}.", survivor_advice);
    return;
  }
  if (2 * std::max(members.size(), reached) <= voters + 2 * rolled_back) {
    finding.advice = missing_voters_advice;
    if (std::ranges::any_of(members, [&](const std::string& id) {
          return has_injected_partition(*evaluation.current().at(id));
        })) {
      finding.is_injected = true;
      finding.advice += " Also end the injected fault with `graftd chaos clear`.";
    }
  } else if (has_disruptive_fault(evaluation)) {
    finding.is_injected = true;
    finding.advice = injected_fault_advice;
  }
  finding.advice += no_leader_page;
}

// Public reports do not show who votes, or whom a member reaches.
void check_public_quorum(Evaluation& evaluation) {
  NameSet members;
  for (const auto& [id, report] : evaluation.public_reports()) {
    if (report->service.has(ServiceState::no_leader)) {
      members.insert(id);
    } else if (report->service.is_serving()) {
      return;  // This member may have a leader.
    }
  }
  const bool blames_disks = std::ranges::any_of(evaluation.public_reports(), [](const auto& entry) {
    const Service service = entry.second->service;
    return service.has(ServiceState::disk_full) || service.has(ServiceState::disk_stalled);
  });
  if (evaluation.current().empty() && !members.empty()) {
    const std::string advice = blames_disks
                                   ? "Fix the disks first, because a voter must store its vote."
                                   : missing_voters_advice;
    evaluation.add(
        {.cause = CauseCode::quorum_lost,
         .severity = Severity::critical,
         .members = {members.begin(), members.end()},
         .explanation = fmt::format("Writes to {} fail for lack of a leader.", list_text(members)),
         .consequence = "A leader needs a majority of the voters, and so does a login.",
         .advice = advice + no_leader_page});
  }
}

void check_elections(Evaluation& evaluation, const MemberReport& report) {
  if (report.elections >= threshold::elections) {
    evaluation.add(
        {.cause = CauseCode::leader_churn,
         .members = evaluation.current_members(),
         .explanation = fmt::format("The cluster had {} unplanned leader elections within {}.",
                                    report.elections,
                                    describe_duration(Duration(health::election_window_us))),
         .consequence = "Writes and linearizable reads wait during each election.",
         .advice = "Look for crashes, pauses, slow disks and packet loss. On a slow network, "
                   "raise `-election-timeout`.",
         .sample = fmt::format("elections={}", report.elections)},
        report.elections);
  }
}

void check_backlog(Evaluation& evaluation, const MemberReport& report) {
  if (report.service.state() != ServiceState::backlog) {
    return;
  }
  const std::string wait =
      report.is_public ? "too long" : describe_duration(Duration(report.apply_wait_us));
  evaluation.add(
      {.cause = CauseCode::apply_backlog,
       .severity = Severity::critical,
       .members = {report.id},
       .worst_us = report.apply_wait_us,
       .explanation = fmt::format(
           "{} has a backlog: committed writes wait {} to be applied.", report.id, wait),
       .consequence = "Its writes and linearizable reads time out, and its watches are late. A "
                      "write that has timed out may still be applied.",
       .advice = "Find the client with expensive writes with `graftd client top`, and check the "
                 "member's CPU and disk. A restart does not shorten the backlog.",
       .sample = fmt::format("apply_wait_us={}", report.apply_wait_us)},
      report.apply_wait_us,
      report.apply_wait_us);
}

void check_join(Evaluation& evaluation, const MemberReport& report) {
  if (!is_join_stuck(report)) {
    return;
  }
  const std::int64_t stalled_us = report.join_stalled_us.value_or(0);
  evaluation.add(
      {.cause = CauseCode::replication_lag,
       .severity = Severity::critical,
       .members = {report.id},
       .explanation = fmt::format("{} has come no closer to joining the cluster for {}.",
                                  report.id,
                                  describe_duration(Duration(stalled_us))),
       .consequence = "The member does not vote, so the cluster has fewer voters than intended.",
       .advice = "Look for `receiving snapshot failed` in its log, and check its disk, CPU and "
                 "connection to the leader.",
       .sample = fmt::format("join_stalled_us={}", stalled_us)},
      stalled_us,
      stalled_us);
}

// A joining member lags for as long as its transfer takes, so check_join(evaluation) judges it.
void check_lag(Evaluation& evaluation, const MemberReport& leader) {
  for (const health::PeerMetrics& peer : leader.peers) {
    const bool is_joining =
        evaluation.current().contains(peer.id) && evaluation.current().at(peer.id)->join_stalled_us;
    if (peer.lag_us < threshold::lag_us || is_joining ||
        evaluation.has_finding(peer.id, CauseCode::slow_link, Severity::critical) ||
        evaluation.has_finding(peer.id, CauseCode::slow_disk, Severity::warning) ||
        evaluation.has_finding(peer.id, CauseCode::disk_full, Severity::warning)) {
      continue;
    }
    evaluation.add(
        {.cause = CauseCode::replication_lag,
         .members = {peer.id},
         .explanation = fmt::format("{} lags {} behind the leader, {}.",
                                    peer.id,
                                    describe_duration(Duration(peer.lag_us)),
                                    leader.id),
         .consequence = "Local reads and watches on the member are stale, and its linearizable "
                        "reads wait or time out.",
         .advice = "A new or restarted member needs time to catch up. If the lag keeps growing, "
                   "look for `receiving snapshot failed` in its log, and check its disk, CPU and "
                   "network bandwidth.",
         .sample = fmt::format(
             "lag={} lag_us={}", peer.lag ? std::to_string(*peer.lag) : "unknown", peer.lag_us)},
        peer.lag_us,
        peer.lag_us);
  }
}

}  // namespace graftd::viz::diagnosis
