#pragma once

#include "core/replica/options.hpp"

#include <cstdint>
#include <span>
#include <string>

// The flags of `graftd node` that set numeric limits, and parsers for counts, sizes and timeouts.

namespace graftd::node {

// Describes a flag of `graftd node` that sets one numeric limit in replica::Options.
struct LimitFlag {
  const char* flag;                         // The name, without the leading dash.
  std::uint64_t replica::Options::*member;  // The field that the flag sets.
  std::uint64_t value_max;                  // The largest accepted value; the smallest is 1.
  const char* help;                         // The help text, without the default.
};

// Returns the static table of all flags of `graftd node` that set a numeric limit.
std::span<const LimitFlag> limit_flags();

// Returns the flag's help text followed by its default: "maximum value size (default 1048576, 1
// MiB)".
std::string format_limit_help(const LimitFlag& limit);

// Parses `text` as the value of the flag `limit`. A size is in bytes or ends in KiB, MiB or GiB.
// Throws cli::UsageError if the value is malformed or not between 1 and `limit.value_max`.
std::uint64_t parse_limit(const LimitFlag& limit, const std::string& text);

// Parses `text` as a size from `min` to `max` bytes, inclusive, written in bytes or with KiB, MiB
// or GiB. Otherwise throws a cli::UsageError that names `flag`. Requires: `min` is at least 1.
std::uint64_t parse_size(const std::string& flag,
                         const std::string& text,
                         std::uint64_t max,
                         std::uint64_t min = 1);

// Parses `text` as a decimal number from `min` to `max`, inclusive. Otherwise throws a
// cli::UsageError that names `flag`.
std::uint64_t parse_count(const std::string& flag,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min = 1);

// Parses `text` as a duration from 1ms to 1h, such as "500ms". Otherwise throws a cli::UsageError
// that names `flag`.
Duration parse_timeout(const std::string& flag, const std::string& text);

// Returns the default of -http-threads: a quarter of the hardware threads, rounded down, and at
// most 4. A result of 0 means that the event loop serves clients itself.
std::size_t http_threads_default();

}  // namespace graftd::node
