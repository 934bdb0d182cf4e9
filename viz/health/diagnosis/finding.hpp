#pragma once

#include <boost/json/object.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Findings: the problems of cluster members, whether or not they led to an election.
//
// The rules in this module evaluate the metrics that the members report (net/health), both for
// vizor and for `graftd client status`. The incident timeline (viz/health/timeline) names a finding
// as the cause of an incident when the member and the time fit.
//
// A finding states only what its evidence shows. If the evidence is a symptom, such as a refused
// connection, the cause code names the symptom and the advice says where to look next.
//
// The module uses no clock, I/O or locking. Times are in microseconds since the Unix epoch.

namespace graftd::viz::diagnosis {

// The cause of a finding or an incident. docs/operations/troubleshooting.md describes those in
// the output.
enum class CauseCode : std::uint8_t {
  data_corrupt,
  data_lost,
  cluster_id_mismatch,
  disk_full,
  quota_exceeded,
  peer_certificate,
  wrong_address,
  restart_loop,
  member_unstarted,
  disk_filling,
  slow_disk,
  process_paused,
  cpu_starvation,
  network_partition,  // Requires evidence that both sides were running.
  slow_link,
  lossy_link,
  failing_link,
  apply_backlog,
  slow_requests,
  expensive_client,
  stalled_watcher,
  lease_pileup,
  saturation,
  failing_client,
  clock_skew,
  replication_lag,
  leader_churn,
  version_skew,
  settings_skew,
  data_repaired,
  repeated_warning,
  process_stopped,   // A process ended without a clean shutdown, for an unknown reason.
  quorum_lost,       // Too many voters are unavailable.
  peer_unreachable,  // A member cannot be reached, for an unknown reason.
  unknown,
  planned,  // A clean shutdown, rolling restart, step-down or leadership transfer.
};

// Returns the code as it appears in the output, such as "slow-disk".
std::string_view name_of(CauseCode cause);
// Returns the words that follow "has" in a headline, such as "a slow disk" or "fallen behind".
std::string_view describe_problem(CauseCode cause);

// How urgent a finding is. `critical` means that requests fail or a member cannot take part in the
// cluster, `warning` that service is degraded or at risk, and `info` that no action may be needed.
enum class Severity : std::uint8_t { info, warning, critical };

// Returns "info", "warning" or "critical".
std::string_view name_of(Severity severity);

// A period in which the evidence for a finding recurred without a long gap.
struct Episode {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
};

// One problem of one or more members. The texts are complete sentences. They may quote logs, so
// escape control characters before printing them to a terminal.
struct Finding {
  CauseCode cause = CauseCode::unknown;
  Severity severity = Severity::warning;
  std::vector<std::string> members;  // The members that have the problem, not those that report it.
  std::string subject{};             // Distinguishes findings with the same cause and members.
  std::int64_t first_us = 0;         // The time of the first evidence; 0 if unknown.
  std::int64_t last_us = 0;          // The time of the latest evidence; 0 if unknown.
  std::vector<Episode> episodes;     // Oldest first. Empty means one from first_us to last_us.
  bool ongoing = false;              // The cluster is running and still has the problem.
  std::uint64_t count = 0;           // The number of samples that show the problem.
  std::int64_t worst_us = 0;         // The longest fsync, request or pause; 0 if there is none.
  bool is_injected = false;          // The cause is a fault that a member injects.
  std::string explanation;           // "node1 has a slow disk: fsync took up to 1.2 s."
  std::string consequence;           // The expected effect on the cluster and its clients.
  std::string advice;                // The operator's next step.
  std::string sample;                // The metrics of one sample.
  std::string evidence;              // The source of `sample`.
};

inline constexpr const char* injected_fault_advice = "End the fault with `graftd chaos clear`.";

// Sorts ongoing findings first, then by descending severity, then causes before symptoms (the order
// of CauseCode), then by first time.
void sort_worst_first(std::vector<Finding>& findings);

// Returns the finding as it appears in `GET /api/story` and in the output of `-o json`:
//
// {"type":"finding","cause":"slow-disk","severity":"warning","members":["node1"],"from":µs|null,
//  "to":µs|null,"ongoing":false,"since":µs|null,"episodes":[[µs,µs]],"count":18,
//  "explanation":"...","consequence":"...","advice":"...","sample":"...","subject":"...",
//  "evidence":"..."}
//
// `since` is the start of the last episode.
boost::json::object to_json_object(const Finding& finding);

}  // namespace graftd::viz::diagnosis
