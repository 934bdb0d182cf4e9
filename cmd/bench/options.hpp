#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>

namespace graftd {

class CliCommand;

enum class KeyChoice : std::uint8_t {
  uniform,
  zipf,        // some keys far more often than others: the n-th about 1/n times as often
  sequential,  // one after the other, again from the first behind the last
};

// Whom the requests are for.
enum class BenchApi : std::uint8_t {
  graftd,
  etcd,  // the JSON gateway of etcd 3.4 and later, to compare with
};

// What `graftd client bench` sends, besides the endpoints and the time a request may take.
struct BenchOptions {
  std::size_t connections = 16;
  // Requests a second in all, each due at its own time; 0: each connection sends its next request
  // when it has its answer.
  std::uint64_t rate = 0;
  Duration length = std::chrono::seconds(10);  // measured, after warming up
  Duration warm_up = std::chrono::seconds(1);
  std::uint64_t count = 0;  // ends after so many requests, without warming up; 0: after `length`
  std::uint64_t keys = 10'000;
  KeyChoice choice = KeyChoice::uniform;
  std::size_t value_bytes = 100;
  unsigned reads_percent = 0;
  bool sessions = false;  // each connection writes in a session of its own
  bool keep = false;      // the keys that were written stay
  BenchApi api = BenchApi::graftd;
  std::uint64_t seed = 1;
};

// Declares the flags of `client bench` on `command`.
void declare_bench_flags(CliCommand& command, BenchOptions& options);

// Declares only -duration, which `client check` also has.
void declare_duration_flag(CliCommand& command, BenchOptions& options);

}  // namespace graftd
