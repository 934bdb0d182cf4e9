#pragma once

#include "store/state/blocks.hpp"
#include "store/state/tables.hpp"

#include <cstdint>
#include <memory>
#include <optional>

namespace graftd::store::state {

// Removes the versions that compaction has made unreachable from the blocks of one generation.
//
// Of the versions of a key from before the compacted revision, only the last is needed, and only as
// a placeholder (core/kv/mvcc/freed_value.hpp) if the compacted revision replaced it. A tombstone
// is needed only while an earlier put remains on disk. A collection starts when a quarter of the
// stored bytes has become garbage, and makes two passes over the keys of the blocks. The first
// counts the compacted versions of each key. The second deletes each block that holds only garbage,
// and rewrites each block that holds mostly garbage. It proceeds oldest first, so no step changes
// the state that a restart would load.
//
// That leaves gaps in the value files. Between collections, the surviving values of files that hold
// mostly garbage are appended to the current one, and their blocks are updated in place.
//
// A collection needs about 30 bytes of memory for each key. Not thread-safe.
class GarbageCollector {
 public:
  // `usage` describes the stored blocks of `generation`. The references must outlive this object.
  GarbageCollector(PreparedStatements& statements,
                   ValueFiles& files,
                   std::uint64_t generation,
                   BlockUsage usage);
  ~GarbageCollector();
  GarbageCollector(const GarbageCollector&) = delete;
  GarbageCollector& operator=(const GarbageCollector&) = delete;

  // Accounts for newly committed blocks.
  void add(const BlockUsage& written) { usage_.add(written); }

  // Returns the number of the next block to write.
  std::uint64_t next_block_number() const { return usage_.next_number; }

  // Performs one bounded step of a collection, in a transaction of its own. `compacted` is the
  // compacted revision on disk. Starts no collection for less than `garbage_bytes_min`; if that is
  // 0, removes all garbage, whatever it costs. Returns false if there was nothing to do. After an
  // exception, the next call starts the collection over. Throws CorruptionError if a block is
  // corrupt, and values::DamagedValueError.
  bool step(Revision compacted, std::uint64_t garbage_bytes_min);

 private:
  struct Collection;

  bool is_due(Revision compacted, std::uint64_t garbage_bytes_min);
  bool is_mostly_garbage() const;
  // Returns false if no file is worth emptying.
  bool move_values_step(std::uint64_t garbage_bytes_min);
  // Returns the next block that has versions up to the compacted revision, without its values.
  std::optional<Block> next_block(Collection& collection);
  // These two return true when their pass is complete.
  bool count_step(Collection& collection);
  bool sweep_step(Collection& collection);
  // Returns the number of bytes rewritten.
  std::uint64_t sweep(Collection& collection, const Block& block);

  PreparedStatements& statements_;
  ValueFiles& files_;
  std::uint64_t generation_;
  BlockUsage usage_;
  std::uint64_t new_garbage_bytes_ = 0;   // Estimated, since the last collection began.
  std::uint64_t kept_garbage_bytes_ = 0;  // In blocks that the last collection did not rewrite.
  std::uint64_t collected_values_ = 0;  // The number of values in files after the last collection.
  std::unique_ptr<Collection> collection_;
};

}  // namespace graftd::store::state
