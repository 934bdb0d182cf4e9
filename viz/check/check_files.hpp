#pragma once

#include "viz/check/checker.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace graftd::viz::check {

// What recorded lines hold.
struct FileStats {
  std::uint64_t events = 0;
  std::uint64_t unparsed = 0;             // lines that are no event
  std::uint64_t first_unparsed_line = 0;  // the number of the first one
};

// Lines that begin so stand between events in the files that vizor keeps (viz/eventlog/files.hpp),
// and are none.
inline constexpr std::string_view arrival_marker_prefix = "{\"arrived_us\":";

inline bool is_arrival_marker(std::string_view line) {
  return line.starts_with(arrival_marker_prefix);
}

// Recorded event lines, in whatever order they are and however many files were joined, one by one:
// within a node in its order, and between nodes in that of the hybrid clocks, or in that of their
// numbers where all have one and they ascend, as in a record that vizor or the simulator has put in
// order.
FileStats for_each_event_line(std::string_view text,
                              const std::function<void(std::string_view line)>& on_line);

// Checks recorded event lines to their end.
FileStats check_lines(std::string_view text, Checker& checker);

}  // namespace graftd::viz::check
