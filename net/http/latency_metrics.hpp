#pragma once

#include "core/types.hpp"
#include "net/histogram.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace graftd::http {

// How many answers a server gave, and how long each took from the first byte of the request to the
// last of the answer: by route, as HttpResponse has it, and by the first digit of the status. One
// thread adds, any may read.
class LatencyMetrics {
 public:
  static constexpr std::size_t status_classes = 6;  // 0: what is no status

  // Where a reading has them. 2: of the statuses 200 to 299.
  static constexpr std::size_t index_of(std::size_t route, std::size_t status_class) {
    return route * status_classes + status_class;
  }

  explicit LatencyMetrics(std::size_t routes) : histograms_(index_of(routes + 1, 0)) {}

  // A route that there is not counts as 0.
  void observe(std::size_t route, unsigned status, Duration elapsed);
  std::vector<net::Histogram::Snapshot> snapshot() const;

 private:
  std::vector<net::Histogram> histograms_;
};

// All that a turn of the loop finds in its sockets has waited since the turn began, also what it
// comes to last.
class LoopClock {
 public:
  explicit LoopClock(boost::asio::io_context& loop) : loop_(loop) {}

  std::chrono::steady_clock::time_point iteration_start();

 private:
  boost::asio::io_context& loop_;
  std::chrono::steady_clock::time_point iteration_start_;
  std::shared_ptr<bool> in_iteration_ = std::make_shared<bool>(false);
};

}  // namespace graftd::http
