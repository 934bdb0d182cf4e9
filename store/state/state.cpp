#include "store/state/state.hpp"

#include "core/ensure.hpp"
#include "core/overloaded.hpp"
#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/log/files.hpp"
#include "store/state/recovery.hpp"
#include "store/state/sorted_runs.hpp"
#include "store/throttled_vfs.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace graftd::store::state {

namespace {

// The WAL size (16 MiB) at which the WAL is checkpointed into state.db.
constexpr int wal_pages_max = 4096;
// Runs are constantly written and deleted, so this many free pages (8 MiB) or half of the file,
// whichever is more, are kept for reuse. Beyond that, the file shrinks in steps.
constexpr std::int64_t free_pages_min = 2048;

// Returns true if state.db exists. Throws StoreError if it is missing although the log has been
// compacted.
bool has_state_database(const DataDirectory& directory, Position log_base) {
  if (directory.contains("state.db")) {
    return true;
  }
  if (log_base.index.value > 0) {
    throw StoreError(
        fmt::format("{} is missing, and the log begins after entry {}; restore an intact copy of "
                    "the whole directory, or delete the directory and start the node with -join",
                    directory.path_of("state.db"),
                    log_base.index.value));
  }
  return false;
}

}  // namespace

struct StateStore::Impl {
  Impl(DataDirectory& directory_, std::unique_ptr<VerifiedState> verified_)
      : directory(directory_),
        verified(std::move(verified_)),
        runs(verified->database, verified->statements, verified->row.generation) {
    incoming.generation = verified->statements.newest_generation.step()
                              ? verified->statements.newest_generation.integer(0)
                              : 0;
    verified->statements.newest_generation.reset();
  }

  // If the checkpoint fails, the data is still durable in the WAL.
  ~Impl() {
    try {
      verified->database.checkpoint_and_truncate_wal();
    } catch (const SqliteError&) {
      return;
    }
  }

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  // The progress of a snapshot transfer from the leader.
  struct IncomingSnapshot {
    // The generation that receives the chunks. Each transfer uses a number above all existing ones,
    // so that the rows of an interrupted transfer never mix with those of another.
    std::uint64_t generation = 0;
    bool receiving = false;
    Run run;  // Holds the keys received so far.
  };

  // Changes to the in-memory bookkeeping, which on_committed() applies only after the transaction
  // is durable.
  struct WriteResult {
    std::uint64_t bytes = 0;
    std::optional<SnapshotRow> row;  // Set if the `snapshot` row changed.
    std::optional<Run> run;
    IncomingSnapshot incoming;
  };

  std::optional<std::uint64_t> commit(const kv::SnapshotWrite& write);
  void on_committed(WriteResult result);
  bool run_maintenance(std::size_t run_threshold);
  bool merge_throttled(std::size_t run_threshold);
  bool merge_runs(std::size_t run_threshold);
  void checkpoint_if_due();
  void truncate_wal();
  WriteResult save(const kv::SnapshotDelta& delta);
  WriteResult save(const kv::SnapshotChunk& chunk);
  SnapshotRow write_metadata(std::uint64_t generation, const kv::SnapshotMetadata& metadata);
  bool delete_stale_generations();
  bool vacuum_step();

  DataDirectory& directory;
  std::unique_ptr<VerifiedState> verified;
  SortedRuns runs;
  IncomingSnapshot incoming;
  bool has_stale_generations = true;
  bool has_vacuumed = false;
  int checkpoint_threshold = wal_pages_max;
};

// Returns nullopt, with the stored snapshot unchanged, if the disk is full.
std::optional<std::uint64_t> StateStore::Impl::commit(const kv::SnapshotWrite& write) {
  std::optional<ScopedThrottle> throttle;
  WriteResult result;
  try {
    while (runs.size() >= SortedRuns::runs_max) {
      merge_runs(SortedRuns::runs_max);
    }
    // Only local snapshots are throttled: their changes can wait in memory, whereas the leader
    // waits for each chunk.
    if (std::holds_alternative<kv::SnapshotDelta>(write)) {
      throttle.emplace();
    }
    Transaction transaction(verified->database);
    result = std::visit([this](const auto& content) { return save(content); }, write);
    transaction.commit();
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    truncate_wal();
    return std::nullopt;
  }
  const std::uint64_t bytes = result.bytes;
  on_committed(std::move(result));
  checkpoint_if_due();
  return bytes;
}

