#pragma once

#include "cmd/bench/options.hpp"
#include "cmd/bench/run.hpp"

#include <cstdint>
#include <vector>

namespace graftd {

// Deletes the keys of these numbers, which a run has written, and tells world.events of it. What is
// refused is asked again until all are gone or `longest` is over; returns how many are left.
std::size_t remove_bench_keys(std::vector<std::uint64_t> keys,
                              const BenchOptions& options,
                              const BenchWorld& world,
                              Duration longest);

}  // namespace graftd
