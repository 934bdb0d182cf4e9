#pragma once

#include "viz/raft/check/checker.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>

// Reads recorded event files for offline checking.

namespace graftd::viz::check {

// Counts of the lines in a file of recorded events. Blank lines and receive timestamps (see
// is_arrival_marker()) count as neither events nor unparsed lines.
struct FileStats {
  std::uint64_t lines = 0;
  std::uint64_t events = 0;
  std::uint64_t unparsed = 0;             // Lines that could not be parsed as an event.
  std::uint64_t first_unparsed_line = 0;  // Line number, from 1; 0 if `unparsed` is 0.
  bool is_first_unparsed_text = true;     // False if that line is not UTF-8.
};

// The prefix of an arrival marker: a line in vizor's event files (viz/server/eventlog/files.hpp)
// that records when the following lines were received. A marker is not an event.
inline constexpr std::string_view arrival_marker_prefix = "{\"arrived_us\":";

// Returns true if `line` of an event file is an arrival marker instead of an event. vizor, the
// cluster visualizer, writes these markers to record when it received events.
inline bool is_arrival_marker(std::string_view line) {
  return line.starts_with(arrival_marker_prefix);
}

// The events of one run, which may come from several files and in any order.
//
// The events of one node are ordered by incarnation (process run) and sequence number, and nodes
// are merged by hybrid logical clock. If every event has a position `n` and these ascend, vizor or
// the simulator has already ordered the recording, and nodes are merged by `n` instead.
class Recording {
 public:
  // `on_progress` is called after each MiB of events that is added or visited. It may throw.
  explicit Recording(std::function<void()> on_progress = [] {});

  // Copies the events among the whole lines in `text`, and counts all lines in `stats`. Each line
  // is validated by itself, and may begin with a byte order mark.
  void add_lines(std::string_view text, FileStats& stats);

  // Sorts the events, and calls `on_line` for each.
  void for_each_line(const std::function<void(std::string_view line)>& on_line);

 private:
  // An event line and its sort keys.
  struct Line {
    std::uint64_t incarnation = 0;
    std::uint64_t seq = 0;
    HlcTime hlc;
    std::uint64_t number = 0;  // The field `n`, or 0 if it is absent.
    std::string_view text;     // In memory_.
  };

  void add_event(const Event& event, std::string_view line);
  void count_progress(std::string_view line);

  std::function<void()> on_progress_;
  std::size_t unreported_bytes_ = 0;
  std::pmr::monotonic_buffer_resource memory_;
  std::map<std::string, std::deque<Line>> streams_;  // By stream_key().
  bool is_numbered_ = true;
  std::optional<std::uint64_t> last_number_;
};

// Adds the events of `recording` to `checker`, and calls checker.finish(). `checker` should be
// constructed with `recorded` set to true.
void check_recording(Recording& recording, Checker& checker);

}  // namespace graftd::viz::check
