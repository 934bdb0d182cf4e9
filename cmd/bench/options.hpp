#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>

namespace graftd::cli {
class Command;
}

namespace graftd::bench {

enum class KeyDistribution : std::uint8_t {
  uniform,
  zipf,        // some keys far more often than others: the n-th about 1/n times as often
  sequential,  // one after the other, again from the first behind the last
};

// Whom the requests are for.
enum class Api : std::uint8_t {
  graftd,
  etcd,  // the JSON gateway of etcd 3.4 and later, to compare with
};

// What `graftd client bench` sends, besides the endpoints and the time a request may take.
struct Options {
  std::size_t connections = 16;
  // Requests a second in all, each due at its own time; 0: each connection sends its next request
  // when it has its answer.
  std::uint64_t rate = 0;
  Duration duration = std::chrono::seconds(10);  // measured, after warming up
  Duration warm_up = std::chrono::seconds(1);
  std::uint64_t count = 0;  // ends after so many requests, without warming up; 0: after `length`
  std::uint64_t keys = 10'000;
  KeyDistribution distribution = KeyDistribution::uniform;
  std::size_t value_bytes = 100;
  unsigned reads_percent = 0;
  bool sessions = false;   // each connection writes in a session of its own
  bool keep_keys = false;  // the keys that were written stay
  Api api = Api::graftd;
  std::uint64_t seed = 1;
};

// Declares the flags of `client bench` on `command`.
void declare_flags(cli::Command& command, Options& options);

// Declares only -duration, which `client check` also has.
void declare_duration_flag(cli::Command& command, Options& options);

}  // namespace graftd::bench
