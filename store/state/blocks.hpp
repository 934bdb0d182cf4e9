#pragma once

#include "core/kv/mvcc/key_version.hpp"
#include "store/state/tables.hpp"
#include "store/state/value_files.hpp"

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
// values, so that garbage collection (garbage_collector.hpp) can read them alone. Large values are
// in files (value_files.hpp).

namespace graftd::store::state {

// A block is complete once its row, or its values in files, reach these sizes, so its last version
// can make it larger.
constexpr std::size_t block_bytes = std::size_t{256} << 10;
constexpr std::size_t block_file_bytes = std::size_t{1} << 20;

// One row of the `block` table.
struct Block {
  std::uint64_t generation = 0;
  std::uint64_t number = 0;  // Later blocks have higher numbers. There may be gaps.
  Revision oldest{};         // The lowest revision of the block's versions.
  Digest values_checksum{};  // Combines the hashes of `values`, in order.
  std::string keys{};        // Each version as a BlockEntry.
  std::string values{};      // The values that are not in files, and then their hashes.
};

// A version, and where its value is if that is in a file.
struct StoredVersion : kv::KeyVersion {
  std::optional<ValueLocation> location{};
};

// Executes `statement`, which must be `insert_block` or `update_block`, for a block of `versions`.
// Appends each large value that has no location to `files`. Throws DamageError for damaged memory.
// If a value cannot be read, throws values::DamagedValueError, or with `keeps_damage` uses
// ValueFiles::refer().
void write_block(Statement& statement,
                 ValueFiles& files,
                 BlockId id,
                 const std::vector<StoredVersion>& versions,
                 bool keeps_damage = false);

// Copies the values of `move` to new locations and updates their blocks, in one transaction.
// Throws like write_block().
void move_values(PreparedStatements& statements,
                 ValueFiles& files,
                 std::uint64_t generation,
                 const ValueFiles::Move& move);

// Returns the block in the current row of `query`, which must be one of the statements that select
// blocks. Reads the values only if `query` selects them. Throws CorruptionError if the keys do not
// match their checksum.
Block read_block(Statement& query, std::uint64_t generation);

// A version in a block, without its value.
struct BlockEntry {
  kv::VersionHeader header;
  std::uint64_t value_bytes = 0;
  std::optional<ValueLocation> location{};
  Digest value_hash{};  // Only with a location.

  // Returns the version with `value` or, if it has a location, with a value for
  // ValueFiles::adopt().
  StoredVersion to_version(std::string_view value) const;
};

// Returns the entries of `block`, which point into it. Throws CorruptionError.
std::vector<BlockEntry> decode_entries(const Block& block);
// Returns the versions of `block`. Throws CorruptionError, also if the values do not match their
// checksum. With `keeps_damage`, a value that is known to be the damaged one cannot be loaded
// instead.
std::vector<StoredVersion> decode_versions(const Block& block, bool keeps_damage = false);
// Reads and decodes one block. Throws CorruptionError.
std::vector<StoredVersion> read_versions(PreparedStatements& statements, BlockId id);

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
  // `statements` and `files` must outlive the writer. See write_block() for `keeps_damage`.
  BlockWriter(PreparedStatements& statements, ValueFiles& files, BlockId first, bool keeps_damage)
      : statements_(statements),
        files_(files),
        generation_(first.generation),
        keeps_damage_(keeps_damage),
        usage_{.next_number = first.number} {}

  // Adds `version` to the current block, and writes the block once it is complete.
  void add(const kv::KeyVersion& version);
  // Writes the current block, unless it is empty. Call it after the last add().
  void flush();

  // Returns the usage of the versions that this writer has added.
  const BlockUsage& usage() const { return usage_; }

  // Returns the approximate size of the rows that this writer has written.
  std::uint64_t row_bytes() const { return written_row_bytes_; }

 private:
  PreparedStatements& statements_;
  ValueFiles& files_;
  std::uint64_t generation_;
  bool keeps_damage_;
  BlockUsage usage_;
  std::uint64_t written_row_bytes_ = 0;
  // The current block.
  std::vector<StoredVersion> versions_;
  std::uint64_t row_bytes_ = 0;
  std::uint64_t file_bytes_ = 0;
};

}  // namespace graftd::store::state
