#include "store/state/state.hpp"

#include "core/ensure.hpp"
#include "core/overloaded.hpp"
#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/log/files.hpp"
#include "store/state/garbage_collector.hpp"
#include "store/state/recovery.hpp"
#include "store/throttled_vfs.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <stdexcept>
#include <utility>
#include <vector>

namespace graftd::store::state {

namespace {

// Blocks are constantly written and deleted, so this many free pages (8 MiB) or half of the file,
// whichever is more, are kept for reuse. Beyond that, the file shrinks in steps.
constexpr std::int64_t free_pages_min = (8 << 20) / page_bytes(Journal::rollback);
// A large delta commits its blocks in transactions of this size, which bounds the page cache.
constexpr std::uint64_t transaction_bytes_max = 4 << 20;
// A larger delta shows that snapshots are falling behind, so it is written at full speed.
constexpr std::uint64_t throttled_bytes_max = 16 << 20;
// So is a delta of several MiB that arrived at more than this many bytes per millisecond (8 MiB/s).
// At that rate, an fsync for every 64 KiB would take a large share of the disk's capacity.
constexpr std::uint64_t bulk_bytes_min = 2 << 20;
constexpr std::uint64_t throttled_rate_max = 8 << 10;
constexpr std::chrono::milliseconds delta_sleep_max{500};
constexpr std::chrono::milliseconds maintenance_sleep_max{100};
// Once this much has been saved while a garbage collection was unfinished, each delta performs one
// step of it per `bytes_per_overdue_step`. Otherwise constant writes could fill the disk.
constexpr std::uint64_t overdue_bytes = 256 << 20;
constexpr std::uint64_t bytes_per_overdue_step = 1 << 20;

// Returns the size of the versions of a delta, or 0 for a chunk.
std::uint64_t delta_bytes(const kv::SnapshotWrite& write) {
  std::uint64_t bytes = 0;
  if (const auto* delta = std::get_if<kv::SnapshotDelta>(&write)) {
    for (const kv::KeyVersion& version : delta->versions) {
      bytes += kv::stored_bytes(version);
    }
  }
  return bytes;
}

// Marks the versions that need not be saved because a compacted one has replaced them. Small
// requests can store a large value again and again, and the quota bounds only the uncompacted
// versions. A version that changes the size stays, because the garbage collector's estimate depends
// on it.
std::vector<bool> find_unreachable(const kv::SnapshotDelta& delta) {
  std::vector<bool> is_unreachable(delta.versions.size());
  std::map<std::string_view, std::size_t> latest;
  for (std::size_t i = 0; i < delta.versions.size() &&
                          delta.versions[i].revision() < delta.metadata.revisions.compacted;
       ++i) {
    const kv::KeyVersion& version = delta.versions[i];
    if (!version.deleted && version.replaced_bytes == kv::stored_bytes(version)) {
      const auto [previous, is_first] = latest.try_emplace(version.key, i);
      is_unreachable[std::exchange(previous->second, i)] = !is_first;
    }
  }
  return is_unreachable;
}

// Returns true if state.db exists. Throws StoreError if it is missing although the log has been
// compacted.
bool has_state_database(const DataDirectory& directory, Position log_base) {
  if (directory.contains("state.db")) {
    return true;
  }
  if (log_base.index.value > 0) {
    throw StoreError(fmt::format("{} is missing, and the log begins after entry {}{}",
                                 directory.path_of("state.db"),
                                 log_base.index.value,
                                 damage_advice));
  }
  return false;
}

}  // namespace

struct StateStore::Impl {
  Impl(DataDirectory& directory_, std::unique_ptr<VerifiedState> verified_)
      : directory(directory_),
        verified(std::move(verified_)),
        collector(std::in_place,
                  verified->statements,
                  verified->files,
                  verified->row.generation,
                  std::move(verified->usage)) {
    // Each spill of the cache would need two more fsyncs of the journal.
    verified->database.execute("PRAGMA cache_spill=OFF");
    incoming.generation = verified->statements.newest_generation.step()
                              ? verified->statements.newest_generation.integer(0)
                              : 0;
    verified->statements.newest_generation.reset();
  }

