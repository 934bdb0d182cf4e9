#pragma once

#include "net/clients/client_error.hpp"
#include "net/grpc/call.hpp"
#include "net/histogram.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

// Counts the calls of each method for the metrics. Each thread has its own counters, so a call
// takes no lock, and a scrape adds them up.

namespace graftd::grpc {

// The names that gRPC for Go gives to the status codes, indexed by wire value.
inline constexpr std::array<std::string_view, 17> status_code_names = {"OK",
                                                                       "Canceled",
                                                                       "Unknown",
                                                                       "InvalidArgument",
                                                                       "DeadlineExceeded",
                                                                       "NotFound",
                                                                       "AlreadyExists",
                                                                       "PermissionDenied",
                                                                       "ResourceExhausted",
                                                                       "FailedPrecondition",
                                                                       "Aborted",
                                                                       "OutOfRange",
                                                                       "Unimplemented",
                                                                       "Internal",
                                                                       "Unavailable",
                                                                       "DataLoss",
                                                                       "Unauthenticated"};

// Prometheus' default buckets, which etcd uses for the duration of calls.
inline constexpr std::array<std::int64_t, 11> call_bounds_us = {5'000,
                                                                10'000,
                                                                25'000,
                                                                50'000,
                                                                100'000,
                                                                250'000,
                                                                500'000,
                                                                1'000'000,
                                                                2'500'000,
                                                                5'000'000,
                                                                10'000'000};

// The buckets of etcd_server_request_duration_seconds: 1 ms to 8.192 s.
inline constexpr auto outcome_bounds_us = net::doubling_bounds_us<14>(1000);

// The versions of etcd's client library that are counted separately. Any other counts as the first.
inline constexpr std::array<std::string_view, 6> client_api_versions = {
    "unknown", "3.3", "3.4", "3.5", "3.6", "3.7"};

// The calls of one method on one thread. Only that thread writes; any thread may read.
struct MethodCounters {
  std::array<net::Counter, client_api_versions.size()> started;  // By client version.
  std::array<net::Counter, status_code_names.size()> handled;    // By status code.
  net::Histogram durations{call_bounds_us};
  net::Histogram successes{outcome_bounds_us};
  net::Histogram failures{outcome_bounds_us};
  net::Counter received_messages;
  net::Counter sent_messages;
  net::Counter received_bytes;  // Both byte counters measure uncompressed messages.
  net::Counter sent_bytes;
};

// The sum of the MethodCounters of several threads.
struct MethodStats {
  std::uint64_t started = 0;
  std::array<std::uint64_t, client_api_versions.size()> started_by_version{};
  std::array<std::uint64_t, status_code_names.size()> handled{};
  net::Histogram::Snapshot durations{.bounds_us = call_bounds_us};
  net::Histogram::Snapshot successes{.bounds_us = outcome_bounds_us};
  net::Histogram::Snapshot failures{.bounds_us = outcome_bounds_us};
  std::uint64_t received_messages = 0;
  std::uint64_t sent_messages = 0;
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;

  // Adds the current values of `counters`, which may belong to another thread.
  void add(const MethodCounters& counters);
};

// Counts one call. Use it only on the thread of its counters.
class CallRecorder {
 public:
  // Counts the call as started. `counters` must not be null.
  explicit CallRecorder(std::shared_ptr<MethodCounters> counters,
                        std::string_view client_api_version = {});

  // Counts the call as canceled unless it has finished.
  ~CallRecorder() { finish(StatusCode::canceled); }

  CallRecorder(const CallRecorder&) = delete;
  CallRecorder& operator=(const CallRecorder&) = delete;

  // Counts the call as handled with `code`. Further calls have no effect.
  void finish(StatusCode code);

  MethodCounters& counters() const { return *counters_; }

 private:
  const std::shared_ptr<MethodCounters> counters_;
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  bool is_finished_ = false;
};

// Returns `status`, which is not OK, in the form in which errors are counted.
net::ClientError to_client_error(const Status& status);

}  // namespace graftd::grpc