// Also returns false if the disk is full; a later call retries.
bool StateStore::Impl::run_maintenance(std::size_t run_threshold) {
  try {
    return delete_stale_generations() || merge_throttled(run_threshold) || vacuum_step();
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    truncate_wal();
    return false;
  }
}

// Does not merge during a snapshot transfer, which is about to replace the runs.
bool StateStore::Impl::merge_throttled(std::size_t run_threshold) {
  const ScopedThrottle throttle;
  return !incoming.receiving && merge_runs(run_threshold);
}

bool StateStore::Impl::merge_runs(std::size_t run_threshold) {
  const bool has_more = runs.merge_step(run_threshold);
  checkpoint_if_due();
  return has_more;
}

void StateStore::Impl::on_committed(WriteResult result) {
  incoming = result.incoming;
  if (result.run) {
    runs.add(*result.run);
  }
  if (!result.row) {
    return;
  }
  if (result.row->generation != verified->row.generation) {
    runs.begin_generation(result.row->generation);
    has_stale_generations = true;
  }
  verified->row = std::move(*result.row);
}

// If the disk is full, the checkpoint is postponed. The data is durable in the WAL, which keeps
// growing.
void StateStore::Impl::checkpoint_if_due() {
  if (verified->database.wal_pages() < checkpoint_threshold) {
    return;
  }
  try {
    verified->database.checkpoint();
    checkpoint_threshold = wal_pages_max;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    checkpoint_threshold = verified->database.wal_pages() + wal_pages_max / 4;
  }
}

// Releases the WAL space that a failed write has used, because the Raft log may need it.
void StateStore::Impl::truncate_wal() {
  try {
    verified->database.checkpoint_and_truncate_wal();
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
  }
}

SnapshotRow StateStore::Impl::write_metadata(std::uint64_t generation,
                                             const kv::SnapshotMetadata& metadata) {
  ensure(metadata.position.index > verified->row.metadata.position.index,
         "a new snapshot has a higher log index than the stored one");
  SnapshotRow row{.generation = generation,
                  .node = verified->row.node,
                  .storage_id = verified->row.storage_id,
                  .metadata = metadata};
  write_snapshot_row(verified->statements, row);
  return row;
}

StateStore::Impl::WriteResult StateStore::Impl::save(const kv::SnapshotDelta& delta) {
  WriteResult result{.row = {}, .run = {}, .incoming = incoming};
  const std::uint64_t generation = verified->row.generation;
  const std::vector<kv::KeyWrite> writes = kv::last_writes(delta.commands, delta.put_metadata);
  for (const kv::KeyWrite& write : writes) {
    result.bytes += kv::approximate_key_bytes(write.key.size(), write.value.value_or("").size());
  }
  result.run = runs.write(writes);
  for (const auto& [name, bytes] : delta.records) {
    if (bytes) {
      write_record(verified->statements, generation, name, *bytes);
    } else {
      verified->statements.delete_record.bind(generation, Blob{name}).run();
    }
    result.bytes += kv::approximate_record_bytes(name, bytes.value_or(""));
  }
  result.row = write_metadata(generation, delta.metadata);
  return result;
}

StateStore::Impl::WriteResult StateStore::Impl::save(const kv::SnapshotChunk& chunk) {
  WriteResult result{.row = {}, .run = {}, .incoming = incoming};
  if (chunk.first) {
    result.incoming = {.generation = std::max(incoming.generation, verified->row.generation) + 1,
                       .receiving = true,
                       .run = {.number = 1}};
  }
  ensure(result.incoming.receiving, "a snapshot transfer begins with its first chunk");
  for (const kv::StateRecord& record : chunk.records) {
    write_record(verified->statements, result.incoming.generation, record.name, record.bytes);
    result.bytes += kv::approximate_record_bytes(record.name, record.bytes);
  }
  result.incoming.run = write_key_values(
      verified->statements, result.incoming.generation, result.incoming.run, chunk.kvs);
  for (const kv::KeyValue& kv : chunk.kvs) {
    result.bytes += kv::approximate_bytes(kv.key, kv.versioned);
  }
  if (chunk.metadata) {
    result.row = write_metadata(result.incoming.generation, *chunk.metadata);
    result.incoming.receiving = false;
  }
  return result;
}

