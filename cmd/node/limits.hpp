#pragma once

#include "core/replica/options.hpp"

#include <cstdint>
#include <span>
#include <string>

namespace graftd {

// A limit of the core that a flag of `graftd node` sets.
struct NodeLimit {
  const char* flag;  // without its dash
  std::uint64_t ReplicaOptions::*member;
  std::uint64_t value_max;
  const char* help;
};

std::span<const NodeLimit> node_limits();

// With the default.
std::string help_of(const NodeLimit& limit);

// Of the limit's flag; sizes may end with KiB, MiB or GiB. Throws BadUsage.
std::uint64_t parse_limit(const NodeLimit& limit, const std::string& text);

// `text` as a number from `min` to `max`; `what` says in an error whose it is. Throws BadUsage.
std::uint64_t parse_count(const std::string& what,
                          const std::string& text,
                          std::uint64_t max,
                          std::uint64_t min = 1);

// Positive. Throws BadUsage.
Duration parse_timeout(const std::string& what, const std::string& text);

// Threads for HTTP beside the loop; 0: none.
std::size_t http_threads_default();

}  // namespace graftd
