#include "store/state/recovery.hpp"

#include "core/kv/snapshot.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"
#include "store/state/sorted_runs.hpp"
#include "store/state/tables.hpp"
#include "store/throttled_vfs.hpp"

#include <fmt/core.h>

#include <future>
#include <optional>
#include <string>
#include <utility>

namespace graftd::store::state {

namespace {

constexpr const char* recovery_advice =
    ". The file was not changed. The node cannot start, because its state may differ from the "
    "cluster's. Restore an intact copy of the whole directory as it was when the node last "
    "stopped, or delete the directory and start the node with -join";

[[noreturn]] void throw_corruption(const DataDirectory& directory, const std::string& problem) {
  throw StoreError(fmt::format("{} {}{}", directory.path_of("state.db"), problem, recovery_advice));
}

void check_header(const DataDirectory& directory) {
  if (!has_valid_header(directory.read("state.db", 100).value_or(""))) {
    throw_corruption(directory, "is damaged: invalid database header");
  }
  if (directory.contains("state.db-journal")) {
    throw_corruption(directory,
                     "has a journal that was not created by graftd: another program wrote to it");
  }
}

void check_format(Database& database) {
  if (database.query_integer("PRAGMA application_id") != application_id) {
    throw CorruptionError("it is not a graftd state database");
  }
  const std::int64_t format = database.query_integer("PRAGMA user_version");
  if (format > 0 && format != format_version) {
    throw UnsupportedFormatError(
        fmt::format("has format {}, but this version of graftd supports format {} only",
                    format,
                    format_version));
  }
  if (format != format_version || log::read_schema(database) != expected_schema()) {
    throw CorruptionError("its schema is not that of a graftd state database");
  }
}

SnapshotRow read_snapshot_row(Statement& query) {
  if (!query.step()) {
    throw CorruptionError("the snapshot row is missing");
  }
  SnapshotRow row{.generation = query.integer(0),
                  .node = {std::string(query.text(1))},
                  .storage_id = {query.integer(2)},
                  .metadata = {}};
  const std::string bytes(query.blob(3));
  if (row_checksum(row, bytes).value != query.integer(4)) {
    throw CorruptionError("the snapshot row does not match its checksum");
  }
  ByteReader in(bytes);
  row.metadata = kv::read_snapshot_metadata(in);
  if (!in.finished()) {
    throw CorruptionError("the snapshot row cannot be read");
  }
  if (query.step()) {
    throw CorruptionError("the snapshot row is duplicated");
  }
  return row;
}

std::size_t database_bytes(const DataDirectory& directory) {
  return directory.file_size("state.db") + directory.file_size("state.db-wal");
}

// Returns true if the database is too small to be worth a reader thread.
bool is_small(const DataDirectory& directory) {
  return database_bytes(directory) <= KeyLoader::buffer_bytes / 2;
}

void read_records(VerifiedState& state) {
  const std::uint64_t generation = state.row.generation;
  Statement& query = state.statements.read_records;
  query.bind(generation);
  for (std::uint64_t number = 1; query.step(); ++number) {
    const std::string_view name = query.blob(0);
    const std::string_view bytes = query.blob(1);
    if (record_checksum(generation, name, bytes).value != query.integer(2)) {
      throw CorruptionError(fmt::format("metadata row {} does not match its checksum", number));
    }
    if (!kv::load_record({state.sessions, state.history, state.leases}, name, bytes)) {
      throw CorruptionError(fmt::format("metadata row {} cannot be read", number));
    }
  }
}

void read_blocks(VerifiedState& state, KeyLoader& loader) {
  const std::uint64_t generation = state.row.generation;
  Statement& query = state.statements.read_blocks;
  query.bind(generation);
  while (query.step()) {
    loader.add_block(read_run_block(query, generation).bytes);
  }
}

// Loads the metadata records and passes all blocks and large values to `loader`. Then runs SQLite's
// quick_check while the loader is still working, and returns its result.
std::optional<std::string> read_rows(VerifiedState& state, KeyLoader& loader) {
  try {
    read_records(state);
    read_blocks(state, loader);
    Statement& query = state.statements.read_large_values;
    query.bind(state.row.generation);
    while (query.step()) {
      loader.add_large_value(query.blob(0), {query.integer(1)}, query.blob(2), query.integer(3));
    }
  } catch (...) {
    loader.finish();
    throw;
  }
  loader.finish();
  return state.database.quick_check();
}

void finish_loading(VerifiedState& state) {
  const Revisions& revisions = state.row.metadata.revisions;
  if (!state.state_machine.finish_loading(
          revisions, std::move(state.history), std::move(state.leases))) {
    throw CorruptionError(fmt::format("its history from revision {} to {} has a gap",
                                      revisions.compacted.value,
                                      revisions.current.value));
  }
}

// The state hash detects a key or record that is missing or left over from another snapshot.
void check_state_hash(const VerifiedState& state) {
  if (kv::compute_state_hash(state.state_machine, state.sessions) !=
      state.row.metadata.state_hash) {
    throw CorruptionError(fmt::format(
        "its {} keys and {} sessions do not match the stored digest: some are missing or stale",
        state.state_machine.size(),
        state.sessions.size()));
  }
}

// Throws StoreError if the snapshot is from another directory or ends before the log begins.
void check_origin(const DataDirectory& directory,
                  const SnapshotRow& row,
                  const raft::Identity& identity,
                  Position log_base) {
  if (row.node != identity.node || row.storage_id != identity.storage_id) {
    throw_corruption(directory, "comes from another data directory");
  }
  if (row.metadata.position.index < log_base.index) {
    throw_corruption(
        directory,
        fmt::format(
            "is an old copy: its snapshot ends at entry {}, and the log begins after entry {}",
            row.metadata.position.index.value,
            log_base.index.value));
  }
}

}  // namespace

void create_state_database(DataDirectory& directory, const raft::Identity& identity) {
  create_database(directory, "state.db", [&](Database& database) {
    create_tables(database, identity.node, identity.storage_id);
  });
}

std::unique_ptr<VerifiedState> open_and_verify_state(const DataDirectory& directory,
                                                     const raft::Identity& identity,
                                                     Position log_base) {
  check_header(directory);
  std::unique_ptr<VerifiedState> state;
  with_read_errors_translated(
      directory,
      "state.db",
      [&] {
        Database database(
            directory.real_path_of("state.db"), Database::OpenMode::existing, throttled_vfs());
        check_format(database);
        state = std::make_unique<VerifiedState>(std::move(database));
        state->row = read_snapshot_row(state->statements.read_snapshot);
        check_origin(directory, state->row, identity, log_base);
        KeyLoader loader(state->row.generation);
        const bool small = is_small(directory);
        auto reader = std::async(small ? std::launch::deferred : std::launch::async,
                                 [&] { return read_rows(*state, loader); });
        if (small) {
          reader.wait();  // Cannot block: all rows fit into the loader's queue.
        }
        state->state_machine = loader.load();
        const std::optional<std::string> page_error = reader.get();
        finish_loading(*state);
        check_state_hash(*state);
        if (page_error) {
          throw CorruptionError(*page_error);
        }
      },
      [&](const std::string& problem) { throw_corruption(directory, problem); });
  return state;
}

namespace {

constexpr std::size_t batch_bytes = 256 << 10;
// The reader thread blocks while this many batches are queued.
constexpr std::size_t queued_batches_max = KeyLoader::buffer_bytes / batch_bytes;

}  // namespace

void KeyLoader::add_large_value(std::string_view key,
                                Revision revision,
                                std::string_view value,
                                std::uint64_t checksum) {
  if (current_batch_.rows.empty() && !current_batch_.bytes.empty()) {
    submit_batch();
  }
  current_batch_.bytes += key;
  current_batch_.bytes += value;
  current_batch_.rows.push_back({key.size(), value.size(), revision, checksum});
  if (current_batch_.bytes.size() >= batch_bytes) {
    submit_batch();
  }
}

void KeyLoader::add_block(std::string_view bytes) {
  current_batch_.bytes += bytes;
  if (current_batch_.bytes.size() >= batch_bytes) {
    submit_batch();
  }
}

void KeyLoader::submit_batch() {
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return queue_.size() < queued_batches_max; });
    queue_.push_back(std::exchange(current_batch_, {}));
    if (!free_batches_.empty()) {
      current_batch_ = std::move(free_batches_.back());
      free_batches_.pop_back();
    }
  }
  changed_.notify_all();
}

