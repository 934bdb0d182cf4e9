#pragma once

#include "cmd/bench/options.hpp"
#include "cmd/bench/run.hpp"

#include <cstdint>
#include <vector>

namespace graftd::bench {

// Deletes the keys of these numbers, which a run has written, and tells world.events of it. What is
// refused is asked again until all are gone or `longest` is over; returns how many are left.
std::size_t delete_keys(std::vector<std::uint64_t> keys,
                        const Options& options,
                        const Env& env,
                        Duration timeout);

}  // namespace graftd::bench
