#include "test/simulation/simulator/search/stream_checker.hpp"

#include "viz/event.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace graftd::sim {

namespace {

// The most lines by which one source may lag behind the others.
constexpr std::size_t queued_lines_max = 500;
constexpr std::int64_t tick_interval_us = 500'000;

}  // namespace

void StreamChecker::push(const std::string& source, const std::string& line, std::int64_t now_us) {
  if (channel_.has_faults()) {
    now_us_ = std::max(now_us_, now_us);
  }
  std::deque<std::string>& lines = queued_[source];
  for (std::string& arriving : channel_.transmit(source, line)) {
    lines.push_back(std::move(arriving));
  }
  if (lines.size() > queued_lines_max) {
    deliver_next(lines);
  }
  if (random_.below(8) == 0) {
    deliver_some();
  }
  if (now_us_ - last_tick_us_ >= tick_interval_us) {
    checker_.tick(now_us_);
    last_tick_us_ = now_us_;
  }
}

void StreamChecker::deliver_some() {
  std::deque<std::string>& lines =
      std::next(queued_.begin(), static_cast<std::ptrdiff_t>(random_.below(queued_.size())))
          ->second;
  for (std::uint64_t count = random_.below(100); count > 0 && !lines.empty(); --count) {
    deliver_next(lines);
  }
}

void StreamChecker::deliver_next(std::deque<std::string>& lines) {
  auto event = viz::parse_event_text(lines.front());
  require(event.has_value(), "an event line is JSON", [&] { return lines.front(); });
  require(event->seq != 0, "an event line has a sequence number", [&] { return lines.front(); });
  channel_.skew_clock(*event);
  checker_.add(std::move(*event), now_us_);
  lines.pop_front();
}

void StreamChecker::finish() {
  for (auto& [source, line] : channel_.drain()) {
    queued_[source].push_back(std::move(line));
  }
  for (auto& [source, lines] : queued_) {
    while (!lines.empty()) {
      deliver_next(lines);
    }
  }
  checker_.finish();
}

std::string StreamChecker::violation() const {
  for (const viz::check::Property& property : checker_.properties()) {
    for (const viz::check::Finding& finding : property.report.findings()) {
      if (finding.violated) {
        std::string text = fmt::format("stream: {}: {}", property.name, finding.message);
        for (std::size_t i = 0; i < finding.evidence.size() && i < 8; ++i) {
          text += " " + finding.evidence[i];
        }
        return text;
      }
    }
  }
  return "";
}

}  // namespace graftd::sim
