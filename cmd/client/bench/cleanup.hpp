#pragma once

#include "cmd/client/bench/options.hpp"
#include "cmd/client/bench/run.hpp"

#include <cstdint>
#include <vector>

namespace graftd::bench {

// Deletes the benchmark keys with the given numbers (see Result::written_keys), using up to 64
// threads, and reports each delete to env.reporter if there is one. A failed delete is retried on
// the next server in env.targets. Blocks until all keys are deleted or `timeout` has passed, and
// returns the number of keys that remain.
std::size_t delete_keys(std::vector<std::uint64_t> keys,
                        const Options& options,
                        const Env& env,
                        Duration timeout);

}  // namespace graftd::bench
