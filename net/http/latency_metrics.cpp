#include "net/http/latency_metrics.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <utility>

namespace graftd {

void HttpTimes::add(std::size_t route, unsigned status, Duration took) {
  const std::size_t status_class = status / 100 < classes ? status / 100 : 0;
  const std::size_t place = place_of(route, status_class);
  times_[place < times_.size() ? place : status_class].add(took);
}

std::vector<Histogram::Reading> HttpTimes::read() const {
  std::vector<Histogram::Reading> readings;
  readings.reserve(times_.size());
  for (const Histogram& one : times_) {
    readings.push_back(one.read());
  }
  return readings;
}

// What was ready together stands in the loop's queue already, and this behind it.
std::chrono::steady_clock::time_point TurnClock::began() {
  if (!std::exchange(*turning_, true)) {
    began_ = std::chrono::steady_clock::now();
    boost::asio::post(loop_, [turning = turning_] { *turning = false; });
  }
  return began_;
}

}  // namespace graftd
