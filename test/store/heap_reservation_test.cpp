#include "store/heap_reservation.hpp"

#include "test/support.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <unistd.h>
#include <vector>

// Tests the tuning of the glibc heap: reserving space and using transparent huge pages.

namespace graftd::store {

#if defined(__GLIBC__) && !defined(GRAFTD_SANITIZED)

namespace {

std::uintptr_t end_of_heap() { return reinterpret_cast<std::uintptr_t>(sbrk(0)); }

// Allocates until the heap grows, which uses up the free memory that earlier tests left behind.
std::vector<std::string> fill_heap() {
  std::vector<std::string> blocks;
  for (const std::uintptr_t before = end_of_heap(); end_of_heap() == before;) {
    blocks.emplace_back(32 << 10, 'x');
  }
  return blocks;
}

bool has_huge_pages() {
  return std::ifstream("/sys/kernel/mm/transparent_hugepage/enabled").good();
}

// Returns true if the mapping that contains `address` is advised to use huge pages (the "hg" flag
// in /proc/self/smaps; see proc(5)).
bool is_advised_huge(std::uintptr_t address) {
  std::ifstream maps("/proc/self/smaps");
  bool inside = false;
  for (std::string line; std::getline(maps, line);) {
    std::uintptr_t from = 0;
    std::uintptr_t to = 0;
    char dash = 0;
    if (std::istringstream fields(line); fields >> std::hex >> from >> dash >> to && dash == '-') {
      inside = from <= address && address < to;
    } else if (inside && line.starts_with("VmFlags:")) {
      return line.find(" hg") != std::string::npos;
    }
  }
  return false;
}

}  // namespace

TEST_CASE("a reserved heap serves many small allocations without growing") {
  constexpr std::size_t bytes = 64 << 20;
  const std::vector<std::string> filler = fill_heap();
  const std::uintptr_t before = end_of_heap();
  const HeapReservation heap(bytes);
  const std::uintptr_t grown = end_of_heap();
  // The heap grows by slightly less than `bytes`, because it had some free space at its end.
  CHECK(grown - before > bytes / 10 * 9);
  std::vector<std::string> allocations;
  for (std::size_t used = 0; used < bytes / 2; used += 200) {
    allocations.emplace_back(184, 'x');
  }
  CHECK(end_of_heap() == grown);
}

TEST_CASE("the unused part of a heap reservation is released afterward") {
  const std::vector<std::string> filler = fill_heap();
  { const HeapReservation heap(std::size_t{64} << 20); }
  const std::uintptr_t grown = end_of_heap();
  std::vector<std::string> blocks;
  for (int i = 0; i < 8; ++i) {
    blocks.emplace_back(100 << 10, 'x');
  }
  blocks.clear();
  CHECK(end_of_heap() < grown);
}

TEST_CASE("HugePageHeap switches to huge pages only when the heap exceeds the threshold") {
  std::vector<std::string> filler = fill_heap();
  HugePageHeap heap;
  const auto fill = [&](std::size_t bytes) {
    for (std::size_t used = 0; used < bytes; used += 1'000) {
      filler.emplace_back(984, 'x');
    }
  };
  heap.update();
  fill(HugePageHeap::threshold_bytes / 2);
  heap.update();
  const std::uintptr_t small = end_of_heap();
  CHECK_FALSE(is_advised_huge(small - (256 << 10)));
  fill(HugePageHeap::threshold_bytes);
  heap.update();
  const std::uintptr_t large = end_of_heap();
  fill(HugePageHeap::step_bytes / 2);
  CHECK(end_of_heap() >= large + HugePageHeap::step_bytes);
  heap.update();
  if (!has_huge_pages()) {
    test::skip("this kernel has no huge pages");
    return;
  }
  CHECK(is_advised_huge(small - (256 << 10)));
  CHECK(is_advised_huge(end_of_heap() - (256 << 10)));
}

#endif

}  // namespace graftd::store
