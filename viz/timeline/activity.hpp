#pragma once

#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace graftd::viz::timeline {

struct Silence {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::int64_t threshold_us = 0;  // shorter ones were no news then
};

// When each member has said anything at all: who runs, speaks, and who is stopped does not. Words
// may come late, and then fill a silence.
class ActivityTracker {
 public:
  // A node of graftd speaks once a second at least.
  static constexpr std::int64_t default_threshold_us = 1'500'000;

  explicit ActivityTracker(std::size_t members_max) : members_max_(members_max) {}

  void observe(const Observation& obs);

  // Whether its silence means something: programs that tell only what is notable may be silent for
  // days.
  bool emits_regularly(const std::string& member) const;
  bool any_emits_regularly() const;
  // It has said that it lives, as nodes of graftd do once a second.
  bool emits_heartbeats(const std::string& member) const;
  // Whether a silence between the two was so unusual for it then that it would be known.
  bool would_detect_silence(const std::string& member,
                            std::int64_t from_us,
                            std::int64_t to_us) const;
  // Others have said a lot since it spoke last. Clocks that differ do not matter for that.
  bool is_silent(const std::string& member) const;
  // When it spoke last.
  std::optional<std::int64_t> last_active_us(const std::string& member) const;
  // When it first spoke after this time.
  std::optional<std::int64_t> next_active_us(const std::string& member,
                                             std::int64_t after_us) const;
  // Its longest silence that has begun before `to_us` and ended after `from_us`, if it was longer
  // than those that were usual for it then.
  std::optional<Silence> longest_silence(const std::string& member,
                                         std::int64_t from_us,
                                         std::int64_t to_us) const;

 private:
  static constexpr std::size_t silences_max = 64;
  static constexpr std::size_t baselines_max = 64;
  static constexpr std::int64_t threshold_us_min = 60'000;

  // How long it used to be silent until then. It may tell more or less after each start,
  // and as a leader.
  struct Baseline {
    std::int64_t to_us = 0;
    std::int64_t threshold_us = 0;
  };

  struct MemberActivity {
    bool regular = false;
    bool full_trace = false;
    bool has_heartbeats = false;
    std::int64_t last_active_us = 0;
    std::int64_t cluster_time_us = 0;  // the newest time that anybody had told by then
    double typical_gap_us = 0;  // the longest of the last pauses, which count less as time goes by
    std::deque<Silence> silences;
    std::deque<Baseline> baselines;  // before this one
  };

  static void record_gap(MemberActivity& activity, std::int64_t until_us);
  static void split_silence(MemberActivity& activity, std::int64_t at_us);
  static void reset_baseline(MemberActivity& activity, std::int64_t at_us);
  static void save_baseline(MemberActivity& activity, std::int64_t to_us);
  static std::int64_t silence_threshold_us(const MemberActivity& activity);

  std::size_t members_max_;
  std::map<std::string, MemberActivity> members_;
  std::int64_t latest_us_ = 0;
};

}  // namespace graftd::viz::timeline
