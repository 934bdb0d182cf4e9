#pragma once

#include "core/replica/options.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace graftd::node {

// A limit of the core that a flag of `graftd node` sets.
struct LimitFlag {
  const char* flag;  // without its dash
  std::uint64_t replica::Options::*member;
  std::uint64_t value_max;
  const char* help;
};

std::span<const LimitFlag> limit_flags();

// With the default.
std::string format_limit_help(const LimitFlag& limit);

// Of the limit's flag; sizes may end with KiB, MiB or GiB. Throws BadUsage.
std::uint64_t parse_limit(const LimitFlag& limit, const std::string& text);

// `text` as a number from `min` to `max`; `what` says in an error whose it is. Throws BadUsage.
std::uint64_t parse_count(const std::string& flag,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min = 1);

// Positive. Throws BadUsage.
Duration parse_timeout(const std::string& flag, const std::string& text);

// Threads for HTTP beside the loop; 0: none.
std::size_t http_threads_default();

}  // namespace graftd::node
