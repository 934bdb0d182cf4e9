#include "cmd/sim/check/stream_checker.hpp"

#include "cmd/sim/violation.hpp"
#include "viz/check/event.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <iterator>
#include <utility>

namespace graftd::sim {

namespace {

// So far may one server's lines be behind those of another.
constexpr std::size_t behind_max = 500;
constexpr std::int64_t settle_every_us = 500'000;

}  // namespace

void StreamChecker::take(const std::string& source, const std::string& line, std::int64_t now_us) {
  if (way_.faulty()) {
    now_us_ = std::max(now_us_, now_us);
  }
  std::deque<std::string>& lines = waiting_[source];
  for (std::string& arriving : way_.pass(source, line)) {
    lines.push_back(std::move(arriving));
  }
  if (lines.size() > behind_max) {
    bring(lines);
  }
  if (random_.below(8) == 0) {
    bring_some();
  }
  if (now_us_ - settled_us_ >= settle_every_us) {
    checker_.settle(now_us_);
    settled_us_ = now_us_;
  }
}

void StreamChecker::bring_some() {
  std::deque<std::string>& lines =
      std::next(waiting_.begin(), static_cast<std::ptrdiff_t>(random_.below(waiting_.size())))
          ->second;
  for (std::uint64_t count = random_.below(100); count > 0 && !lines.empty(); --count) {
    bring(lines);
  }
}

void StreamChecker::bring(std::deque<std::string>& lines) {
  boost::json::monotonic_resource storage;
  const auto value = viz::parse_json(lines.front(), &storage);
  require(value && value->is_object(), "an event line is JSON", [&] { return lines.front(); });
  auto seen = viz::check::read_seen(value->get_object());
  require(seen.has_value(), "an event line has a number", [&] { return lines.front(); });
  way_.set_clock(*seen);
  checker_.put(std::move(*seen), now_us_);
  lines.pop_front();
}

void StreamChecker::finish() {
  for (auto& [source, line] : way_.rest()) {
    waiting_[source].push_back(std::move(line));
  }
  for (auto& [source, lines] : waiting_) {
    while (!lines.empty()) {
      bring(lines);
    }
  }
  checker_.finish();
}

std::string StreamChecker::violation() const {
  for (const viz::check::Property& property : checker_.properties()) {
    for (const viz::check::Finding& finding : property.report.findings()) {
      if (finding.violated) {
        std::string text = "stream: " + property.name + ": " + finding.message;
        for (std::size_t i = 0; i < finding.witnesses.size() && i < 8; ++i) {
          text += " " + finding.witnesses[i];
        }
        return text;
      }
    }
  }
  return "";
}

}  // namespace graftd::sim
