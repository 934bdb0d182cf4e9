#include "store/state/sorted_runs.hpp"

#include "core/bytes.hpp"
#include "store/log/recovery.hpp"

#include <algorithm>

namespace graftd::store::state {

namespace {

// Values of at least this size are stored in the `large_value` table.
constexpr std::size_t large_value_bytes = 1000;
// A merge by size starts when the newer runs together are as large as the oldest run and have at
// least this many bytes.
constexpr std::uint64_t merge_bytes_min = 32 << 20;
// Limits on the work of one merge step, which is one transaction.
constexpr int keys_per_merge_step = 2000;
constexpr std::uint64_t blocks_per_delete_step = 100;

// Writes keys to a run of one generation, and keeps the `large_value` table consistent with it.
class KeyWriter {
 public:
  KeyWriter(PreparedStatements& statements, std::uint64_t generation, const Run& run)
      : statements_(statements), generation_(generation), run_writer_(statements, generation, run) {
    Statement& query = statements.has_large_values.bind(generation);
    has_large_values_ = query.step() && query.integer(0) != 0;
    query.reset();
  }

  void add(const kv::KeyWrite& write) {
    if (write.value && write.value->size() >= large_value_bytes) {
      write_large_value(statements_, generation_, write.key, *write.value, write.revision);
      run_writer_.add(
          {.key = write.key, .value = {}, .revision = write.revision, .metadata = write.metadata});
      return;
    }
    if (has_large_values_) {
      statements_.delete_large_value.bind(generation_, Blob{write.key}).run();
    }
    run_writer_.add(write);
  }

  const Run& finish() { return run_writer_.flush(); }

