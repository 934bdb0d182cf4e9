#pragma once

#include "viz/ingest/event.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace graftd::viz {

// The faults in force. Who makes a fault tells of it, and the node that carries it out does too, by
// the same id: that is one fault, in the words of who makes it and with the node's own name.
class Faults {
 public:
  // The next ones are left out.
  static constexpr std::size_t count_max = 64;

  // `by` is who tells it: a node, or "chaos". Returns whether that is news.
  bool take(const FaultChange& fault, const std::string& by);
  // What a process does to its own links ends with it, and nobody tells.
  void process_began(const std::string& node);

  std::vector<FaultChange> in_force() const;

 private:
  struct Known {
    std::string carrier;          // the node that told it; empty: none did
    bool made = false;            // its maker told it,
    std::vector<std::string> on;  // as one on these
    FaultChange told;
  };

  bool begin(const FaultChange& fault, const std::string& by);

  std::vector<Known> known_;
};

}  // namespace graftd::viz
