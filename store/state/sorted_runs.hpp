#pragma once

#include "core/kv/command.hpp"
#include "core/kv/snapshot.hpp"
#include "store/state/tables.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// Stores the keys of a snapshot as sorted runs in state.db: a log-structured merge tree (O'Neil et
// al., 1996).
//
// With one row per key, changing a key would cost a whole page: read, written to the WAL, fsynced
// and copied into the database file. With a million keys, each snapshot would touch nearly every
// page. Instead, each incremental snapshot appends its writes as one run, sorted by key and stored
// in blocks of about 32 KiB. A run is merged with all newer runs once they are together as large as
// it is, so a write is rewritten only each time the data saved after it doubles. Merges proceed in
// small steps while no snapshot is waiting.
//
// The newest run that contains a key determines its state. The output of a merge ranks as newer
// than its inputs and older than runs written during the merge. Therefore no merge step changes the
// logical contents, and neither does deleting the inputs afterwards, oldest first. A tombstone must
// be kept as long as an older run may contain the key.
//
// A value of 1,000 bytes or more fills pages of its own, so merging would only rewrite it. It is
// stored in the `large_value` table instead, and the run has a write without a value that carries
// only the key's metadata, if any. The row overrides the runs, and is replaced or deleted with the
// next write to the key.

namespace graftd::store::state {

// Encodes `write` and appends it to `block`. A block is the unit in which a sorted run is stored,
// so the caller must append writes in key order. BlockReader decodes the result.
void append_to_block(std::string& block, const kv::KeyWrite& write);

// Decodes the writes in a block of a sorted run, as encoded by append_to_block(). The block's bytes
// must outlive the reader and the returned writes, which point into them.
class BlockReader {
 public:
  // Creates a reader for the writes in `bytes`, one block encoded by append_to_block(). The bytes
  // are not copied and must outlive the reader and the writes that it returns.
  explicit BlockReader(std::string_view bytes) : input_(bytes) {}

  // Returns the next write, or nullopt at the end of the block. Throws CorruptionError if the bytes
  // are malformed.
  std::optional<kv::KeyWrite> next();

 private:
  std::string_view input_;
};

// Iterates over several sorted runs in state.db as if they were one: in key order, with only the
// newest write to each key, which may be a tombstone. Holds one block per run in memory.
class MergingIterator {
 public:
  // Creates an iterator over the sorted runs `run_numbers` (oldest first). `generation` selects the
  // snapshot that they belong to (SnapshotRow::generation). `statements` must outlive the iterator.
  MergingIterator(PreparedStatements& statements,
                  std::uint64_t generation,
                  const std::vector<std::uint64_t>& run_numbers);
  MergingIterator(const MergingIterator&) = delete;
  MergingIterator& operator=(const MergingIterator&) = delete;

  // Returns the newest write to the next key, or nullopt at the end. The write's key and value are
  // valid until the next call. Throws CorruptionError if a block is corrupt.
  std::optional<kv::KeyWrite> next();

  // Returns the position (from 0) of the block being read within the oldest of the sorted runs
  // being merged. The earlier blocks of that run have been consumed completely.
  std::uint64_t oldest_run_block() const { return cursors_.front().block_number; }

 private:
  // The read position in one run.
  struct Cursor {
    std::uint64_t run = 0;
    std::uint64_t next_block = 0;
    std::uint64_t block_number = 0;  // The number of the block in `bytes`.
    std::string bytes;
    BlockReader reader{{}};
    kv::KeyWrite write;
  };

  // The heap order: the smallest key is on top, and for equal keys the newest run.
  static bool comes_later(const Cursor* a, const Cursor* b);

  void advance(Cursor& cursor);
  bool read_block(Cursor& cursor);
  Cursor* pop_min();

  PreparedStatements& statements_;
  std::uint64_t generation_;
  std::deque<Cursor> cursors_;
  std::vector<Cursor*> heap_;
  std::vector<Cursor*> consumed_;  // Cursors that the next call of next() must advance.
};

// The number and size of one sorted run in state.db: a sequence of puts and tombstones in key
// order, as in an LSM tree.
struct Run {
  std::uint64_t number = 0;      // Newer runs have higher numbers.
  std::uint64_t bytes = 0;       // The total size of the run's blocks.
  std::uint64_t writes = 0;      // The number of puts and tombstones.
  std::uint64_t next_block = 0;  // The number of the next block to write. Only used while writing.
};

// Appends writes to a new or partly written sorted run, one block at a time, in the caller's
// transaction. Call flush() before committing.
class RunWriter {
 public:
  // Creates a writer that appends to the sorted run `run`; for a new run, set only `run.number`.
  // `generation` selects the snapshot that it belongs to (SnapshotRow::generation). `statements`
  // must outlive the writer.
  RunWriter(PreparedStatements& statements, std::uint64_t generation, const Run& run)
      : statements_(statements), generation_(generation), run_(run) {}