 private:
  PreparedStatements& statements_;
  std::uint64_t generation_;
  bool has_large_values_ = false;
  RunWriter run_writer_;
};

}  // namespace

SortedRuns::SortedRuns(Database& database, PreparedStatements& statements, std::uint64_t generation)
    : database_(database), statements_(statements), generation_(generation) {
  begin_generation(generation);
}

void SortedRuns::begin_generation(std::uint64_t generation) {
  generation_ = generation;
  merge_.reset();
  runs_.clear();
  Statement& query = statements_.list_runs.bind(generation);
  while (query.step()) {
    runs_.push_back(
        {.number = query.integer(0), .bytes = query.integer(1), .writes = query.integer(2)});
  }
}

std::optional<Run> SortedRuns::write(const std::vector<kv::KeyWrite>& writes) {
  if (writes.empty()) {
    return std::nullopt;
  }
  KeyWriter writer(
      statements_, generation_, {.number = runs_.empty() ? 1 : runs_.back().number + 1});
  for (const kv::KeyWrite& write : writes) {
    writer.add(write);
  }
  return writer.finish();
}

bool SortedRuns::merge_step(std::size_t run_threshold) {
  if (!merge_) {
    const std::optional<std::size_t> first = pick_merge(run_threshold);
    if (!first) {
      return false;
    }
    begin_merge(*first);
  }
  merge_->is_output_complete ? delete_oldest_input() : merge_keys();
  return true;
}

// Returns the index of the oldest run to merge, or nullopt if no merge is due.
std::optional<std::size_t> SortedRuns::pick_merge(std::size_t run_threshold) const {
  if (runs_.size() < 2) {
    return std::nullopt;
  }
  if (runs_.size() >= run_threshold) {
    return pick_first_run();
  }
  std::uint64_t newer_bytes = 0;
  for (const Run& run : runs_) {
    newer_bytes += run.bytes;
  }
  newer_bytes -= runs_.front().bytes;
  return newer_bytes >= std::max(merge_bytes_min, runs_.front().bytes)
             ? std::optional<std::size_t>(0)
             : std::nullopt;
}

// Returns the index of the oldest run whose successors together have at least as many bytes or
// writes, or else that of the second newest. Writes count too, because a tombstone is smaller than
// the value that it frees.
std::size_t SortedRuns::pick_first_run() const {
  std::size_t first = runs_.size() - 2;
  Run newer;
  for (std::size_t i = runs_.size() - 1; i > 0; --i) {
    newer.bytes += runs_[i].bytes;
    newer.writes += runs_[i].writes;
    const Run& older = runs_[i - 1];
    if (newer.bytes >= older.bytes || newer.writes >= older.writes) {
      first = i - 1;
    }
  }
  return first;
}

void SortedRuns::begin_merge(std::size_t first) {
  merge_.emplace(first, runs_.size() - first);
  runs_.push_back({.number = runs_.back().number + 1});
}

// Merges the next batch of keys. After an error the step is rolled back, and the next one reads the
// inputs from their beginning.
void SortedRuns::merge_keys() {
  try {
    Transaction transaction(database_);
    RunWriter output(statements_, generation_, runs_[merge_->output_index()]);
    std::optional<std::string> last_key = merge_into(output);
    const Run run = output.flush();
    // The consumed blocks of the oldest input can be deleted at once: the output covers their keys,
    // and they override no other input.
    statements_.delete_blocks_before
        .bind(generation_, runs_[merge_->first].number, merge_->input->oldest_run_block())
        .run();
    transaction.commit();
    runs_[merge_->output_index()] = run;
    merge_->is_output_complete = !last_key;
    merge_->last_merged_key = std::move(last_key);
  } catch (...) {
    merge_->input.reset();
    throw;
  }
}

// Returns the last key merged in this step, or nullopt if the inputs are exhausted.
std::optional<std::string> SortedRuns::merge_into(RunWriter& output) {
  std::optional<kv::KeyWrite> write;
  for (int count = 0; count < keys_per_merge_step; ++count) {
    write = next_to_merge();
    if (!write) {
      return std::nullopt;
    }
    // Drop a tombstone if there is no older run. A write with metadata but no value is not a
    // tombstone: its value is in `large_value`.
    if (write->value || write->metadata.version > 0 || merge_->first > 0) {
      output.add(*write);
    }
  }
  return std::string(write->key);
}

// Returns the next write of the inputs, skipping the keys that earlier steps have merged.
std::optional<kv::KeyWrite> SortedRuns::next_to_merge() {
  if (!merge_->input) {
    std::vector<std::uint64_t> run_numbers;
    for (std::size_t i = merge_->first; i < merge_->output_index(); ++i) {
      run_numbers.push_back(runs_[i].number);
    }
    merge_->input.emplace(statements_, generation_, run_numbers);
  }
  std::optional<kv::KeyWrite> write;
  do {
    write = merge_->input->next();
  } while (write && merge_->last_merged_key && write->key <= *merge_->last_merged_key);
  return write;
}

// Deletes some blocks of the oldest remaining input. Inputs are deleted oldest first, so that a
// tombstone never disappears before the value that it hides.
void SortedRuns::delete_oldest_input() {
  const std::size_t oldest = merge_->first;
  Transaction transaction(database_);
  statements_.delete_blocks.bind(generation_, runs_[oldest].number, blocks_per_delete_step).run();
  const bool has_more = database_.changes() > 0;
  transaction.commit();
  if (has_more) {
    return;
  }
  remove_run(oldest);
  if (--merge_->count > 0) {
    return;
  }
  if (runs_[oldest].writes == 0) {  // The output is empty: all its keys were deleted.
    remove_run(oldest);
  }
  merge_.reset();
}

void SortedRuns::remove_run(std::size_t index) {
  runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(index));
}

Run write_key_values(PreparedStatements& statements,
                     std::uint64_t generation,
                     const Run& run,
                     const std::vector<kv::KeyValue>& kvs) {
  KeyWriter writer(statements, generation, run);
  for (const kv::KeyValue& kv : kvs) {
    writer.add({.key = kv.key,
                .value = kv.versioned.value,
                .revision = kv.versioned.mod_revision,
                .metadata = kv.versioned.metadata});
  }
  return writer.finish();
}

MergingIterator::MergingIterator(PreparedStatements& statements,
                                 std::uint64_t generation,
                                 const std::vector<std::uint64_t>& run_numbers)
    : statements_(statements), generation_(generation) {
  for (const std::uint64_t number : run_numbers) {
    Cursor& cursor = cursors_.emplace_back();
    cursor.run = number;
    consumed_.push_back(&cursor);
  }
}