  // The progress of a snapshot transfer from the leader.
  struct IncomingSnapshot {
    // The generation that receives the chunks. Each transfer uses a number above all existing ones,
    // so that the rows of an interrupted transfer never mix with those of another.
    std::uint64_t generation = 0;
    bool receiving = false;
  };

  // Changes to the in-memory bookkeeping, which on_committed() applies only after the transaction
  // is durable.
  struct WriteResult {
    std::uint64_t bytes = 0;
    std::optional<SnapshotRow> row;  // Set if the `snapshot` row changed.
    IncomingSnapshot incoming;
    BlockUsage usage{};  // The blocks that were written.
  };

  bool try_writing(const std::function<void()>& action);
  std::optional<std::uint64_t> commit(const kv::SnapshotWrite& write);
  void on_committed(const kv::SnapshotWrite& write, WriteResult result);
  bool run_maintenance(std::uint64_t garbage_bytes_min);
  bool collect_garbage(std::uint64_t garbage_bytes_min);
  void collect_overdue_garbage(std::uint64_t bytes);
  BlockUsage save_versions(const kv::SnapshotDelta& delta);
  WriteResult save(const kv::SnapshotDelta& delta);
  WriteResult save(const kv::SnapshotChunk& chunk);
  SnapshotRow write_metadata(std::uint64_t generation, const kv::SnapshotMetadata& metadata);
  bool delete_stale_generations();
  bool vacuum_step(bool keeps_spare_pages);

