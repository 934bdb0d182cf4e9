#include "net/http/latency_metrics.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <utility>

namespace graftd::http {

void LatencyMetrics::observe(std::size_t route, unsigned status, Duration elapsed) {
  const std::size_t status_class = status / 100 < status_classes ? status / 100 : 0;
  const std::size_t position = index_of(route, status_class);
  histograms_[position < histograms_.size() ? position : status_class].observe(elapsed);
}

std::vector<net::Histogram::Snapshot> LatencyMetrics::snapshot() const {
  std::vector<net::Histogram::Snapshot> snapshots;
  snapshots.reserve(histograms_.size());
  for (const net::Histogram& histogram : histograms_) {
    snapshots.push_back(histogram.snapshot());
  }
  return snapshots;
}

// The handlers of this iteration are already in the loop's queue, so the posted reset runs after
// all of them.
std::chrono::steady_clock::time_point LoopClock::iteration_start() {
  if (!*in_iteration_) {
    *in_iteration_ = true;
    iteration_start_ = std::chrono::steady_clock::now();
    boost::asio::post(loop_, [in_iteration = in_iteration_] { *in_iteration = false; });
  }
  return iteration_start_;
}

}  // namespace graftd::http