// Deletes some rows of generations other than the current one, and returns true if there were any.
// Does nothing during a snapshot transfer, whose generation is not current yet.
bool StateStore::Impl::delete_stale_generations() {
  if (!has_stale_generations || incoming.receiving) {
    return false;
  }
  const std::uint64_t current = verified->row.generation;
  Transaction transaction(verified->database);
  bool deleted = false;
  PreparedStatements& statements = verified->statements;
  for (Statement* statement : {&statements.delete_older_large_values,
                               &statements.delete_newer_large_values,
                               &statements.delete_older_records,
                               &statements.delete_newer_records,
                               &statements.delete_older_runs,
                               &statements.delete_newer_runs}) {
    statement->bind(current).run();
    deleted = deleted || verified->database.changes() > 0;
  }
  transaction.commit();
  has_stale_generations = deleted;
  return deleted;
}

// Returns some free pages to the file system. Returns false if there are no excess free pages.
bool StateStore::Impl::vacuum_step() {
  const std::int64_t free_pages_limit =
      std::max(free_pages_min, verified->database.query_integer("PRAGMA page_count") / 2);
  if (verified->database.query_integer("PRAGMA freelist_count") > free_pages_limit) {
    verified->database.execute("PRAGMA incremental_vacuum(256)");
    has_vacuumed = true;
    return true;
  }
  if (std::exchange(has_vacuumed, false)) {
    verified->database.checkpoint();  // The file shrinks only at a checkpoint.
  }
  return false;
}

StateStore StateStore::open(DataDirectory& directory,
                            const raft::Identity& identity,
                            Position log_base) {
  if (!has_state_database(directory, log_base)) {
    create_state_database(directory, identity);
  }
  return StateStore(
      std::make_unique<Impl>(directory, open_and_verify_state(directory, identity, log_base)));
}

StateStore::StateStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

StateStore::~StateStore() = default;
StateStore::StateStore(StateStore&&) noexcept = default;
StateStore& StateStore::operator=(StateStore&&) noexcept = default;

kv::Snapshot StateStore::release_recovered() {
  return {impl_->verified->row.metadata,
          std::exchange(impl_->verified->state_machine, {}),
          std::exchange(impl_->verified->sessions, {})};
}

std::uint64_t StateStore::write(const kv::SnapshotWrite& write) {
  const std::optional<std::uint64_t> bytes = try_write(write);
  if (!bytes) {
    abort_on_failed_write(impl_->directory.path_of("state.db"),
                          std::runtime_error("no space left on device"));
  }
  return *bytes;
}

std::optional<std::uint64_t> StateStore::try_write(const kv::SnapshotWrite& write) {
  try {
    return impl_->commit(write);
  } catch (const std::runtime_error& error) {  // SqliteError, or CorruptionError from a merge.
    abort_on_failed_write(impl_->directory.path_of("state.db"), error);
  }
}

bool StateStore::run_maintenance(std::size_t run_threshold) {
  try {
    return impl_->run_maintenance(run_threshold);
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->directory.path_of("state.db"), error);
  }
}

replica::RecoveredState Stores::release_recovered() {
  return {log.release_recovered(), std::move(snapshot)};
}

Stores open_stores(DataDirectory& directory, log::LogStore log) {
  StateStore state = StateStore::open(directory, log.identity(), log.base());
  kv::Snapshot snapshot = state.release_recovered();
  log.align_with_snapshot(snapshot.metadata.position);
  return {std::move(log), std::move(state), std::move(snapshot)};
}

bool verify_stores(DataDirectory& directory, const NodeId& expected_node) {
  const std::unique_ptr<log::VerifiedLog> log = log::open_and_verify_log(directory, expected_node);
  const Position base = log->stored.recovered.base;
  const Position end = log::last_position(log->stored.recovered);
  if (!has_state_database(directory, base)) {
    return end.index.value > 0;
  }
  const std::unique_ptr<VerifiedState> state =
      open_and_verify_state(directory, log->stored.identity, base);
  return end.index.value > 0 || state->row.metadata.position.index.value > 0;
}

}  // namespace graftd::store::state