  DataDirectory& directory;
  std::unique_ptr<VerifiedState> verified;
  std::optional<GarbageCollector> collector;  // For the current generation; always set.
  std::uint64_t bytes_since_collected = 0;    // Saved since `collector` last had nothing to do.
  IncomingSnapshot incoming;
  BlockUsage incoming_usage;
  bool has_stale_generations = true;
  std::chrono::steady_clock::time_point last_commit_at{};  // When the previous commit() began.
};

// Returns false if `action` has found the disk full. Its last transaction is then rolled back.
bool StateStore::Impl::try_writing(const std::function<void()>& action) {
  try {
    action();
    return true;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    verified->files.roll_back();
  } catch (const NoSpaceError&) {
    verified->files.roll_back();
  } catch (const kv::DamagedValueError&) {
    verified->files.roll_back();
    throw;
  }
  return false;
}

// Returns nullopt, with the stored snapshot unchanged, if the disk is full.
std::optional<std::uint64_t> StateStore::Impl::commit(const kv::SnapshotWrite& write) {
  // Only small local snapshots are throttled: their changes can wait in memory, whereas the leader
  // waits for each chunk.
  const std::uint64_t version_bytes = delta_bytes(write);
  std::optional<ScopedThrottle> throttle;
  std::optional<ScopedBulkWrite> bulk_write;
  const auto now = std::chrono::steady_clock::now();
  const auto elapsed_ms = static_cast<std::uint64_t>((now - std::exchange(last_commit_at, now)) /
                                                     std::chrono::milliseconds(1));
  const bool is_bulk = version_bytes > throttled_bytes_max ||
                       version_bytes > std::max(bulk_bytes_min, elapsed_ms * throttled_rate_max);
  if (std::holds_alternative<kv::SnapshotDelta>(write) && !is_bulk) {
    throttle.emplace(delta_sleep_max);
  } else {
    bulk_write.emplace();
  }
  WriteResult result;
  const bool is_written = try_writing([&] {
    if (const auto* chunk = std::get_if<kv::SnapshotChunk>(&write);
        chunk != nullptr && chunk->first) {
      // The new snapshot may need the space of an abandoned one.
      has_stale_generations = std::exchange(incoming.receiving, false) || has_stale_generations;
      while (delete_stale_generations() || verified->files.delete_unused_file()) {
      }
    }
    collect_overdue_garbage(version_bytes);
    Transaction transaction(verified->database);
    result = std::visit([this](const auto& content) { return save(content); }, write);
    verified->files.commit(transaction);
  });
  if (!is_written) {
    return std::nullopt;
  }
  const std::uint64_t bytes = result.bytes;
  on_committed(write, std::move(result));
  return bytes;
}

// Also returns false if the disk is full; a later call retries.
bool StateStore::Impl::run_maintenance(std::uint64_t garbage_bytes_min) {
  const ScopedThrottle throttle(maintenance_sleep_max);
  bool has_more = false;
  try_writing([&] { has_more = collect_garbage(garbage_bytes_min); });
  try_writing([&] { has_more = has_more || vacuum_step(garbage_bytes_min > 0); });
  return has_more;
}

bool StateStore::Impl::collect_garbage(std::uint64_t garbage_bytes_min) {
  const bool has_more =
      verified->files.delete_unused_file() || delete_stale_generations() ||
      collector->step(verified->row.metadata.revisions.compacted, garbage_bytes_min);
  if (!has_more) {
    bytes_since_collected = 0;
  }
  return has_more;
}

// A full disk is left for the delta to report, because the delta may still fit.
void StateStore::Impl::collect_overdue_garbage(std::uint64_t bytes) {
  bytes_since_collected += bytes;
  try_writing([&] {
    for (std::uint64_t covered = 0; covered < bytes && bytes_since_collected > overdue_bytes;
         covered += bytes_per_overdue_step) {
      collect_garbage(default_garbage_bytes_min);
    }
  });
}

void StateStore::Impl::on_committed(const kv::SnapshotWrite& write, WriteResult result) {
  if (std::holds_alternative<kv::SnapshotDelta>(write)) {
    collector->add(result.usage);
  } else {
    if (result.incoming.generation != incoming.generation) {
      incoming_usage = {};
    }
    incoming_usage.add(result.usage);
  }
  incoming = result.incoming;
  if (!result.row) {
    return;
  }
  if (result.row->generation != verified->row.generation) {
    collector.emplace(verified->statements,
                      verified->files,
                      result.row->generation,
                      std::exchange(incoming_usage, {}));
    has_stale_generations = true;
  }
  verified->row = std::move(*result.row);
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

// May commit the caller's transaction and begin another. That keeps the delta atomic, because
// startup ignores blocks that are newer than the revision in the `snapshot` row.
BlockUsage StateStore::Impl::save_versions(const kv::SnapshotDelta& delta) {
  const std::uint64_t generation = verified->row.generation;
  const std::uint64_t first_number = collector->next_block_number();
  verified->statements.delete_blocks_from.bind(generation, first_number).run();
  BlockWriter writer(verified->statements, verified->files, {generation, first_number});
  std::uint64_t committed_bytes = 0;
  const std::vector<bool> is_unreachable = find_unreachable(delta);
  for (std::size_t i = 0; const kv::KeyVersion& version : delta.versions) {
    if (writer.row_bytes() - committed_bytes >= transaction_bytes_max) {
      committed_bytes = writer.row_bytes();
      verified->database.execute("COMMIT");
      verified->database.execute("BEGIN IMMEDIATE");
    }
    if (!is_unreachable[i++] && version.revision() > verified->row.metadata.revisions.current) {
      writer.add(version);
    }
  }
  writer.flush();
  return writer.usage();
}

StateStore::Impl::WriteResult StateStore::Impl::save(const kv::SnapshotDelta& delta) {
  WriteResult result{.row = {}, .incoming = incoming, .usage = save_versions(delta)};
  result.bytes = result.usage.bytes;
  const std::uint64_t generation = verified->row.generation;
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
  WriteResult result{.row = {}, .incoming = incoming};
  if (chunk.first) {
    result.incoming = {.generation = std::max(incoming.generation, verified->row.generation) + 1,
                       .receiving = true};
  }
  ensure(result.incoming.receiving, "a snapshot transfer begins with its first chunk");
  for (const kv::StateRecord& record : chunk.records) {
    write_record(verified->statements, result.incoming.generation, record.name, record.bytes);
    result.bytes += kv::approximate_record_bytes(record.name, record.bytes);
  }
  BlockWriter writer(verified->statements,
                     verified->files,
                     {result.incoming.generation, chunk.first ? 0 : incoming_usage.next_number});
  for (const kv::KeyValue& kv : chunk.kvs) {
    writer.add({.key = kv.key, .versioned = kv.versioned});
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    writer.add(change);
  }
  writer.flush();
  result.usage = writer.usage();
  result.bytes += result.usage.bytes;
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
  verified->files.keep_only(current);
  Transaction transaction(verified->database);
  bool deleted = false;
  PreparedStatements& statements = verified->statements;
  for (Statement* statement : {&statements.delete_older_records,
                               &statements.delete_newer_records,
                               &statements.delete_older_blocks,
                               &statements.delete_newer_blocks}) {
    statement->bind(current).run();
    deleted = deleted || verified->database.changes() > 0;
  }
  transaction.commit();
  has_stale_generations = deleted;
  return deleted;
}

// Returns some free pages to the file system. Returns false if there are no excess free pages.
bool StateStore::Impl::vacuum_step(bool keeps_spare_pages) {
  const std::int64_t free_pages_limit =
      std::max(free_pages_min, verified->database.query_integer("PRAGMA page_count") / 2);
  if (verified->database.query_integer("PRAGMA freelist_count") <=
      (keeps_spare_pages ? free_pages_limit : 0)) {
    return false;
  }
  verified->database.execute("PRAGMA incremental_vacuum(64)");
  return true;
}

StateStore StateStore::open(DataDirectory& directory,
                            const raft::Identity& identity,
                            Position log_base,
                            std::uint64_t memory_max) {
  if (!has_state_database(directory, log_base)) {
    create_state_database(directory, identity);
  }
  return StateStore(std::make_unique<Impl>(
      directory, open_and_upgrade_state(directory, identity, log_base, memory_max)));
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
  } catch (const kv::DamagedValueError&) {
    throw;
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->directory.path_of("state.db"), error);
  }
}