  // Appends `write` to the current block, and stores the block once it is full. Requires: keys are
  // added in ascending order.
  void add(const kv::KeyWrite& write);

  // Writes the partly filled block, if any, to state.db in the caller's transaction. Returns the
  // sorted run being written, with its updated size. Call it before committing.
  const Run& flush();

 private:
  PreparedStatements& statements_;
  std::uint64_t generation_;
  Run run_;
  std::string block_;
  std::uint64_t block_writes_ = 0;  // The number of writes in `block_`.
};

// Manages the sorted runs of the current snapshot in state.db: writes new runs and merges existing
// ones in small steps. Not thread-safe.
class SortedRuns {
 public:
  // Reads the list of sorted runs of the snapshot whose rows are tagged with `generation`
  // (SnapshotRow::generation). `database` and `statements` must outlive this object.
  SortedRuns(Database& database, PreparedStatements& statements, std::uint64_t generation);

  // Stores `writes`, which must be sorted by key, as a new run in the caller's transaction; large
  // values go to the `large_value` table. Returns the run, or nullopt if `writes` is empty. Pass
  // the run to add() after the transaction has committed.
  std::optional<Run> write(const std::vector<kv::KeyWrite>& writes);

  // Registers `run`, a result of write(), as the newest run. Call it after its transaction has
  // committed.
  void add(const Run& run) { runs_.push_back(run); }

  // Switches to the runs of a newly installed snapshot, whose rows are tagged with `generation`,
  // and abandons any merge in progress. The caller deletes the rows of the old snapshot.
  void begin_generation(std::uint64_t generation);

  // Returns the number of sorted runs in the snapshot, including the one that a merge in progress
  // is writing.
  std::size_t size() const { return runs_.size(); }

  // The number of runs at which the caller must merge before it writes another. A merge holds one
  // block of each run in memory.
  static constexpr std::size_t runs_max = 128;

  // Performs one step of merging sorted runs, in a transaction of its own. If no merge is in
  // progress, starts one when there are `run_threshold` or more runs. Also starts one when the
  // newer runs together reach both 32 MiB and the size of the oldest run. Returns false if there
  // was nothing to do. After a SqliteError the step has had no effect and may be retried.
  bool merge_step(std::size_t run_threshold);

 private:
  // A merge in progress. Its inputs are the `count` runs from `runs_[first]`, and its output is the
  // run after them.
  struct Merge {
    Merge(std::size_t first_, std::size_t count_) : first(first_), count(count_) {}

    std::size_t first;
    std::size_t count;
    // nullopt if the inputs must be read from their beginning.
    std::optional<MergingIterator> input;
    // The output contains all keys up to and including this one.
    std::optional<std::string> last_merged_key;
    // True once all keys are merged and the inputs are being deleted.
    bool is_output_complete = false;

    std::size_t output_index() const { return first + count; }
  };

  std::optional<std::size_t> pick_merge(std::size_t run_threshold) const;
  std::size_t pick_first_run() const;
  void begin_merge(std::size_t first);
  void merge_keys();
  std::optional<std::string> merge_into(RunWriter& output);
  std::optional<kv::KeyWrite> next_to_merge();
  void delete_oldest_input();
  void remove_run(std::size_t index);

  Database& database_;
  PreparedStatements& statements_;
  std::uint64_t generation_;
  std::vector<Run> runs_;  // Oldest first.
  std::optional<Merge> merge_;
};

// Stores `kvs`, a chunk of a snapshot that is being received, in the caller's transaction. Appends
// them to `run` in that snapshot's `generation`, with large values in the `large_value` table, and
// returns the updated run. Requires: keys ascend within and across calls.
Run write_key_values(PreparedStatements& statements,
                     std::uint64_t generation,
                     const Run& run,
                     const std::vector<kv::KeyValue>& kvs);

}  // namespace graftd::store::state
