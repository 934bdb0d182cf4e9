#pragma once

#include "cmd/sim/check/event_faults.hpp"
#include "core/random.hpp"
#include "viz/check/checker.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>

namespace graftd::sim {

// vizor's checker behind a simulated run: it gets the lines that the run tells, of each server in
// their order, but of different ones at any distance, as collectors bring them; or with all that
// can happen to them on the way.
class StreamChecker {
 public:
  StreamChecker(std::uint64_t seed, EventFaults faults) : random_(seed), channel_(seed, faults) {}

  // `now_us` is simulated.
  void push(const std::string& source, const std::string& line, std::int64_t now_us);
  void finish();

  const viz::check::Checker& checker() const { return checker_; }

  // Whether events may have been lost.
  bool has_faults() const { return channel_.has_faults(); }

  // The first violation with its witnesses; empty when there is none.
  std::string violation() const;

 private:
  void deliver_some();
  void deliver_next(std::deque<std::string>& lines);

  viz::check::Checker checker_;
  Random random_;
  EventChannel channel_;
  std::int64_t now_us_ = 0;  // stays 0 where nothing is lost: then nobody has to give up anything
  std::int64_t last_tick_us_ = 0;
  std::map<std::string, std::deque<std::string>> queued_;
};

}  // namespace graftd::sim