bool StateStore::run_maintenance(std::uint64_t garbage_bytes_min) {
  try {
    return impl_->run_maintenance(garbage_bytes_min);
  } catch (const kv::DamagedValueError&) {
    throw;
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->directory.path_of("state.db"), error);
  }
}

ValueFiles::Usage StateStore::value_usage() const { return impl_->verified->files.usage(); }

replica::RecoveredState Stores::release_recovered() {
  return {log.release_recovered(), std::move(snapshot)};
}

Stores open_stores(DataDirectory& directory, log::LogStore log, std::uint64_t memory_max) {
  StateStore state = StateStore::open(directory, log.identity(), log.base(), memory_max);
  kv::Snapshot snapshot = state.release_recovered();
  log.align_with_snapshot(snapshot.metadata.position);
  return {std::move(log), std::move(state), std::move(snapshot)};
}

bool verify_stores(DataDirectory& directory,
                   const NodeId& expected_node,
                   std::uint64_t memory_max) {
  const std::unique_ptr<log::VerifiedLog> log = log::open_and_verify_log(directory, expected_node);
  const Position base = log->recovered.base;
  const Position end = log::last_position(log->recovered);
  if (!has_state_database(directory, base)) {
    return end.index.value > 0;
  }
  if (!directory.read("state.db-journal", 1).value_or("").empty()) {
    return end.index.value > 0;  // Opening state.db would roll a transaction back.
  }
  const std::unique_ptr<VerifiedState> state =
      open_and_verify_state(directory, log->identity, base, memory_max);
  return end.index.value > 0 || state->row.metadata.position.index.value > 0;
}

}  // namespace graftd::store::state
