#pragma once

#include "cmd/sim/random.hpp"
#include "viz/check/event.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace graftd::sim {

// What may happen to events between those who tell them and vizor.
enum class EventFaults : std::uint8_t {
  none,
  some,  // in a third of all runs, by the seed
  all,   // in every run
};

// The way of event lines to vizor's checker. They are lost, alone or many in a row, come twice or
// late, and some servers tell a wrong time. All of it is drawn from the seed, with chance of its
// own: what the cluster does stays the same.
class EventChannel {
 public:
  EventChannel(std::uint64_t seed, EventFaults faults);

  bool has_faults() const { return has_faults_; }

  // The lines that arrive from a source when it has told this one.
  std::vector<std::string> transmit(const std::string& source, const std::string& line);
  // Those that are still on their way.
  std::vector<std::pair<std::string, std::string>> drain();

  // Makes the time wrong where the teller's clock is.
  void skew_clock(viz::check::Event& event);

 private:
  struct DelayedLine {
    std::uint64_t lines_left = 0;
    std::string line;
  };

  struct Source {
    std::uint64_t lines_to_drop = 0;  // so many more in a row
    std::vector<DelayedLine> delayed;
  };

  static constexpr std::size_t delayed_lines_max = 64;

  bool has_faults_;
  Rng rng_;
  // Per million lines.
  std::uint64_t loss_ppm_ = 0;
  std::uint64_t duplicate_ppm_ = 0;
  std::uint64_t delay_ppm_ = 0;
  std::uint64_t loss_burst_max_ = 1;
  std::uint64_t clock_skew_ppm_ = 0;  // per million lives of servers
  std::map<std::string, Source> sources_;
  std::map<std::pair<std::string, std::uint64_t>, std::int64_t>
      clock_offsets_us_;  // how far they are off
};

}  // namespace graftd::sim
