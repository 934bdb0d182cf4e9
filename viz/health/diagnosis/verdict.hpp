#pragma once

#include "net/health/member_report.hpp"
#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

// The verdict: the state of a running cluster, as `graftd client status` and vizor both show it.
// Nothing else decides whether a member is alive.
//
// Every statement rests on a current report, or on what the observer has witnessed. That the
// observer receives nothing from a member says something about the observer's link, and nothing
// about the cluster. Likewise, a member that cannot reach the others may be the one that is cut
// off, so only a voter's own report can take it out of the quorum. If none of the voters that
// report can find a leader, the level is `bad` because their writes fail, even while it is unknown
// whether the other voters accept writes.

namespace graftd::viz::diagnosis {

using health::MemberReport;

enum class Writes : std::uint8_t {
  available,    // The leader of the highest term reports a quorum, and commits.
  rejected,     // It does, but an alarm or its full disk rejects writes that add data.
  unavailable,  // Too many voters have no leader, or the leader completes no write in time.
  unknown,      // The reports show none of this.
};

// The state of one member, from the worst to the best.
enum class Standing : std::uint8_t {
  down,     // It has exited, or its host refuses connections and no member has heard from it since.
  paused,   // An injected fault has suspended it.
  cut_off,  // An injected partition separates it from the majority.
  unreachable,  // The other members have lost contact with it.
  excluded,     // This and the next five are the member's ServiceState.
  reloading,
  repairing,
  verifying,
  starting,
  blocked,
  outside,  // It runs, but is not in the configuration.
  delayed,  // It runs, but its messages take longer than the election timeout.
  leaderless,
  backlog,
  stuck,       // It is joining, and makes no progress.
  stalled,     // It has a leader, but applies no entries.
  unreported,  // The observer has no current report, and no member has lost contact with it.
  unstarted,
  recovering,
  joining,  // This is routine.
  serving,
};

using Standings = std::map<std::string, Standing>;  // By member.

// Returns true if a member with this standing takes no part in the cluster, for a reason of its
// own.
bool is_absent(Standing standing);

// The color of a verdict or an incident: `ok` is healthy or planned, `warn` is degraded, unknown or
// a past failure, and `bad` means that writes fail or that the data cannot be trusted.
enum class Level : std::uint8_t { ok, warn, bad };

struct Verdict {
  Writes writes = Writes::unknown;
  Level level = Level::warn;
  // True if writes are not known to be available, a member cannot serve, or a finding is critical.
  bool needs_action = true;
  std::string leader{};  // Empty unless a leader reports a quorum.
  Standings members{};
  NameSet voters{};  // Empty if they are unknown.
  bool rests_on_reports = true;
  // True if every majority includes a voter that is delayed or otherwise absent, and one is
  // delayed.
  bool needs_delayed_voter = false;
  std::vector<std::string> headline{};  // Two sentences.
  std::string details{};                // Further sentences; may be empty.
  std::vector<Finding> findings{};      // Worst first.
};

// Returns the verdict at the observer's time `now_us`; see apply_rules() for `reports`. `witnessed`
// has the members whose exit or injected fault the observer has seen, which the reports show only
// later, and only as a symptom. `healed` has those whose injected fault has just ended, which the
// reports also show only later.
Verdict judge(const std::vector<MemberReport>& reports,
              std::int64_t now_us,
              const Standings& witnessed = {},
              const NameSet& healed = {});

// Returns the verdict on a cluster whose events carry no reports, such as a simulated one. `leader`
// is the leader of the highest term, or empty if it has stepped down.
Verdict judge_without_reports(const Standings& witnessed,
                              const NameSet& voters,
                              const std::string& leader);

// Returns the standing of a member by its own word.
Standing standing_of(Service service);

// Return the name of the enumerator.
std::string_view name_of(Writes writes);
std::string_view name_of(Level level);
// Returns a label for a table, such as "not reachable from here"; it is empty for `serving`.
std::string_view describe(Standing standing);

// Returns a sentence such as "node1 has a slow disk." for the first of `findings`, which are sorted
// worst first, or an empty string unless that is an ongoing warning or worse.
std::string describe_worst(const std::vector<Finding>& findings);

}  // namespace graftd::viz::diagnosis
