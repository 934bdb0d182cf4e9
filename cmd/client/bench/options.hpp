#pragma once

#include "core/base/types.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace graftd::cli {
class Command;
}

namespace graftd::bench {

// How the benchmark chooses the key of each request.
enum class KeyDistribution : std::uint8_t {
  uniform,     // Every key is equally likely.
  zipf,        // The nth key is chosen about 1/n times as often as the first.
  sequential,  // Keys in order, wrapping around after the last.
};

// The HTTP API that the benchmark's requests use.
enum class Api : std::uint8_t {
  graftd,  // graftd's own API, /v1/kv.
  etcd,    // The JSON gateway of etcd 3.4 and later, for comparison.
};

// The workload of `graftd client bench`. The endpoints and the request timeout are in Env.
struct Options {
  std::size_t connections = 16;  // In total, across all targets.
  // Total requests per second, sent on a fixed schedule (open loop). If 0, each connection sends
  // its next request as soon as it has the previous response (closed loop).
  std::uint64_t rate = 0;
  Duration duration = std::chrono::seconds(10);  // Measured time, after the warm-up.
  Duration warm_up = std::chrono::seconds(1);    // Unmeasured time at the start.
  // If nonzero, stop after this many requests, and ignore `duration` and `warm_up`.
  std::uint64_t count = 0;
  std::uint64_t keys = 10'000;  // The number of distinct keys.
  KeyDistribution distribution = KeyDistribution::uniform;
  std::size_t value_bytes = 100;
  unsigned reads_percent = 0;  // From 0 to 100; the other requests are writes.
  bool sessions = false;       // Writes carry an Idempotency-Key, for deduplication.
  bool keep_keys = false;      // Do not delete the written keys afterward.
  Api api = Api::graftd;
  std::string key_prefix = "bench-";  // Followed by the key's number.
  std::uint64_t seed = 1;             // Random seed for keys and values.
};

// Declares the workload flags of `client bench` on `command`. Parsing stores their values in
// `options`, which must outlive the parse.
void declare_flags(cli::Command& command, Options& options);

}  // namespace graftd::bench
