#pragma once

#include "net/diagnosis/finding.hpp"
#include "net/diagnosis/member_report.hpp"
#include "net/diagnosis/rules.hpp"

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

namespace graftd::diagnosis {

// Follows the health reports of one cluster over time. It applies the rules after each report,
// merges their matches into findings with a beginning and an end, and keeps each member's recent
// metrics. All times come from the reports, so a recording yields the same findings as the live
// stream did. Not thread-safe.
class Monitor {
 public:
  static constexpr std::size_t members_max = 32;   // Reports of further members are ignored.
  static constexpr std::size_t findings_max = 50;  // The findings that ended first are dropped.
  static constexpr std::size_t samples_max = 60;   // The length of each member's history.

  // Adds the report in the JSON event `line`. Returns false if the line is not a `node.stat` event
  // with a report, or if add() ignores the report.
  bool add_event(std::string_view line);

  // Adds a report from a member of `cluster`. Ignores the report and returns false if it repeats or
  // slightly precedes the member's latest one, or if another cluster is still reporting.
  bool add(const std::string& cluster, MemberReport report);

  // Returns the findings of a running cluster, worst first, `idle_us` after the latest report.
  std::vector<Finding> live_findings(std::int64_t idle_us) const;
  // Returns the findings of a recording, worst first. None of them is ongoing.
  std::vector<Finding> final_findings() const;

  // Returns the body of `GET /api/members`, `idle_us` after the latest report. Each array has one
  // element per report, oldest first, which is null if there was nothing to measure:
  //
  // {"at":µs,"members":[{"id":"node0","role":"leader","current":true,"quota_bytes":0,"at":[µs],
  //  "fsync_p99_us":[],"rtt_us":[],"lag":[],"requests":[],"request_p99_us":[],"db_bytes":[]}]}
  boost::json::object members_json(std::int64_t idle_us) const;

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

  std::string cluster_;
  std::int64_t now_us_ = 0;            // The cluster time of the latest report.
  std::vector<MemberReport> reports_;  // The latest report of each member.
  std::map<std::string, std::deque<Sample>> samples_;
  std::vector<TrackedFinding> tracked_;
};

}  // namespace graftd::diagnosis
