#pragma once

#include "viz/health/diagnosis/monitor.hpp"
#include "viz/health/timeline/timeline.hpp"
#include "viz/server/eventlog/cluster_view.hpp"
#include "viz/server/eventlog/fault_symptoms.hpp"
#include "viz/server/eventlog/fault_tracker.hpp"
#include "viz/server/ingest/event.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// An event that can change the verdict, with its time on two clocks that may differ by seconds.
struct HealthEvent {
  const ingest::StoredEvent* event = nullptr;
  std::int64_t timeline_us = 0;  // On the clock of the timeline's observations.
  std::int64_t observed_us = 0;  // On vizor's clock.
};

// Returns true if `event` is needed by HealthTracker::add().
bool affects_health(const ingest::StoredEvent& event);

// The only source of the state of each member, now and in the past. It passes the members' reports,
// their announced exits and the injected faults to diagnosis::judge(), and records each change of
// the verdict as a timeline::Moment. Not thread-safe.
class HealthTracker {
 public:
  static constexpr std::size_t moments_max = 2000;

  // Applies the events of one delivery, in any order. `view` knows the members' addresses.
  void add(std::vector<HealthEvent> events, const ClusterView& view);
  // Adds a member's response to a probe at `now_us`.
  void add_probe(health::MemberReport report, std::int64_t now_us);
  // Records the verdict at `now_us`, because reports grow old. Call it several times per second.
  void tick(std::int64_t now_us);

  // Returns the verdict at `now_us` or, if that is omitted, at the latest event.
  diagnosis::Verdict verdict(std::optional<std::int64_t> now_us) const;
  // Returns the findings at `now_us`, worst first, or those of a recording if it is omitted.
  std::vector<diagnosis::Finding> findings(std::optional<std::int64_t> now_us) const;

  const timeline::Moments& moments() const { return moments_; }

  const FaultTracker& faults() const { return faults_; }

  const diagnosis::Monitor& monitor() const { return monitor_; }

  // Returns true once an event has carried a health report.
  bool has_reports() const { return last_report_us_ != 0; }

  // Returns the time from which no moment and no fault has been dropped.
  std::int64_t complete_from_us() const;

  // Returns the members' election timeout. Without reports, the shortest timer is close to it.
  std::int64_t election_timeout_us() const;

 private:
  struct Exit {
    std::int64_t wall_us = 0;
    diagnosis::Standing standing = diagnosis::Standing::down;
  };

  void apply(const HealthEvent& input, const ClusterView& view);
  void apply_member_event(const ingest::StoredEvent& event);
  void add_report(health::MemberReport report, const HealthEvent& input);
  diagnosis::NameSet healed_members(std::int64_t now_us) const;
  void complete_fault(const timeline::Moment& latest);
  void record(timeline::Mark mark, std::int64_t observed_us, bool is_fault);

  diagnosis::Monitor monitor_;
  FaultTracker faults_;
  FaultSymptoms symptoms_;
  std::map<std::string, Exit> exits_;  // Of the members that have not started again.
  // What the events say about the cluster. Reports take precedence.
  diagnosis::NameSet voters_;
  std::uint64_t configuration_index_ = 0;
  std::string leader_;
  std::uint64_t term_ = 0;
  std::optional<std::int64_t> election_timeout_us_;
  timeline::Moments moments_;
  std::int64_t dropped_until_us_ = 0;
  HealthEvent latest_;          // The times of the newest event.
  std::int64_t judged_us_ = 0;  // When the latest moment was judged, on vizor's clock.
  std::int64_t last_report_us_ = 0;
};

}  // namespace graftd::viz::eventlog
