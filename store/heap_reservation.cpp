#include "store/heap_reservation.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace graftd::store {

#if defined(__GLIBC__) && !defined(GRAFTD_SANITIZED)

namespace {

constexpr std::uintptr_t huge_page_bytes = 2 << 20;
constexpr int default_pad_bytes = 128 << 10;  // The default of M_TOP_PAD; see mallopt(3).
constexpr std::size_t pad_bytes_max = std::size_t{1} << 30;
// Larger than message buffers, so that they come from the heap and not from mmap.
constexpr int mmap_threshold_bytes = 4 << 20;
// Below malloc's default mmap threshold, so that a block comes from the heap.
constexpr std::size_t block_bytes = 64 << 10;
constexpr std::size_t blocks_max = 64;

std::uintptr_t heap_end() { return reinterpret_cast<std::uintptr_t>(sbrk(0)); }

std::uintptr_t align_to_huge_page(std::uintptr_t address) {
  return (address + huge_page_bytes - 1) & ~(huge_page_bytes - 1);
}

// If the system has no huge pages, madvise fails harmlessly.
void advise_huge_pages(std::uintptr_t from, std::uintptr_t to) {
  if (const std::uintptr_t first = align_to_huge_page(from); first < to) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr): only the kernel uses the address.
    madvise(reinterpret_cast<void*>(first), to - first, MADV_HUGEPAGE);
  }
}

// Allocates blocks until malloc has to extend the heap, which it does by the request plus
// M_TOP_PAD.
void force_heap_growth() {
  const std::uintptr_t old_end = heap_end();
  std::vector<void*> blocks;
  while (heap_end() == old_end && blocks.size() < blocks_max) {
    blocks.push_back(std::malloc(block_bytes));
  }
  for (void* block : blocks) {
    std::free(block);
  }
}

}  // namespace

// NOLINTBEGIN(concurrency-mt-unsafe): mallopt only sets tuning parameters, under a lock.
HeapReservation::HeapReservation(std::size_t bytes) {
  const std::uintptr_t old_end = heap_end();
  mallopt(M_TOP_PAD, static_cast<int>(std::min(bytes, pad_bytes_max)));
  force_heap_growth();
  advise_huge_pages(old_end, heap_end());
}

HeapReservation::~HeapReservation() { mallopt(M_TOP_PAD, default_pad_bytes); }

HugePageHeap::HugePageHeap() : begin_(heap_end()), end_(begin_) {}

void HugePageHeap::update() {
  const std::uintptr_t end = heap_end();
  if (std::exchange(end_, end) == end || end < begin_ + threshold_bytes) {
    return;
  }
  mallopt(M_TOP_PAD, step_bytes);
  mallopt(M_MMAP_THRESHOLD, mmap_threshold_bytes);
  advise_huge_pages(begin_, end);
}

// NOLINTEND(concurrency-mt-unsafe)

#else

HeapReservation::HeapReservation(std::size_t) {}

HeapReservation::~HeapReservation() = default;

HugePageHeap::HugePageHeap() = default;

void HugePageHeap::update() {}

#endif

}  // namespace graftd::store
