#pragma once

#include "net/metrics/text.hpp"

#include <chrono>
#include <cstdint>

namespace graftd::metrics {

// Return the number of open file descriptors of this process, and its current limit.
std::uint64_t count_open_fds();
std::uint64_t open_fds_max();

// Exports the standard Prometheus process_* metrics of this process: CPU time, start time, memory
// and file descriptors. Linux only, since it reads /proc.
class ProcessMetrics {
 public:
  // Determines the process's start time once, so that later changes of the wall clock do not affect
  // it.
  ProcessMetrics();

  // Reads the current values and appends all process_* metrics to `out`.
  void add_to(TextWriter& out) const;

 private:
  double start_s_;  // Process start, in seconds since the Unix epoch.
};

}  // namespace graftd::metrics
