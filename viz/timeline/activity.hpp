#pragma once

#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace graftd::viz::timeline {

// An interval in which a member emitted no events. Times are in microseconds since the
// Unix epoch.
struct Silence {
  std::int64_t from_us = 0;       // The last activity before the silence.
  std::int64_t to_us = 0;         // The first activity after the silence.
  std::int64_t threshold_us = 0;  // Gaps up to this length were normal for the member at that time.
};

// Tracks when each member emitted any event, and remembers unusually long gaps. A
// running node emits events and a paused or dead one does not, so the gaps help to find the cause
// of an incident. Observations may arrive late; a late one splits the silence that it falls into.
class ActivityTracker {
 public:
  // The gap, in microseconds, after which a member counts as silent. A running graftd node emits an
  // event at least once per second. A node that traces every message gets an adaptive threshold
  // instead, which is usually shorter.
  static constexpr std::int64_t default_threshold_us = 1'500'000;

  // Creates a tracker that records the activity of the first 2 * `members_max` distinct member
  // names that it observes, and ignores any others.
  explicit ActivityTracker(std::size_t members_max) : members_max_(members_max) {}

  // Records that `obs.member` was active at the time of `obs`.
  void observe(const Observation& obs);

  // Returns true if `member` has emitted any event.
  bool has_events(const std::string& member) const;

  // Returns true if no member has emitted an event.
  bool empty() const { return members_.empty(); }

  // Returns true if a gap in the events of `member` from `from_us` to `to_us` would count as a
  // Silence, that is, if it is longer than the gaps that were normal for the member at `from_us`.
  // Returns false for an unknown member.
  bool would_detect_silence(const std::string& member,
                            std::int64_t from_us,
                            std::int64_t to_us) const;
  // Returns the time of the newest observation from `member`, in microseconds since the Unix epoch,
  // or nullopt if there has been none.
  std::optional<std::int64_t> last_active_us(const std::string& member) const;
  // Returns the time at which `member` was next active after `after_us`: the end of the silence
  // that contains `after_us`, or `after_us` itself if there is no such silence. Returns nullopt if
  // the member has not been active since then.
  std::optional<std::int64_t> next_active_us(const std::string& member,
                                             std::int64_t after_us) const;
  // Returns the longest silence (an unusually long gap between events) of `member` that overlaps
  // the interval from `from_us` to `to_us`, or nullopt if there is none. If the member's last
  // activity is before `to_us`, the gap from then until `to_us` is also considered.
  std::optional<Silence> longest_silence(const std::string& member,
                                         std::int64_t from_us,
                                         std::int64_t to_us) const;

 private:
  // Leaves room for the names of members that have been replaced.
  static constexpr std::size_t names_per_member = 2;
  static constexpr std::size_t silences_max = 64;
  static constexpr std::size_t baselines_max = 64;
  static constexpr std::int64_t threshold_us_min = 60'000;

  // The silence threshold that applied until `to_us`. The event rate of a member can change when
  // the member restarts or becomes the leader.
  struct Baseline {
    std::int64_t to_us = 0;
    std::int64_t threshold_us = 0;
  };

  struct MemberActivity {
    bool full_trace = false;   // Has traced individual messages since its last start.
    bool is_complete = false;  // From here on, a gap means that the member emitted nothing.
    std::int64_t last_active_us = 0;
    double typical_gap_us = 0;  // The longest recent gap, decaying over time.
    std::deque<Silence> silences;
    std::deque<Baseline> baselines;  // Past thresholds, oldest first.
  };

  static void record_gap(MemberActivity& activity, std::int64_t until_us);
  static void split_silence(MemberActivity& activity, std::int64_t at_us);
  static void reset_baseline(MemberActivity& activity, std::int64_t at_us);
  static void save_baseline(MemberActivity& activity, std::int64_t to_us);
  static std::int64_t silence_threshold_us(const MemberActivity& activity);

  std::size_t members_max_;
  std::map<std::string, MemberActivity> members_;
};

}  // namespace graftd::viz::timeline
