#pragma once

#include "core/kv/key_version.hpp"
#include "store/state/tables.hpp"

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

// The encoding of key versions in the `block` table of state.db.
//
// Every put and delete is appended once, as a kv::KeyVersion, and startup replays the versions in
// order. They are batched into blocks because a row for each would waste up to half of each page
// and cost more CPU time than the rest of a small put. The keys of a block are stored before its
// values, so that garbage collection (garbage_collector.hpp) can read them alone.

namespace graftd::store::state {

// A block is complete once it reaches this size, so its last version can make it larger.
constexpr std::size_t block_bytes = std::size_t{256} << 10;

// One row of the `block` table.
struct Block {
  std::uint64_t generation = 0;
  std::uint64_t number = 0;  // Later blocks have higher numbers. There may be gaps.
  Revision oldest{};         // The lowest revision of the block's versions.
  Digest values_checksum{};  // Combines the hashes of the values, in order.
  std::string keys{};        // The header and the length of the value of each version.
  std::string values{};      // The concatenated values.
};

// Appends `version` to `block`. The value is not hashed again.
void append_version(Block& block, const kv::KeyVersion& version);
// Executes `statement`, which must be `insert_block` or `update_block`, for `block`.
void write_block(Statement& statement, const Block& block);
// Returns the block in the current row of `query`, which must be one of the statements that select
// blocks. Reads the values only if `query` selects them. Throws CorruptionError if the keys do not
// match their checksum.
Block read_block(Statement& query, std::uint64_t generation);

// A version in a block, without its value.
struct BlockEntry {
  kv::VersionHeader header;
  std::uint64_t value_bytes = 0;
};

// Returns the entries of `block`, which point into it. Throws CorruptionError.
std::vector<BlockEntry> decode_entries(const Block& block);
// Returns the versions of `block`. Throws CorruptionError, also if the values do not match their
// checksum.
std::vector<kv::KeyVersion> decode_versions(const Block& block);

// The size of a sequence of blocks, and how much of it each compaction turns into garbage.
struct BlockUsage {
  // About `bytes` become garbage when the history is compacted at `revision` or later.
  struct FutureGarbage {
    Revision revision;
    std::uint64_t bytes = 0;
  };

  // Accounts for a version that is appended to the blocks.
  void add(const kv::KeyVersion& version);
  // Accounts for the blocks of `later`, which follow these.
  void add(const BlockUsage& later);

  std::uint64_t next_number = 0;               // The number of the next block to write.
  std::uint64_t bytes = 0;                     // The sum of kv::stored_bytes() over all versions.
  std::deque<FutureGarbage> future_garbage{};  // Oldest first.
};

// Appends versions to the blocks of one generation, in the caller's transaction.
class BlockWriter {
 public:
  // The first block gets the number `first_number`. `statements` must outlive the writer.
  BlockWriter(PreparedStatements& statements, std::uint64_t generation, std::uint64_t first_number)
      : statements_(statements),
        block_{.generation = generation},
        usage_{.next_number = first_number} {}

  // Adds `version` to the current block, and writes the block once it is complete.
  void add(const kv::KeyVersion& version);
  // Writes the current block, unless it is empty. Call it after the last add().
  void flush();

  // Returns the usage of the versions that this writer has added.
  const BlockUsage& usage() const { return usage_; }

 private:
  PreparedStatements& statements_;
  Block block_;
  BlockUsage usage_;
};

}  // namespace graftd::store::state
