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

namespace graftd {

// How many answers a server gave, and how long each took from the first byte of the request to the
// last of the answer: by route, as HttpResponse has it, and by the first digit of the status. One
// thread adds, any may read.
class HttpTimes {
 public:
  static constexpr std::size_t classes = 6;  // 0: what is no status

  // Where a reading has them. 2: of the statuses 200 to 299.
  static constexpr std::size_t place_of(std::size_t route, std::size_t status_class) {
    return route * classes + status_class;
  }

  explicit HttpTimes(std::size_t routes) : times_(place_of(routes + 1, 0)) {}

  // A route that there is not counts as 0.
  void add(std::size_t route, unsigned status, Duration took);
  std::vector<Histogram::Reading> read() const;

 private:
  std::vector<Histogram> times_;
};

// All that a turn of the loop finds in its sockets has waited since the turn began, also what it
// comes to last.
class TurnClock {
 public:
  explicit TurnClock(boost::asio::io_context& loop) : loop_(loop) {}

  std::chrono::steady_clock::time_point began();

 private:
  boost::asio::io_context& loop_;
  std::chrono::steady_clock::time_point began_;
  std::shared_ptr<bool> turning_ = std::make_shared<bool>(false);
};

}  // namespace graftd
