#include "viz/raft/check/check_files.hpp"

#include "net/encoding/text.hpp"
#include "viz/event.hpp"

#include <algorithm>
#include <queue>
#include <utility>

namespace graftd::viz::check {

namespace {

// Parses a line for ordering. The `node.stat` events that bypassed a slow disk have no sequence
// number, so they form a separate stream that is ordered by monotonic time.
std::optional<Event> parse_event_line(std::string_view text) {
  std::optional<Event> event = parse_event_text(text);
  if (event && event->has_id && event->seq == 0 && std::holds_alternative<Stat>(event->body)) {
    event->node += "/unsequenced";
    event->seq = static_cast<std::uint64_t>(event->mono_us.value_or(0));
  }
  return event;
}

bool is_blank(std::string_view text) {
  return text.find_first_not_of(" \t\r") == std::string_view::npos;
}

}  // namespace

Recording::Recording(std::function<void()> on_progress) : on_progress_(std::move(on_progress)) {}

void Recording::add_lines(std::string_view text, FileStats& stats) {
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = net::skip_byte_order_mark(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    ++stats.lines;
    if (is_blank(line) || is_arrival_marker(line)) {
      continue;
    }
    if (const std::optional<Event> event = parse_event_line(line); event && event->seq != 0) {
      add_event(*event, line);
      ++stats.events;
    } else {
      if (stats.unparsed == 0) {
        stats.first_unparsed_line = stats.lines;
        stats.is_first_unparsed_text = net::is_text(line);
      }
      ++stats.unparsed;
    }
  }
}

void Recording::add_event(const Event& event, std::string_view line) {
  const std::optional<std::uint64_t> number = event.recorded_number;
  is_numbered_ = is_numbered_ && number && (!last_number_ || *last_number_ < *number);
  last_number_ = number;
  auto* copy = static_cast<char*>(memory_.allocate(line.size(), 1));
  std::ranges::copy(line, copy);
  streams_[stream_key(event)].push_back(
      {event.incarnation, event.seq, event.hlc, number.value_or(0), {copy, line.size()}});
  count_progress(line);
}

void Recording::count_progress(std::string_view line) {
  unreported_bytes_ += line.size();
  if (unreported_bytes_ >= (1U << 20)) {
    unreported_bytes_ = 0;
    on_progress_();
  }
}

void Recording::for_each_line(const std::function<void(std::string_view line)>& on_line) {
  // The comparison is reversed so that std::priority_queue yields the earliest line first.
  struct Cursor {
    HlcTime time;
    const std::deque<Line>* lines = nullptr;
    std::size_t index = 0;

    bool operator<(const Cursor& other) const { return other.time < time; }
  };

  std::priority_queue<Cursor> cursors;
  const auto push = [&](const std::deque<Line>& lines, std::size_t index) {
    if (index < lines.size()) {
      const Line& line = lines[index];
      const HlcTime position{static_cast<std::int64_t>(line.number), 0};
      cursors.push({is_numbered_ ? position : line.hlc, &lines, index});
    }
  };
  const auto is_earlier = [](const Line& a, const Line& b) {
    return std::pair(a.incarnation, a.seq) < std::pair(b.incarnation, b.seq);
  };
  for (auto& [name, lines] : streams_) {
    if (!std::ranges::is_sorted(lines, is_earlier)) {  // Sorting needs memory.
      std::ranges::stable_sort(lines, is_earlier);
    }
    push(lines, 0);
  }
  while (!cursors.empty()) {
    const Cursor cursor = cursors.top();
    cursors.pop();
    const std::string_view line = (*cursor.lines)[cursor.index].text;
    on_line(line);
    count_progress(line);
    push(*cursor.lines, cursor.index + 1);
  }
}

void check_recording(Recording& recording, Checker& checker) {
  recording.for_each_line([&](std::string_view line) {
    if (std::optional<Event> event = parse_event_text(line)) {
      checker.add(std::move(*event), 0);
    }
  });
  checker.finish();
}

}  // namespace graftd::viz::check
