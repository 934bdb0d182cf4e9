#pragma once

#include "core/cluster/entry.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace graftd::bench {

// Returns the key "bench-N", where N is `n` modulo 10,000.
std::string sample_key(std::size_t n);

// Returns `count` entries of term 2 that follow `prev`, with valid log hashes. Each is a put of one
// sample_key() with a value of `value_bytes` bytes.
std::vector<Entry> sample_entries(Position prev, std::size_t count, std::size_t value_bytes);

}  // namespace graftd::bench
