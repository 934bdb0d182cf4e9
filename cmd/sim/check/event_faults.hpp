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
class EventWay {
 public:
  EventWay(std::uint64_t seed, EventFaults faults);

  bool faulty() const { return faulty_; }

  // The lines that arrive from a source when it has told this one.
  std::vector<std::string> pass(const std::string& source, const std::string& line);
  // Those that are still on their way.
  std::vector<std::pair<std::string, std::string>> rest();

  // Makes the time wrong where the teller's clock is.
  void set_clock(viz::check::Seen& seen);

 private:
  struct Late {
    std::uint64_t lines_left = 0;
    std::string line;
  };

  struct Source {
    std::uint64_t losing = 0;  // so many more in a row
    std::vector<Late> late;
  };

  static constexpr std::size_t late_max = 64;

  bool faulty_;
  Chance chance_;
  // Per million lines.
  std::uint64_t loss_ = 0;
  std::uint64_t copy_ = 0;
  std::uint64_t delay_ = 0;
  std::uint64_t row_max_ = 1;
  std::uint64_t wrong_clocks_ = 0;  // per million lives of servers
  std::map<std::string, Source> sources_;
  std::map<std::pair<std::string, std::uint64_t>, std::int64_t> clocks_;  // how far they are off
};

}  // namespace graftd::sim
