#include "store/heap.hpp"

#include <cstddef>
#include <pthread.h>
#include <sys/resource.h>

// See jemalloc(3). The address is null in programs that are not linked with jemalloc.
extern "C" [[gnu::weak]] int mallctl(const char* name,
                                     void* old_value,
                                     std::size_t* old_size,
                                     void* new_value,
                                     std::size_t new_size);

// The options that jemalloc reads when the program starts; see jemalloc(3).
//  * narenas, oversize_threshold, lg_extent_max_active_fit: memory that one thread has freed is
//    available to all threads and for all sizes.
//  * dirty_decay_ms: free pages are returned within this time. Until then, those of small objects
//    do not serve large ones, so a client that switches between the two can hold memory twice.
//  * thp: the kernel does not fill returned pages again in order to form transparent huge pages.
#define GRAFTD_HEAP_OPTIONS                                     \
  "narenas:1,oversize_threshold:0,lg_extent_max_active_fit:32," \
  "dirty_decay_ms:100,muzzy_decay_ms:0,thp:never"
// NOLINTNEXTLINE(*-avoid-non-const-global-variables): jemalloc(3) gives it this type.
[[gnu::used]] const char* malloc_conf = GRAFTD_HEAP_OPTIONS;

namespace graftd::store {

namespace {

// Resource limits count address space, which jemalloc keeps when it returns pages. Small objects
// split that space until large buffers need more, and it grew to three times the resident heap.
// Unmapping it instead costs a mapping for each gap, and a larger heap could exceed the kernel's
// limit of 65,530.
__attribute__((no_sanitize("address", "thread", "undefined"))) void unmap_free_pages_if_limited() {
  constexpr rlim_t limit_max = rlim_t{1} << 30;
  rlimit data{};
  rlimit address_space{};
  if (&mallctl != nullptr && getrlimit(RLIMIT_DATA, &data) == 0 &&
      getrlimit(RLIMIT_AS, &address_space) == 0 &&
      (data.rlim_cur <= limit_max || address_space.rlim_cur <= limit_max)) {
    malloc_conf = GRAFTD_HEAP_OPTIONS ",retain:false";
  }
}

// jemalloc reads its options at the first allocation, which libstdc++ makes before any constructor
// of this program runs.
[[gnu::used, gnu::section(".preinit_array")]] void (*const before_first_allocation)() =
    unmap_free_pages_if_limited;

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
  write_control("background_thread", /*value=*/true);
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

DenseAllocationScope::DenseAllocationScope() {
  write_control("thread.tcache.enabled", /*value=*/false);
}

DenseAllocationScope::~DenseAllocationScope() {
  write_control("thread.tcache.enabled", /*value=*/true);
}

}  // namespace graftd::store
