#include "viz/health/diagnosis/rules.hpp"

#include "viz/health/diagnosis/capacity_rules.hpp"
#include "viz/health/diagnosis/certificate_rules.hpp"
#include "viz/health/diagnosis/clients_rules.hpp"
#include "viz/health/diagnosis/configuration_rules.hpp"
#include "viz/health/diagnosis/consensus_rules.hpp"
#include "viz/health/diagnosis/disk_rules.hpp"
#include "viz/health/diagnosis/integrity_rules.hpp"
#include "viz/health/diagnosis/network_rules.hpp"
#include "viz/health/diagnosis/process_rules.hpp"

#include <algorithm>
#include <utility>

// The order of the rules. Causes are checked before their symptoms, so that a rule can skip a
// member whose problem is already explained.

namespace graftd::viz::diagnosis {

namespace {

void check_member(Evaluation& evaluation, const MemberReport& report) {
  check_starvation(evaluation, report);
  check_disk_space(evaluation, report);
  check_disk_latency(evaluation, report);
  check_pause(evaluation, report);
  check_clock(evaluation, report);
  check_backlog(evaluation, report);
  check_join(evaluation, report);
  check_busy_client(evaluation, report);
  check_watcher(evaluation, report);
  check_restarts(evaluation, report);
  check_incident(evaluation, report);
  check_dispute(evaluation, report);
  check_rollback(evaluation, report);
  check_netem(evaluation, report);
  for (const health::InjectedFault& fault : report.faults) {
    check_injected_fault(evaluation, report, fault);
  }
}

void check_whole_cluster(Evaluation& evaluation) {
  const MemberReport& best_informed = evaluation.highest([](const MemberReport& report) {
    return std::pair(report.role == "leader", report.db_bytes);
  });
  check_quota(evaluation, best_informed);
  check_corrupt_alarm(evaluation, best_informed);
  check_unstarted(evaluation, best_informed);
  check_elections(evaluation,
                  evaluation.highest([](const MemberReport& report) { return report.elections; }));
  check_versions(evaluation);
  check_slow_requests(evaluation);
  check_leases(evaluation);
  check_failing_clients(evaluation);
  check_settings(evaluation);
  check_addresses(evaluation, best_informed);
  check_limits(evaluation);
  check_warnings(evaluation);
}

}  // namespace

bool is_current(const MemberReport& report, std::int64_t now_us) {
  return now_us - report.observed_us < report_lifetime_us(report.is_shipped);
}

std::int64_t report_lifetime_us(bool is_shipped) {
  return is_shipped ? threshold::shipped_report_age_us : threshold::report_age_us;
}

bool is_election_overdue(const MemberReport& report) {
  return report.leaderless_us >= std::max(threshold::election_us, 3 * report.election_timeout_us);
}

// The limit leaves time to install a large snapshot, which shows no progress.
bool is_join_stuck(const MemberReport& report) {
  return report.join_stalled_us >= 2 * threshold::grace_us;
}

std::vector<RuleMatch> apply_rules(const std::vector<MemberReport>& reports, std::int64_t now_us) {
  Evaluation evaluation(reports, now_us);
  check_split(evaluation);
  if (check_clusters(evaluation)) {
    return evaluation.take_matches();  // The other rules compare the members of one cluster.
  }
  for (const MemberReport& report : reports) {
    check_certificate(evaluation, report);
  }
  for (const auto& [id, report] : evaluation.current()) {
    check_member(evaluation, *report);
  }
  check_network(evaluation);
  check_quorum(evaluation);
  for (const auto& [id, report] : evaluation.public_reports()) {
    check_public_damage(evaluation, *report);
    check_public_states(evaluation, *report);
    check_backlog(evaluation, *report);
  }
  check_public_quorum(evaluation);
  for (const auto& [id, report] : evaluation.current()) {
    check_lag(evaluation, *report);
  }
  if (!evaluation.current().empty()) {
    check_whole_cluster(evaluation);
  }
  return evaluation.take_matches();
}

}  // namespace graftd::viz::diagnosis
