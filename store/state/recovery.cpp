#include "store/state/recovery.hpp"

#include "core/kv/snapshot.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/heap_reservation.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"
#include "store/state/sorted_runs.hpp"
#include "store/state/tables.hpp"
#include "store/throttled_vfs.hpp"

#include <future>
#include <optional>
#include <string>
#include <utility>

namespace graftd {

namespace {

constexpr const char* way_out_of_a_bad_state =
    ". The file was not changed. The node cannot start, because its state may differ from the "
    "cluster's. Restore an intact copy of the whole directory as it was when the node last "
    "stopped, or delete the directory and start the node with -join";

[[noreturn]] void refuse(const DataDirectory& directory, const std::string& what) {
  throw StoreError(directory.path_of("state.db") + " " + what + way_out_of_a_bad_state);
}

void check_header(const DataDirectory& directory) {
  if (!has_our_header(directory.read("state.db", 100).value_or(""))) {
    refuse(directory, "is damaged: invalid database header");
  }
  if (directory.holds("state.db-journal")) {
    refuse(directory, "has a journal that was not created by graftd: another program wrote to it");
  }
}

void check_state_format(Database& database) {
  if (database.number_of("PRAGMA application_id") != state_application_id) {
    throw LogDamage("it is not a graftd state database");
  }
  const std::int64_t format = database.number_of("PRAGMA user_version");
  if (format > 0 && format != state_format) {
    throw OtherFormat("has format " + std::to_string(format) +
                      ", but this version of graftd supports format " +
                      std::to_string(state_format) + " only");
  }
  if (format != state_format || schema_of(database) != expected_state_schema()) {
    throw LogDamage("its schema is not that of a graftd state database");
  }
}

HeadRow read_head(Statement& read) {
  if (!read.step()) {
    throw LogDamage("the snapshot row is missing");
  }
  HeadRow row{.generation = read.number(0),
              .node = {std::string(read.text(1))},
              .directory = {read.number(2)},
              .head = {}};
  const std::string bytes(read.blob(3));
  if (sum_of(row, bytes).value != read.number(4)) {
    throw LogDamage("the snapshot row does not match its checksum");
  }
  ByteReader in(bytes);
  row.head = read_snapshot_head(in);
  if (!in.finished()) {
    throw LogDamage("the snapshot row cannot be read");
  }
  if (read.step()) {
    throw LogDamage("the snapshot row is duplicated");
  }
  return row;
}

std::size_t size_of_state(const DataDirectory& directory) {
  return directory.size_of("state.db") + directory.size_of("state.db-wal");
}

// Not worth a thread.
bool is_small(const DataDirectory& directory) {
  return size_of_state(directory) <= CellLoader::bytes_without_waiting / 2;
}

// In memory a key has two headers of the allocator and the links of the tree besides.
std::size_t heap_bytes_of(const DataDirectory& directory) {
  return size_of_state(directory) * 3 / 2;
}

void read_records(CheckedState& state) {
  const std::uint64_t generation = state.row.generation;
  Statement& read = state.statements.read_records;
  read.bind(generation);
  for (std::uint64_t number = 1; read.step(); ++number) {
    const std::string_view name = read.blob(0);
    const std::string_view bytes = read.blob(1);
    if (sum_of_record(generation, name, bytes).value != read.number(2)) {
      throw LogDamage("metadata row " + std::to_string(number) + " does not match its checksum");
    }
    if (!load_record({state.sessions, state.pages, state.leases}, name, bytes)) {
      throw LogDamage("metadata row " + std::to_string(number) + " cannot be read");
    }
  }
}

void read_parts(CheckedState& state, CellLoader& loader) {
  const std::uint64_t generation = state.row.generation;
  Statement& read = state.statements.read_parts;
  read.bind(generation);
  while (read.step()) {
    loader.add_part(run_part_of(read, generation).bytes);
  }
}

// Reads the records, hands all runs and cells to `loader`, and looks at the structure of all pages
// while those are loaded.
std::optional<std::string> read_rows(CheckedState& state, CellLoader& loader) {
  try {
    read_records(state);
    read_parts(state, loader);
    Statement& read = state.statements.read_cells;
    read.bind(state.row.generation);
    while (read.step()) {
      loader.add(read.blob(0), {read.number(1)}, read.blob(2), read.number(3));
    }
  } catch (...) {
    loader.end();
    throw;
  }
  loader.end();
  return state.database.flaw_in_pages();
}

void take_history(CheckedState& state) {
  const Revisions& revisions = state.row.head.revisions;
  if (!state.values.continue_history(revisions, std::move(state.pages), std::move(state.leases))) {
    throw LogDamage("its history from revision " + std::to_string(revisions.compacted.value) +
                    " to " + std::to_string(revisions.revision.value) + " has a gap");
  }
}

// The digest tells that no cell and no record is missing or left over from another state.
void check_digest(const CheckedState& state) {
  if (state_digest(state.values, state.sessions) != state.row.head.digest) {
    throw LogDamage("its " + std::to_string(state.values.size()) + " keys and " +
                    std::to_string(state.sessions.size()) +
                    " sessions do not match the stored digest: some are missing or stale");
  }
}

void check_origin(const DataDirectory& directory,
                  const HeadRow& row,
                  const Identity& identity,
                  Position log_base) {
  if (row.node != identity.node || row.directory != identity.directory) {
    refuse(directory, "comes from another data directory");
  }
  if (row.head.position.index < log_base.index) {
    refuse(directory,
           "is an old copy: its snapshot ends at entry " +
               std::to_string(row.head.position.index.value) + ", and the log begins after entry " +
               std::to_string(log_base.index.value));
  }
}

}  // namespace

void make_state_file(DataDirectory& directory, const Identity& identity) {
  make_database(directory, "state.db", [&](Database& database) {
    create_state_tables(database, identity.node, identity.directory);
  });
}

std::unique_ptr<CheckedState> check_state(const DataDirectory& directory,
                                          const Identity& identity,
                                          Position log_base) {
  check_header(directory);
  std::unique_ptr<CheckedState> state;
  read_database(
      directory,
      "state.db",
      [&] {
        Database database(
            directory.real_path_of("state.db"), Database::Kind::existing, paced_files());
        check_state_format(database);
        state = std::make_unique<CheckedState>(std::move(database));
        state->row = read_head(state->statements.read_head);
        check_origin(directory, state->row, identity, log_base);
        CellLoader loader(state->row.generation);
        const bool small = is_small(directory);
        auto reading = std::async(small ? std::launch::deferred : std::launch::async,
                                  [&] { return read_rows(*state, loader); });
        if (small) {
          reading.wait();  // it fits into what the loader takes without waiting
        }
        std::optional<RoomyHeap> heap;
        if (!small) {
          heap.emplace(heap_bytes_of(directory));
        }
        state->values = loader.load();
        const std::optional<std::string> flaw = reading.get();
        take_history(*state);
        check_digest(*state);
        if (flaw) {
          throw LogDamage(*flaw);
        }
      },
      [&](const std::string& what) { refuse(directory, what); });
  return state;
}

namespace {

constexpr std::size_t batch_bytes = 256 << 10;
// Batches that wait for the thread; then the reader waits.
constexpr std::size_t waiting_max = CellLoader::bytes_without_waiting / batch_bytes;

}  // namespace

void CellLoader::add(std::string_view key,
                     Revision revision,
                     std::string_view value,
                     std::uint64_t sum) {
  if (filling_.rows.empty() && !filling_.bytes.empty()) {
    hand_over();
  }
  filling_.bytes += key;
  filling_.bytes += value;
  filling_.rows.push_back({key.size(), value.size(), revision, sum});
  if (filling_.bytes.size() >= batch_bytes) {
    hand_over();
  }
}

void CellLoader::add_part(std::string_view bytes) {
  filling_.bytes += bytes;
  if (filling_.bytes.size() >= batch_bytes) {
    hand_over();
  }
}

void CellLoader::hand_over() {
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return waiting_.size() < waiting_max; });
    waiting_.push_back(std::exchange(filling_, {}));
    if (!empty_.empty()) {
      filling_ = std::move(empty_.back());
      empty_.pop_back();
    }
  }
  changed_.notify_all();
}

