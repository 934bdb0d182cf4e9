#pragma once

#include "net/health/member_report.hpp"
#include "viz/health/diagnosis/finding.hpp"
#include "viz/health/diagnosis/rules.hpp"
#include "viz/health/diagnosis/verdict.hpp"

#include <boost/json/object.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::diagnosis {

// Follows the health reports of one cluster over time. It applies the rules after each report,
// merges their matches into findings with a beginning and an end, and keeps each member's recent
// metrics. All times are on the clock of MemberReport::observed_us. Not thread-safe.
class Monitor {
 public:
  static constexpr std::size_t members_max = 32;   // Reports of further members are ignored.
  static constexpr std::size_t findings_max = 50;  // The findings that ended first are dropped.
  static constexpr std::size_t samples_max = 60;   // The length of each member's history.

  // Adds a report at the time `now_us`, unless it repeats or precedes the member's latest one.
  void add(MemberReport report, std::int64_t now_us);

  // Returns the verdict at `now_us`, or nullopt before the first report. See judge().
  std::optional<Verdict> verdict(std::int64_t now_us,
                                 const Standings& witnessed = {},
                                 const NameSet& healed = {}) const;
  // Returns the past and present findings of a running cluster at `now_us`, worst first.
  std::vector<Finding> live_findings(std::int64_t now_us) const;
  // Returns the findings of a recording, worst first. None of them is ongoing.
  std::vector<Finding> final_findings() const;

  // Returns the body of `GET /api/members` for `verdict` at `now_us`, or at the latest report. Each
  // array has one element per report, oldest first, which is null if there was nothing to measure:
  //
  // {"at":µs,"members":[{"id":"node0","role":"leader","current":true,"quota_bytes":0,"at":[µs],
  //  "problem":"","address":"","version":"","uptime_us":0|null,"certificate_left_us":0|null,
  //  "memory_scarcer":false,"counted_bytes":0,"fsync_p99_us":[],"rtt_us":[],"lag":[],"requests":[],
  //  "request_p99_us":[],"db_bytes":[]}]}
  boost::json::object members_json(const Verdict& verdict,
                                   std::optional<std::int64_t> now_us) const;

 private:
  static constexpr std::array<std::string_view, 7> series_names = {
      "at", "fsync_p99_us", "rtt_us", "lag", "requests", "request_p99_us", "db_bytes"};
  using Sample = std::array<std::optional<std::int64_t>, series_names.size()>;

  struct TrackedFinding {
    Finding latest;  // The latest match, with the times and the count of all matches.
    RuleMatch peak;  // The worst match, which describes the finding after it has ended.
  };

  static void merge_matches(std::vector<TrackedFinding>& tracked, std::vector<RuleMatch> matches);
  static std::vector<Finding> to_findings(const std::vector<TrackedFinding>& tracked);
  void record_sample(const MemberReport& report);
  void drop_removed_members();

  std::int64_t now_us_ = 0;            // When the latest report was added.
  std::vector<MemberReport> reports_;  // The latest report of each member.
  std::map<std::string, std::deque<Sample>> samples_;
  std::vector<TrackedFinding> tracked_;
};

}  // namespace graftd::viz::diagnosis