void KeyLoader::finish() {
  submit_batch();
  {
    const std::lock_guard lock(mutex_);
    finished_ = true;
  }
  changed_.notify_all();
}

// After an error, the queue is still drained so that the reader thread does not block forever.
kv::StateMachine KeyLoader::load() {
  std::optional<CorruptionError> first_error;
  for (Batch batch; next_batch(batch);) {
    try {
      if (!first_error) {
        batch.rows.empty() ? load_blocks(batch) : load_large_values(batch);
      }
    } catch (const CorruptionError& error) {
      first_error = error;
    }
  }
  if (first_error) {
    throw CorruptionError(*first_error);
  }
  return std::move(state_machine_);
}

// Recycles `batch` and replaces it with the next one. Returns false at the end of the input.
bool KeyLoader::next_batch(Batch& batch) {
  batch.bytes.clear();
  batch.rows.clear();
  {
    std::unique_lock lock(mutex_);
    free_batches_.push_back(std::move(batch));
    changed_.wait(lock, [this] { return !queue_.empty() || finished_; });
    if (queue_.empty()) {
      return false;
    }
    batch = std::move(queue_.front());
    queue_.pop_front();
  }
  changed_.notify_all();
  return true;
}

// Concatenated blocks can be decoded as one block.
void KeyLoader::load_blocks(const Batch& batch) {
  BlockReader reader(batch.bytes);
  while (const std::optional<kv::KeyWrite> write = reader.next()) {
    state_machine_.update(*write);
  }
}

void KeyLoader::load_large_values(const Batch& batch) {
  std::string_view rest = batch.bytes;
  for (const Row& row : batch.rows) {
    ++loaded_rows_;
    const std::string_view key = rest.substr(0, row.key_bytes);
    const std::string_view value = rest.substr(row.key_bytes, row.value_bytes);
    rest.remove_prefix(row.key_bytes + row.value_bytes);
    if (large_value_checksum(generation_, key, value, row.revision).value != row.checksum) {
      throw CorruptionError(
          fmt::format("large_value row {} does not match its checksum", loaded_rows_));
    }
    state_machine_.update_value(key, row.revision, value);
  }
}

}  // namespace graftd::store::state
