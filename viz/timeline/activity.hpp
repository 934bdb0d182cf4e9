#pragma once

#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace graftd::viz::story {

struct Silence {
  std::int64_t from_us = 0;
  std::int64_t to_us = 0;
  std::int64_t usual_us = 0;  // shorter ones were no news then
};

// When each member has said anything at all: who runs, speaks, and who is stopped does not. Words
// may come late, and then fill a silence.
class Voices {
 public:
  // A node of graftd speaks once a second at least.
  static constexpr std::int64_t usual_us = 1'500'000;

  explicit Voices(std::size_t members_max) : members_max_(members_max) {}

  void hear(const Sign& sign);

  // Whether its silence means something: programs that tell only what is notable may be silent for
  // days.
  bool is_steady(const std::string& member) const;
  bool is_any_steady() const;
  // It has said that it lives, as nodes of graftd do once a second.
  bool ticks(const std::string& member) const;
  // Whether a silence between the two was so unusual for it then that it would be known.
  bool would_notice(const std::string& member, std::int64_t from_us, std::int64_t to_us) const;
  // Others have said a lot since it spoke last. Clocks that differ do not matter for that.
  bool is_silent(const std::string& member) const;
  // When it spoke last.
  std::optional<std::int64_t> last_us(const std::string& member) const;
  // When it first spoke after this time.
  std::optional<std::int64_t> next_us(const std::string& member, std::int64_t after_us) const;
  // Its longest silence that has begun before `to_us` and ended after `from_us`, if it was longer
  // than those that were usual for it then.
  std::optional<Silence> silence(const std::string& member,
                                 std::int64_t from_us,
                                 std::int64_t to_us) const;

 private:
  static constexpr std::size_t silences_max = 64;
  static constexpr std::size_t habits_max = 64;
  static constexpr std::int64_t shortest_us = 60'000;

  // How long it used to be silent until then. It may tell more or less after each start,
  // and as a leader.
  struct Habit {
    std::int64_t to_us = 0;
    std::int64_t usual_us = 0;
  };

  struct Voice {
    bool steady = false;
    bool everything = false;
    bool ticks = false;
    std::int64_t last_us = 0;
    std::int64_t heard_us = 0;  // the newest time that anybody had told by then
    double usual_us = 0;        // the longest of the last pauses, which count less as time goes by
    std::deque<Silence> silences;
    std::deque<Habit> habits;  // before this one
  };

  static void pause(Voice& voice, std::int64_t until_us);
  static void fill(Voice& voice, std::int64_t at_us);
  static void begin_anew(Voice& voice, std::int64_t at_us);
  static void keep_habit(Voice& voice, std::int64_t to_us);
  static std::int64_t usual_of(const Voice& voice);

  std::size_t members_max_;
  std::map<std::string, Voice> voices_;
  std::int64_t newest_us_ = 0;
};

}  // namespace graftd::viz::story
