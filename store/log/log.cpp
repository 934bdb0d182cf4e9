#include "store/log/log.hpp"

#include "core/ensure.hpp"
#include "core/kv/command.hpp"
#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/log/files.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <utility>

namespace graftd::store::log {

namespace {

// The WAL size (4 MiB) at which a write performs the checkpoint itself. It is reached only if
// maybe_checkpoint() is not called or a single write is very large.
constexpr int wal_pages_max = 1024;

// The free pages (16 MiB) that are kept for future entries. Beyond this, each compaction returns a
// few pages to the file system.
constexpr std::int64_t free_pages_max = 4096;
// A compaction that frees many pages shows that the log is growing quickly and will soon reuse
// them, so it keeps this many more for each. Shrinking the file moves pages that are in use, which
// writes each of them two more times.
constexpr std::int64_t kept_pages_per_freed_page = 8;

}  // namespace

struct LogStore::Impl {
  Impl(DataDirectory& directory_, std::unique_ptr<VerifiedLog> log_)
      : directory(directory_), log(std::move(log_)) {
    const raft::RecoveredLog& recovered = log->stored.recovered;
    row = {.hard_state = recovered.hard_state, .end = last_position(recovered)};
    base = recovered.base;
  }

  // Performs a clean shutdown. If a step fails, the next start recovers as after a crash. The WAL
  // is truncated last, because startup rejects an empty WAL unless the `identity` file records a
  // clean shutdown.
  ~Impl() {
    try {
      log->database.checkpoint();
      write_identity_file(directory,
                          {.identity = identity(),
                           .clean_shutdown = true,
                           .rows_digest = compute_rows_digest(log->database)});
      log->database.checkpoint_and_truncate_wal();
    } catch (const std::exception&) {
      return;
    }
  }

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  raft::Identity& identity() { return log->stored.identity; }

  std::string path() const { return directory.path_of("raft.db"); }

  bool commit(const raft::LogWrite& write);
  void maybe_checkpoint(int wal_pages);
  void execute(const raft::LogWrite& write);
  void checkpoint();
  void reset(Position to);
  void truncate_from(Index from);
  void compact(Position to);
  void append(std::span<const Entry> entries);