void CellLoader::end() {
  hand_over();
  {
    const std::lock_guard lock(mutex_);
    ended_ = true;
  }
  changed_.notify_all();
}

// After the first flaw the rest is taken, too, so that nobody waits for room.
StateMachine CellLoader::load() {
  std::optional<LogDamage> damage;
  for (Batch batch; next(batch);) {
    try {
      if (!damage) {
        batch.rows.empty() ? load_parts(batch) : load_rows(batch);
      }
    } catch (const LogDamage& found) {
      damage = found;
    }
  }
  if (damage) {
    throw LogDamage(*damage);
  }
  return std::move(values_);
}

// Gives the batch before it back. False after the last.
bool CellLoader::next(Batch& batch) {
  batch.bytes.clear();
  batch.rows.clear();
  {
    std::unique_lock lock(mutex_);
    empty_.push_back(std::move(batch));
    changed_.wait(lock, [this] { return !waiting_.empty() || ended_; });
    if (waiting_.empty()) {
      return false;
    }
    batch = std::move(waiting_.front());
    waiting_.pop_front();
  }
  changed_.notify_all();
  return true;
}

// Parts behind each other read as one.
void CellLoader::load_parts(const Batch& batch) {
  RunPartReader part(batch.bytes);
  while (const std::optional<KeyWrite> write = part.next()) {
    values_.update(*write);
  }
}

void CellLoader::load_rows(const Batch& batch) {
  std::string_view rest = batch.bytes;
  for (const Row& row : batch.rows) {
    ++loaded_;
    const std::string_view key = rest.substr(0, row.key_bytes);
    const std::string_view value = rest.substr(row.key_bytes, row.value_bytes);
    rest.remove_prefix(row.key_bytes + row.value_bytes);
    if (sum_of_cell(generation_, key, value, row.revision).value != row.sum) {
      throw LogDamage("large_value row " + std::to_string(loaded_) +
                      " does not match its checksum");
    }
    values_.update_value(key, row.revision, value);
  }
}

}  // namespace graftd
