#include "cmd/sim/check/event_faults.hpp"

#include <algorithm>
#include <chrono>

namespace graftd::sim {

namespace {

// More lines than vizor waits for, so that some come when they are given up.
constexpr std::uint64_t lines_late_max = 10'000;

}  // namespace

EventWay::EventWay(std::uint64_t seed, EventFaults faults)
    : faulty_(faults == EventFaults::all || (faults == EventFaults::some && seed % 3 == 0)),
      chance_(seed * 0xa24baed4963ee407U + 17) {
  if (!faulty_) {
    return;
  }
  // Most runs with few faults: each makes something unknown, and then less can be seen.
  loss_ = chance_.happens(700'000) ? chance_.skewed(1, 20'000) : 0;
  row_max_ = chance_.skewed(1, 2000);
  copy_ = chance_.happens(500'000) ? chance_.skewed(1, 100'000) : 0;
  delay_ = chance_.happens(500'000) ? chance_.skewed(1, 100'000) : 0;
  wrong_clocks_ = chance_.happens(300'000) ? chance_.number(100'000, 700'000) : 0;
}

std::vector<std::string> EventWay::pass(const std::string& source, const std::string& line) {
  if (!faulty_) {
    return {line};
  }
  Source& way = sources_[source];
  std::vector<std::string> arriving;
  std::erase_if(way.late, [&](Late& late) {
    if (late.lines_left-- > 0) {
      return false;
    }
    arriving.push_back(std::move(late.line));
    return true;
  });
  if (way.losing == 0 && chance_.happens(loss_)) {
    way.losing = chance_.skewed(1, row_max_);
  }
  if (way.losing > 0) {
    --way.losing;
    return arriving;
  }
  const bool copied = chance_.happens(copy_);
  const bool late = chance_.happens(delay_);
  if ((copied || late) && way.late.size() < late_max) {
    way.late.push_back({chance_.skewed(0, lines_late_max), line});
  }
  if (!late) {
    arriving.push_back(line);
  }
  return arriving;
}

std::vector<std::pair<std::string, std::string>> EventWay::rest() {
  std::vector<std::pair<std::string, std::string>> arriving;
  for (auto& [source, way] : sources_) {
    for (Late& late : way.late) {
      arriving.emplace_back(source, std::move(late.line));
    }
    way.late.clear();
  }
  return arriving;
}

void EventWay::set_clock(viz::check::Seen& seen) {
  if (wrong_clocks_ == 0 || viz::check::is_of_client(seen)) {
    return;
  }
  const auto [clock, added] = clocks_.try_emplace({seen.node, seen.incarnation}, 0);
  if (added && chance_.happens(wrong_clocks_)) {
    constexpr std::int64_t hour_us = std::chrono::microseconds(std::chrono::hours(1)).count();
    clock->second = chance_.happens(500'000) ? hour_us : -hour_us;
  }
  seen.stamp.us += clock->second;
}

}  // namespace graftd::sim