  DataDirectory& directory;
  std::unique_ptr<VerifiedLog> log;
  HardStateRow row;  // The current term, vote and last position.
  Position base;
  int checkpoint_threshold = wal_pages_max;  // In WAL pages.
  // True from a checkpoint until the next commit, which must call rewrite_metadata_rows().
  bool wal_is_new = false;
};

// Returns false, with the log unchanged, if the disk is full.
bool LogStore::Impl::commit(const raft::LogWrite& write) {
  const HardStateRow old_row = row;
  const Position old_base = base;
  try {
    execute(write);
  } catch (const NoSpaceError&) {
    return false;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    row = old_row;
    base = old_base;
    // The failed write may have left frames past the end of the WAL, which would look like a
    // corrupt transaction after a crash. Force a checkpoint after the next successful write.
    checkpoint_threshold = 0;
    return false;
  }
  wal_is_new = wal_is_new && !write.changes_log();
  if (log->database.wal_pages() >= checkpoint_threshold) {
    checkpoint();
  }
  return true;
}

// If a checkpoint has been postponed for lack of space, this threshold rises by the same amount.
void LogStore::Impl::maybe_checkpoint(int wal_pages) {
  const int deferred_pages = std::max(checkpoint_threshold - wal_pages_max, 0);
  if (log->database.wal_pages() >= wal_pages + deferred_pages) {
    checkpoint();
  }
}

// If the disk is full, the checkpoint is postponed. The data is durable in the WAL, which keeps
// growing.
void LogStore::Impl::checkpoint() {
  try {
    log->database.checkpoint();
    checkpoint_threshold = wal_pages_max;
    wal_is_new = true;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    checkpoint_threshold = log->database.wal_pages() + wal_pages_max;
  }
}

void LogStore::Impl::execute(const raft::LogWrite& write) {
  if (write.peer_incarnations) {
    write_incarnations_file(directory, identity(), *write.peer_incarnations);
  }
  if (!write.changes_log()) {
    return;
  }
  Transaction transaction(log->database);
  if (write.reset) {
    reset(*write.reset);
  }
  if (write.truncate_from) {
    truncate_from(*write.truncate_from);
  }
  append(write.entries);
  if (write.compact_to) {
    compact(*write.compact_to);
  }
  if (write.hard_state) {
    row.hard_state = *write.hard_state;
  }
  if (wal_is_new) {
    rewrite_metadata_rows(log->statements, identity(), row, base);
  } else {
    write_hard_state_row(log->statements, row);
  }
  transaction.commit();
}

void LogStore::Impl::reset(Position to) {
  log->statements.truncate_from.bind(std::uint64_t{0}).run();
  write_base_row(log->statements, to);
  base = to;
  row.end = to;
}

// The replica compacts in small steps, so that the deletion does not delay other writes.
void LogStore::Impl::compact(Position to) {
  ensure(to.index > base.index && to.index <= row.end.index,
         "the compaction target is an entry of the log");
  const std::int64_t free_pages_before = log->database.query_integer("PRAGMA freelist_count");
  log->statements.compact_to.bind(to.index.value).run();
  write_base_row(log->statements, to);
  base = to;
  const std::int64_t free_pages = log->database.query_integer("PRAGMA freelist_count");
  if (free_pages > free_pages_max + kept_pages_per_freed_page * (free_pages - free_pages_before)) {
    log->database.execute("PRAGMA incremental_vacuum(64)");
  }
}

// `from` may be past the end, if the entries to remove were appended and truncated within one batch
// and so never written.
void LogStore::Impl::truncate_from(Index from) {
  ensure(from > base.index, "truncation starts after the base of the log");
  if (from > row.end.index) {
    return;
  }
  log->statements.truncate_from.bind(from.value).run();
  row.end = base;
  if (from.prev() != base.index) {
    Statement& query = log->statements.read_position.bind(from.prev().value);
    ensure(query.step(), "the log has no gaps");
    row.end = {{query.integer(0)}, {query.integer(1)}, {query.integer(2)}};
    query.reset();
  }
}

// Checks the invariants that open() verifies, so that a log that it would reject is never written.
void LogStore::Impl::append(std::span<const Entry> entries) {
  for (const Entry& entry : entries) {
    ensure(entry.index == row.end.index.next(), "an appended entry has the next index");
    ensure(entry.term >= row.end.term, "terms never decrease along the log");
    ensure(entry.log_hash == next_log_hash(row.end.log_hash, entry.term, entry.payload),
           "an appended entry continues the log hash");
    row.end = position_of(entry);
  }
  append_entries(log->statements, entries);
}

StorageId random_storage_id() {
  std::random_device device;
  std::uint64_t id = 0;
  while (id == 0) {
    id = std::uint64_t{device()} << 32 | device();
  }
  return {id};
}

bool LogStore::exists(const DataDirectory& directory) {
  return directory.contains("raft.db") || directory.contains("raft.db-wal") ||
         directory.contains("identity");
}

NodeId LogStore::stored_node_id(const DataDirectory& directory) { return read_node_id(directory); }

LogStore LogStore::create(DataDirectory& directory,
                          raft::Identity identity,
                          const raft::RecoveredLog& initial) {
  const Incarnation min_previous = std::exchange(identity.incarnation, Incarnation{});
  create_log_database(directory, identity, initial);
  return open(directory, identity.node, min_previous);
}

LogStore LogStore::open(DataDirectory& directory,
                        const NodeId& expected_node,
                        Incarnation min_previous) {
  std::unique_ptr<VerifiedLog> log = open_and_verify_log(directory, expected_node);
  begin_incarnation(directory, *log, min_previous);
  return LogStore(std::make_unique<Impl>(directory, std::move(log)));
}

LogStore::LogStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

LogStore::~LogStore() = default;
LogStore::LogStore(LogStore&&) noexcept = default;
LogStore& LogStore::operator=(LogStore&&) noexcept = default;

const raft::Identity& LogStore::identity() const { return impl_->identity(); }

Position LogStore::base() const { return impl_->base; }

raft::RecoveredLog LogStore::release_recovered() {
  return std::exchange(impl_->log->stored.recovered, raft::RecoveredLog());
}

void LogStore::align_with_snapshot(const Position& snapshot_position) {
  raft::RecoveredLog& recovered = impl_->log->stored.recovered;
  std::optional<Position> local;
  if (snapshot_position.index == recovered.base.index) {
    local = recovered.base;
  } else if (snapshot_position.index > recovered.base.index &&
             snapshot_position.index.value - recovered.base.index.value <=
                 recovered.entries.size()) {
    local = position_of(
        recovered.entries[snapshot_position.index.value - recovered.base.index.value - 1]);
  }
  if (local != snapshot_position) {
    write({.reset = snapshot_position,
           .truncate_from = {},
           .entries = {},
           .compact_to = {},
           .hard_state = {}});
    recovered.base = snapshot_position;
    recovered.entries.clear();
  }
}

// The cluster ID in the `identity` file is cleared first, because an empty ID matches any cluster.
// After a crash at any step the node can start, as a member of either the old cluster or the new
// one.
void LogStore::force_new_cluster(const ClusterId& cluster, const raft::LogWrite& write) {
  raft::Identity& identity = impl_->identity();
  identity.cluster = {};
  try {
    write_identity_file(impl_->directory, {.identity = identity, .clean_shutdown = false});
    identity.cluster = cluster;
    Transaction transaction(impl_->log->database);
    write_identity_row(impl_->log->statements, identity);
    impl_->append(write.entries);
    impl_->row.hard_state = write.hard_state.value();
    write_hard_state_row(impl_->log->statements, impl_->row);
    transaction.commit();
    write_identity_file(impl_->directory, {.identity = identity, .clean_shutdown = false});
  } catch (const std::exception& error) {
    abort_on_failed_write(impl_->path(), error);
  }
}

void LogStore::write(const raft::LogWrite& write) {
  if (!try_write(write)) {
    abort_on_failed_write(impl_->path(), std::runtime_error("no space left on device"));
  }
}

bool LogStore::try_write(const raft::LogWrite& write) {
  try {
    return write.empty() || impl_->commit(write);
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->path(), error);
  }
}

void LogStore::maybe_checkpoint(int wal_pages) {
  try {
    impl_->maybe_checkpoint(wal_pages);
  } catch (const SqliteError& error) {
    abort_on_failed_write(impl_->path(), error);
  }
}

}  // namespace graftd::store::log
