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

namespace graftd::store::state {

// The keys of a state as sorted runs (a log-structured merge tree; O'Neil et al. 1996).
//
// A row that changes costs its page: read, written to the WAL, synced, copied into the file. Of a
// million keys each save changes another one in nearly every page. So a save appends what it says
// as one run, which costs its bytes, and a run is merged with those after it once they are as large
// together: in steps, while nothing else is to be written. That way a write is written again only
// as often as what has been saved since has doubled.
//
// A key is what the newest run says that knows it. A merge writes what its runs say together into
// one that counts as newer than they and as older than what is saved meanwhile; so each step of it
// changes nothing of the state, nor does erasing them afterwards, the oldest first. That a key was
// erased has to be said as long as an older run may know it.
//
// What is large has pages of its own, and would be written twice: it has a row in `large_value`,
// and the runs say that the key was erased, or only its counts if it has some. Such a row is there
// while it is true, and no longer.

// A part of a run: writes to keys, in the order of the keys, as bytes.
void append_to_block(std::string& block, const kv::KeyWrite& write);

// Reads one. What it returns points into `bytes`, which must outlive it.
class BlockReader {
 public:
  explicit BlockReader(std::string_view bytes) : input_(bytes) {}

  // Nothing: that was all. LogDamage for bytes that append_to_part() has not written.
  std::optional<kv::KeyWrite> next();

 private:
  std::string_view input_;
};

// The writes of several runs as one: in the order of the keys, of each key the last.
class MergingIterator {
 public:
  // `numbers`: the oldest run first. It reads a part of each at a time.
  MergingIterator(PreparedStatements& statements,
                  std::uint64_t generation,
                  const std::vector<std::uint64_t>& run_numbers);
  MergingIterator(const MergingIterator&) = delete;
  MergingIterator& operator=(const MergingIterator&) = delete;

  // Nothing: that was all. What it points to is there until the next call.
  std::optional<kv::KeyWrite> next();

  // Of the oldest run the parts before this one have been returned as a whole.
  std::uint64_t oldest_run_block() const { return cursors_.front().block_number; }

 private:
  // A place in one run.
  struct Cursor {
    std::uint64_t run = 0;
    std::uint64_t next_block = 0;
    std::uint64_t block_number = 0;  // of `bytes`
    std::string bytes;
    BlockReader reader{{}};
    kv::KeyWrite write;
  };

  // For a heap: the first key on top, and of one key the newest run.
  static bool comes_later(const Cursor* a, const Cursor* b);

  void advance(Cursor& cursor);
  bool read_block(Cursor& cursor);
  Cursor* pop_min();

  PreparedStatements& statements_;
  std::uint64_t generation_;
  std::deque<Cursor> cursors_;
  std::vector<Cursor*> heap_;
  std::vector<Cursor*> consumed_;  // their write has been returned, or is older than that
};

// What is there of one.
struct Run {
  std::uint64_t number = 0;  // later ones are larger
  std::uint64_t bytes = 0;
  std::uint64_t writes = 0;
  std::uint64_t next_block = 0;  // for who writes it
};

// Writes a run, or more of one that is there: a part at a time, in the transaction of the caller.
class RunWriter {
 public:
  RunWriter(PreparedStatements& statements, std::uint64_t generation, const Run& run)
      : statements_(statements), generation_(generation), run_(run) {}

  // In the order of the keys.
  void add(const kv::KeyWrite& write);

  // So that all that has been added is in parts.
  const Run& flush();

 private:
  PreparedStatements& statements_;
  std::uint64_t generation_;
  Run run_;
  std::string block_;
  std::uint64_t block_writes_ = 0;  // in it
};

// The runs that there are, oldest first, and the merge that makes them fewer.
class SortedRuns {
 public:
  // The runs that are there.
  SortedRuns(Database& database, PreparedStatements& statements, std::uint64_t generation);

  // In the transaction of the caller: the writes, in the order of their keys, in cells and a run of
  // their own. Once that is durable, the run is to be added.
  std::optional<Run> write(const std::vector<kv::KeyWrite>& writes);

  void add(const Run& run) { runs_.push_back(run); }

  // Another state has come; the runs of the one before are left over.
  void begin_generation(std::uint64_t generation);

  std::size_t size() const { return runs_.size(); }

  // More are merged before another is written: each takes a part's memory while they are.
  static constexpr std::size_t runs_max = 128;

  // A step of a merge: one transaction. False: there is nothing to do, because there are fewer than
  // `runs`, and they are small. SqliteError: nothing has been done, and it may be tried again.
  bool merge_step(std::size_t run_threshold);

 private:
  // So many of `runs_` become one, or have become it, that stands behind them.
  struct Merge {
    Merge(std::size_t first_, std::size_t count_) : first(first_), count(count_) {}

    std::size_t first;
    std::size_t count;
    std::optional<MergingIterator> input;        // nothing: to be read from the beginning
    std::optional<std::string> last_merged_key;  // up to this key they are in the result
    bool is_output_complete = false;             // all are, and the runs are being erased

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
  std::vector<Run> runs_;  // the oldest first
  std::optional<Merge> merge_;
};

// Adds keys to another state, which is being put together in a generation of its own: to cells and
// to the run there, which it returns.
Run write_key_values(PreparedStatements& statements,
                     std::uint64_t generation,
                     const Run& run,
                     const std::vector<kv::KeyValue>& kvs);

}  // namespace graftd::store::state
