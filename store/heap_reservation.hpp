#pragma once

#include <cstddef>
#include <cstdint>

// Tuning of glibc's malloc for a large in-memory state machine. Both classes do nothing with other
// C libraries and in sanitizer builds.

namespace graftd::store {

// Speeds up the loading of a large state machine by growing the malloc heap in advance and
// requesting transparent huge pages for it. A million keys need two million small allocations, and
// faulting in their 60,000 pages one by one takes longer than reading and verifying the file.
//
// The reservation lasts for the lifetime of the object. Unused space costs only address space and
// is released by the next large free(). Use this class on the main thread, because other threads
// allocate from arenas that it does not affect. As a side effect, malloc permanently stops
// adjusting its mmap threshold (see mallopt(3)).
class HeapReservation {
 public:
  // Grows the malloc heap in advance by about `bytes`, but at most 1 GiB, and requests transparent
  // huge pages for the new space. This speeds up the many small allocations that follow.
  explicit HeapReservation(std::size_t bytes);
  // Restores malloc's default heap growth step (M_TOP_PAD). Allocated memory stays valid.
  ~HeapReservation();
  HeapReservation(const HeapReservation&) = delete;
  HeapReservation& operator=(const HeapReservation&) = delete;
};

// Moves the malloc heap to transparent huge pages once it has become large. With small pages, page
// table lookups dominate the cost of finding one key among a million.
//
// After the heap has grown by `threshold_bytes`, it grows in steps of `step_bytes` and uses huge
// pages where the kernel provides them on request; the kernel converts the existing pages in the
// background. A small process is unaffected. Use this class on the main thread, and call update()
// about once per second. It changes process-wide malloc settings (see mallopt(3)).
class HugePageHeap {
 public:
  // The heap growth since construction at which huge pages are enabled.
  static constexpr std::size_t threshold_bytes = 64 << 20;
  // The amount by which the heap grows at a time once huge pages are enabled.
  static constexpr std::size_t step_bytes = 16 << 20;

  // Records the current end of the malloc heap, from which update() measures the heap's growth.
  // Does not request huge pages yet.
  HugePageHeap();

  // Requests transparent huge pages for the malloc heap once it has grown by `threshold_bytes`
  // since construction. Does nothing if the heap's size is unchanged since the last call. Call it
  // about once per second.
  void update();

 private:
  std::uintptr_t begin_ = 0;  // The address of the end of the heap at construction.
  std::uintptr_t end_ = 0;    // The address of the end of the heap at the last update().
};

}  // namespace graftd::store