std::optional<kv::KeyWrite> MergingIterator::next() {
  for (Cursor* cursor : consumed_) {
    advance(*cursor);
  }
  consumed_.clear();
  if (heap_.empty()) {
    return std::nullopt;
  }
  const kv::KeyWrite newest = pop_min()->write;
  while (!heap_.empty() && heap_.front()->write.key == newest.key) {
    pop_min();
  }
  return newest;
}

bool MergingIterator::comes_later(const Cursor* a, const Cursor* b) {
  const int order = a->write.key.compare(b->write.key);
  return order != 0 ? order > 0 : a->run < b->run;
}

MergingIterator::Cursor* MergingIterator::pop_min() {
  std::ranges::pop_heap(heap_, comes_later);
  Cursor* cursor = heap_.back();
  heap_.pop_back();
  consumed_.push_back(cursor);
  return cursor;
}

// Moves `cursor` to its next write and pushes it onto the heap, unless its run is exhausted.
void MergingIterator::advance(Cursor& cursor) {
  std::optional<kv::KeyWrite> write = cursor.reader.next();
  if (!write && read_block(cursor)) {
    write = cursor.reader.next();
  }
  if (write) {
    cursor.write = *write;
    heap_.push_back(&cursor);
    std::ranges::push_heap(heap_, comes_later);
  }
}

// Verifies the block's checksum, so that data corrupted since startup does not get a valid checksum
// in the merge output. Returns false at the end of the run.
bool MergingIterator::read_block(Cursor& cursor) {
  Statement& query = statements_.read_next_block.bind(generation_, cursor.run, cursor.next_block);
  if (!query.step()) {
    return false;
  }
  const RunBlock block = read_run_block(query, generation_);
  cursor.bytes = block.bytes;
  query.reset();
  cursor.block_number = block.number;
  cursor.next_block = block.number + 1;
  cursor.reader = BlockReader(cursor.bytes);
  return true;
}

namespace {

// Flags in the byte after a write's key and revision. They say which optional fields follow.
constexpr std::uint8_t value_flag = 1;
constexpr std::uint8_t metadata_flag = 2;

}  // namespace

void append_to_block(std::string& block, const kv::KeyWrite& write) {
  const bool has_metadata = write.metadata.version > 0;
  ByteWriter out(block);
  out.text(write.key);
  out.varint(write.revision.value);
  out.byte((write.value ? value_flag : 0) | (has_metadata ? metadata_flag : 0));
  if (has_metadata) {
    kv::write_key_metadata(out, write.metadata);
  }
  if (write.value) {
    out.text(*write.value);
  }
}

std::optional<kv::KeyWrite> BlockReader::next() {
  if (input_.empty()) {
    return std::nullopt;
  }
  ByteReader in(input_);
  kv::KeyWrite write{.key = in.text(), .value = {}, .revision = {in.varint()}};
  const std::uint8_t flags = in.byte();
  if ((flags & metadata_flag) != 0) {
    write.metadata = kv::read_key_metadata(in);
  }
  if ((flags & value_flag) != 0) {
    write.value = in.text();
  }
  if (!in.ok() || (flags & ~(value_flag | metadata_flag)) != 0) {
    throw CorruptionError("a part of a sorted run cannot be decoded");
  }
  input_.remove_prefix(input_.size() - in.remaining());
  return write;
}

namespace {

constexpr std::size_t block_bytes = 32 << 10;

}  // namespace

void RunWriter::add(const kv::KeyWrite& write) {
  append_to_block(block_, write);
  ++block_writes_;
  if (block_.size() >= block_bytes) {
    flush();
  }
}

const Run& RunWriter::flush() {
  if (block_writes_ > 0) {
    write_run_block(
        statements_,
        generation_,
        {.run = run_.number, .number = run_.next_block, .writes = block_writes_, .bytes = block_});
    ++run_.next_block;
    run_.bytes += block_.size();
    run_.writes += block_writes_;
    block_.clear();
    block_writes_ = 0;
  }
  return run_;
}

}  // namespace graftd::store::state
