#pragma once

#include "net/metrics/text.hpp"

#include <chrono>

namespace graftd::metrics {

// What every monitored program tells of its own process, under the names that all of them use.
class ProcessMetrics {
 public:
  // When this process started does not change with the clock, so it is looked up once.
  ProcessMetrics();

  void add_to(TextWriter& out) const;

 private:
  double start_s_;
};

}  // namespace graftd::metrics
