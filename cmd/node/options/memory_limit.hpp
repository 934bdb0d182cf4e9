#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

// Finds out how much memory and how many cores the operating system lets this process use.

namespace graftd::node {

// A limit on the memory of this process.
struct MemoryLimit {
  std::string source;              // For messages, such as "the cgroup's memory limit".
  std::uint64_t bytes = 0;         // The limit itself.
  std::uint64_t usable_bytes = 0;  // What remains for the store, the Raft log and the clients.
};

// Returns the limit that leaves the least usable memory, among the machine's memory, the cgroup's
// limit, RLIMIT_DATA and RLIMIT_AS. The last two also count the stacks of the fixed threads, and
// of `extra_threads` more.
MemoryLimit find_memory_limit(std::size_t extra_threads);

// Returns the number of cores that the affinity mask and the cgroup let this process use.
std::size_t usable_cores();

}  // namespace graftd::node
