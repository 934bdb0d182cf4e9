#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

// Settings and statistics of the process's memory allocator.
//
// The graftd program is linked with jemalloc, which returns free pages to the operating system from
// a background thread. glibc's malloc can do that only in one call of malloc_trim(), during which
// no thread can allocate. Programs without jemalloc, such as the unit tests, sanitizer builds and
// builds on a system that lacks it, get no statistics, and the settings have no effect.
//
// Only the options and controls that jemalloc(3) documents are used, and no extent hooks: jemalloc
// 5.3 can deadlock with any custom hook when a new thread begins by freeing a large block.
//
// All functions are thread-safe.

namespace graftd::store {

// The largest step in which the heap's address space grows. jemalloc maps ever larger regions, and
// reaches this size when the heap has about 80 MiB.
constexpr std::size_t region_bytes_max = std::size_t{16} << 20;
// The stack size of threads. The usual default is 8 MiB, all of which counts toward the process's
// limits.
constexpr std::size_t thread_stack_bytes = std::size_t{2} << 20;

// The allocator's view of the heap, in bytes.
struct HeapStats {
  std::uint64_t allocated = 0;  // Live allocations, rounded up to their size classes.
  std::uint64_t active = 0;     // The pages of the slabs that hold live allocations.
  std::uint64_t resident = 0;   // Also counts metadata, and free pages that are not returned yet.
};

// Prepares the heap for a node: starts the thread that returns free pages, and limits the address
// space that is reserved in advance, which counts toward RLIMIT_DATA and RLIMIT_AS. Call it once,
// before starting other threads.
void configure_heap();

// Returns the current statistics, or nullopt without jemalloc.
std::optional<HeapStats> read_heap_stats();

// Turns off the calling thread's allocation cache while it exists. New allocations then fill the
// oldest slabs that have room, instead of reusing what the thread has just freed. Copying objects
// and freeing the originals therefore empties the other slabs.
class DenseAllocationScope {
 public:
  DenseAllocationScope();
  ~DenseAllocationScope();
  DenseAllocationScope(const DenseAllocationScope&) = delete;
  DenseAllocationScope& operator=(const DenseAllocationScope&) = delete;
};

}  // namespace graftd::store
