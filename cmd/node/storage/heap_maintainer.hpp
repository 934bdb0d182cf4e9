#pragma once

#include "core/replica/replica.hpp"
#include "store/heap.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <optional>

namespace graftd::node {

// Keeps the node's resident memory close to the size of its data.
//
// The allocator can return a page only if all objects on it are free, so a few surviving keys can
// hold on to the memory of many compacted ones. When such gaps add up, this class defragments the
// heap: it has the replica copy its keys and small values into the gaps, in short slices between
// other work. A busy store fills the gaps that its own buffers leave, so unless history was
// compacted, this waits until the store is idle.
//
// Does nothing in a program without jemalloc. Use it only on the loop's thread.
class HeapMaintainer {
 public:
  // `loop` and `replica` must outlive this object.
  HeapMaintainer(boost::asio::io_context& loop, replica::Replica& replica)
      : replica_(replica), timer_(loop) {}

  // Examines the heap, and starts a defragmentation if one is due. Call it about once per second,
  // with the store's current revisions.
  void on_tick(const Revisions& revisions);

 private:
  // One defragmentation of the whole store.
  struct Pass {
    std::uint64_t allocated_at_start = 0;
    Revision compacted;
    std::uint64_t next_part = 0;
  };

  void schedule_slice();
  void run_slice();
  void finish_pass();

  replica::Replica& replica_;
  boost::asio::steady_timer timer_;
  std::optional<Pass> pass_;
  std::uint64_t allocated_ = 0;  // At the previous tick.
  Revision revision_;            // At the previous tick.
  Revision compacted_;           // The compaction whose gaps the passes have closed.
  // The size of the gaps that the last pass left, because they are between other objects.
  std::uint64_t unmovable_gap_bytes_ = 0;
};

}  // namespace graftd::node
