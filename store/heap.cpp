#include "store/heap.hpp"

#include <cstddef>
#include <jemalloc/jemalloc.h>
#include <pthread.h>

// Null in programs that are not linked with jemalloc.
#pragma weak mallctl

// The options that jemalloc reads when the program starts; see jemalloc(3).
//  * narenas, oversize_threshold, lg_extent_max_active_fit: memory that one thread has freed is
//    available to all threads and for all sizes.
//  * dirty_decay_ms: free pages are returned within this time.
//  * thp: the kernel does not fill returned pages again in order to form transparent huge pages.
// NOLINTNEXTLINE(*-avoid-non-const-global-variables): jemalloc declares it.
[[gnu::used]] const char* malloc_conf =
    "narenas:1,oversize_threshold:0,lg_extent_max_active_fit:32,"
    "dirty_decay_ms:1000,muzzy_decay_ms:0,thp:never";

namespace graftd::store {

namespace {

bool has_jemalloc() { return &mallctl != nullptr; }

template <class T>
T read_control(const char* name) {
  T value{};
  // NOLINTNEXTLINE(bugprone-sizeof-expression): the value of some controls is a pointer.
  std::size_t size = sizeof(T);
  mallctl(name, static_cast<void*>(&value), &size, nullptr, 0);
  return value;
}

// Failures are ignored, because the allocator works with any of the settings missing.
template <class T>
void write_control(const char* name, T value) {
  if (has_jemalloc()) {
    // NOLINTNEXTLINE(bugprone-sizeof-expression): the value of some controls is a pointer.
    mallctl(name, nullptr, nullptr, static_cast<void*>(&value), sizeof(T));
  }
}

void limit_thread_stacks() {
  pthread_attr_t attributes;
  if (pthread_attr_init(&attributes) == 0) {
    pthread_attr_setstacksize(&attributes, thread_stack_bytes);
    pthread_setattr_default_np(&attributes);
    pthread_attr_destroy(&attributes);
  }
}

}  // namespace

void configure_heap() {
  if (!has_jemalloc()) {
    return;
  }
  limit_thread_stacks();
  write_control("arena.0.retain_grow_limit", region_bytes_max);
  write_control("background_thread", true);
}

std::optional<HeapStats> read_heap_stats() {
  if (!has_jemalloc()) {
    return std::nullopt;
  }
  write_control("epoch", std::uint64_t{1});  // Refreshes the statistics.
  return HeapStats{.allocated = read_control<std::size_t>("stats.allocated"),
                   .active = read_control<std::size_t>("stats.active"),
                   .resident = read_control<std::size_t>("stats.resident")};
}

DenseAllocationScope::DenseAllocationScope() { write_control("thread.tcache.enabled", false); }

DenseAllocationScope::~DenseAllocationScope() { write_control("thread.tcache.enabled", true); }

}  // namespace graftd::store
