#include "store/log/log.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/command.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/failed_write.hpp"
#include "store/file.hpp"
#include "store/log/files.hpp"
#include "store/log/incarnations_file.hpp"
#include "store/log/recovery.hpp"
#include "store/log/repair.hpp"
#include "store/log/tables.hpp"
#include "store/log/wal_check.hpp"

#include <algorithm>
#include <functional>
#include <random>
#include <stdexcept>
#include <tuple>
#include <utility>

namespace graftd::store::log {

namespace {

constexpr std::size_t wal_page_bytes = page_bytes(Journal::wal);
// A checkpoint copies the new entries. It is worthwhile if the WAL is this many times larger, as it
// is after many small commits, and if it is small enough to delay the next write only briefly.
constexpr std::uint64_t checkpoint_gain_min = 2;
constexpr std::uint64_t checkpoint_bytes_max = 4 << 20;
// The WAL size (128 MiB) at which a write performs a checkpoint whatever it costs.
constexpr int wal_pages_max = 32768;
// A checkpoint that a full disk has prevented is tried again after this many pages.
constexpr int retry_pages = 1024;
// On a nearly full disk, a segment ends once its files have this size, so that they can be freed.
constexpr std::uint64_t scarce_segment_bytes = 256 << 10;
// The log is quiet if it has fewer writes than this while a segment is scrubbed.
constexpr std::uint64_t quiet_writes_max = 100;

// A new segment exists twice until its WAL is checkpointed, and its pages may be half empty.
std::uint64_t room_for_segment(std::span<const Entry> entries) {
  std::uint64_t bytes = scarce_segment_bytes;
  for (const Entry& entry : entries) {
    const std::uint64_t size = approximate_bytes(entry);
    bytes += size + std::min<std::uint64_t>(size, wal_page_bytes);
  }
  return 2 * bytes;
}

// Runs `write`, and returns false if it fails because the disk is full.
bool try_with_space(const std::function<void()>& write) {
  try {
    write();
    return true;
  } catch (const NoSpaceError&) {
    return false;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    return false;
  }
}

// Makes the next reads of the segment's database go to the device.
void release_page_cache(const DataDirectory& directory, Segment& segment) {
  const std::string name = segment_file(segment.row.segment);
  if (segment.file == nullptr) {
    segment.file = directory.open_for_reading(name);
  }
  segment.file->release_cache();
}

}  // namespace

struct LogStore::Impl {
  Impl(DataDirectory& directory_, std::unique_ptr<VerifiedLog> log_)
      : directory(directory_),
        log(std::move(log_)),
        base(log->recovered.base),
        commit_index(log->recovered.commit) {
    segment_bytes =
        wal_page_bytes * static_cast<std::uint64_t>(database().query_integer("PRAGMA page_count"));
    checkpoint_threshold = log->needs_checkpoint ? 0 : wal_pages_max;
    directory.remove(synced_file);
    try_with_space([&] {
      synced = directory.create_for_writing(synced_file);
      synced->write(0, encode_synced_file(log->identity.storage_id, row(), commit_index));
      synced->sync();  // Later writes change no metadata.
    });
    synced_writes = row().writes;
  }

  // Performs a clean shutdown. If a step fails, the next start recovers as after a crash. The
  // current WAL is truncated last, because startup rejects an empty WAL unless the `identity` file
  // records a clean shutdown.
  ~Impl() {
    if (has_displaced_database()) {
      return;  // A checkpoint would move the entries of an intact WAL into a file that is gone.
    }
    try {
      record_segment();
      release_space();
      if (log->previous && can_checkpoint(directory, *log->previous)) {
        log->previous->database.checkpoint_and_truncate_wal();
        log->previous.reset();
      }
      if (log->previous || !can_checkpoint(directory, *log->current)) {
        return;
      }
      database().checkpoint();
      write_identity_file(directory, *log, LogUse::closed);
      database().checkpoint_and_truncate_wal();
    } catch (const std::exception&) {
      return;
    }
  }

  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  Database& database() const { return log->current->database; }

  PreparedStatements& statements() const { return log->current->statements; }

  HardStateRow& row() const { return log->current->row; }

  std::string path() const { return directory.path_of(segment_file(row().segment)); }

  bool needs_previous() const { return log->first_in_current > base.index.next(); }

  bool has_displaced_database() const;
  bool commit(const raft::LogWrite& write);
  void run_maintenance(int pages, int delay_pages);
  void release_space();
  void shrink(Index saved);
  void begin_segment();
  void switch_to(std::unique_ptr<Segment> next, Index first);
  void record_segment();
  void replace_files(const raft::LogWrite& write);
  bool scrub_segment(Segment& segment, std::uint64_t bytes);
  void checkpoint();
  void execute(const raft::LogWrite& write);
  Position position_at(Index index) const;
  void set_base(Position to);
  void truncate_from(Index from);
  void append(std::span<const Entry> entries);

  DataDirectory& directory;
  std::unique_ptr<VerifiedLog> log;
  Position base;
  Index commit_index;                        // The highest raft::LogWrite::commit.
  std::uint64_t segment_bytes = 0;           // The size of the entries in the current segment.
  std::uint64_t wal_entry_bytes = 0;         // The part of that added since the last checkpoint.
  int checkpoint_threshold = wal_pages_max;  // In WAL pages.
  int maintenance_postponed_until = 0;       // In WAL pages; 0 unless it has been postponed.
  int recorded_wal_pages = 0;  // The part of the WAL that the `identity` file vouches for.
  // True from a checkpoint until the next commit, which must call rewrite_metadata_rows().
  bool wal_is_new = false;
  bool is_identity_file_stale = false;  // It names the previous segment.
  std::shared_ptr<File> synced;         // Null if the disk was full at the start.
  std::uint64_t synced_writes = 0;

  // A pass covers what the two segments had when it reached each of them.
  struct ScrubProgress {
    std::uint64_t last_segment = 0;
    std::uint64_t segment = 0;
    std::uint64_t writes_at_start = 0;
    std::size_t frames_left = SIZE_MAX;
    Index last_entry_left{json_safe_limit};
  };

  std::optional<ScrubProgress> scrubbed;
};

bool LogStore::Impl::has_displaced_database() const {
  const auto is_displaced = [this](const Segment* segment) {
    if (segment == nullptr) {
      return false;
    }
    const auto& [name, inode] = *segment->inodes.begin();  // The database sorts before its WAL.
    return directory.is_displaced(name, inode);
  };
  return is_displaced(log->current.get()) || is_displaced(log->previous.get());
}

// Returns false, with the log unchanged, if the disk is full.
bool LogStore::Impl::commit(const raft::LogWrite& write) {
  const auto old = std::tuple(row(), base, log->first_in_current);
  if (!try_with_space([&] { execute(write); })) {
    std::tie(row(), base, log->first_in_current) = old;
    release_space();
    // The failed write may have left frames past the end of the WAL, which would look like a
    // corrupt transaction after a crash. Force a checkpoint after the next successful write.
    checkpoint_threshold = 0;
    return false;
  }
  commit_index = std::max(commit_index, write.commit);
  wal_is_new = wal_is_new && !write.changes_log();
  if (database().wal_pages() >= checkpoint_threshold) {
    checkpoint();
  }
  return true;
}

// The other file may take space although it is closed, if a full disk has prevented its reuse.
void LogStore::Impl::release_space() {
  if (!needs_previous() && !is_identity_file_stale) {
    log->previous.reset();
    try_with_space([&] { discard_previous_segment(directory, *log); });
  }
}

void LogStore::Impl::shrink(Index saved) {
  if (saved > base.index && saved <= row().end.index) {
    commit({.compact_to = position_at(saved)});
  }
  release_space();
  const std::string name = segment_file(row().segment);
  if (!needs_previous() && !is_identity_file_stale &&
      directory.file_size(name) + directory.file_size(name + "-wal") >= scarce_segment_bytes) {
    begin_segment();
    release_space();
  }
}

void LogStore::Impl::run_maintenance(int pages, int delay_pages) {
  const auto wal_bytes = static_cast<std::uint64_t>(database().wal_pages()) * wal_page_bytes;
  const auto bytes_min = static_cast<std::uint64_t>(pages) * wal_page_bytes;
  if (database().wal_pages() < maintenance_postponed_until || is_identity_file_stale) {
    return;
  }
  const bool was_postponed = maintenance_postponed_until != 0;
  maintenance_postponed_until = 0;
  const bool is_segment_due = segment_bytes >= bytes_min && !needs_previous();
  const bool is_checkpoint_due =
      wal_bytes >= bytes_min &&
      wal_entry_bytes <= std::min(checkpoint_bytes_max, wal_bytes / checkpoint_gain_min);
  if ((is_segment_due || is_checkpoint_due) && delay_pages > 0 && !was_postponed) {
    maintenance_postponed_until = database().wal_pages() + delay_pages;
  } else if (is_segment_due) {
    begin_segment();
  } else if (is_checkpoint_due) {
    checkpoint();
  } else if (database().wal_pages() >= recorded_wal_pages + 2 * pages) {
    // A WAL that is cut between two transactions looks valid. This limits what can go unnoticed.
    recorded_wal_pages = database().wal_pages();
    try_with_space([&] { write_identity_file(directory, *log, LogUse::open); });
  }
}

// The other file is reused if it is open, because an fsync of a WAL that grows takes twice as long
// as one of a WAL that is overwritten. It gets its number only when there is no way back.
void LogStore::Impl::begin_segment() {
  const HardStateRow next_row{row().hard_state, row().end, row().segment + 1, row().writes};
  std::unique_ptr<Segment> next = std::move(log->previous);
  const auto initialize = [&](Database& empty) {
    create_tables(empty, log->identity, {next_row.hard_state, next_row.end}, base, {});
  };
  const bool is_created = try_with_space([&] {
    if (next) {
      next->database.clear();
      next->database.checkpoint();
      initialize(next->database);
    } else {
      create_database(directory, segment_file(next_row.segment), Journal::wal, initialize);
      next = open_segment(directory, next_row.segment);
    }
  });
  if (!is_created) {
    maintenance_postponed_until = database().wal_pages() + retry_pages;
    return;
  }
  next->row = next_row;
  switch_to(std::move(next), next_row.end.index.next());
}

void LogStore::Impl::switch_to(std::unique_ptr<Segment> next, Index first) {
  log->previous = std::exchange(log->current, std::move(next));
  log->first_in_current = first;
  segment_bytes = 0;
  wal_entry_bytes = 0;
  checkpoint_threshold = wal_pages_max;
  maintenance_postponed_until = 0;
  recorded_wal_pages = 0;
  is_identity_file_stale = true;
  try_with_space([&] { record_segment(); });
}

// Until this has succeeded, the new segment has no entries, so a start may use either.
void LogStore::Impl::record_segment() {
  if (is_identity_file_stale) {
    Transaction transaction(database());
    rewrite_metadata_rows(statements(), log->identity, row(), base);
    transaction.commit();
    write_identity_file(directory, *log, LogUse::open);
    wal_is_new = false;
    is_identity_file_stale = false;
  }
}

// If the disk is full, the checkpoint is postponed. The data is durable in the WAL, which keeps
// growing.
void LogStore::Impl::checkpoint() {
  if (can_checkpoint(directory, *log->current) &&
      try_with_space([&] { database().checkpoint(); })) {
    checkpoint_threshold = wal_pages_max;
    maintenance_postponed_until = 0;
    recorded_wal_pages = 0;
    wal_entry_bytes = 0;
    wal_is_new = true;
  } else {
    maintenance_postponed_until = database().wal_pages() + retry_pages;
    checkpoint_threshold = maintenance_postponed_until;
  }
}

// No old file changes until the new one is durable. From then on there is no way back, because the
// next start would install it.
void LogStore::Impl::replace_files(const raft::LogWrite& write) {
  if (directory.free_bytes() < room_for_segment(write.entries)) {
    throw NoSpaceError("no room for a copy of the log");
  }
  const HardStateRow next_row{
      write.hard_state.value_or(row().hard_state),
      write.entries.empty() ? *write.reset : position_of(write.entries.back()),
      row().segment + 1,
      row().writes + 1};
  const std::string name = segment_file(next_row.segment) + rewritten_suffix;
  create_database(directory, name, Journal::wal, [&](Database& empty) {
    create_tables(empty, log->identity, next_row, *write.reset, write.entries);
  });
  log->previous.reset();
  base = *write.reset;
  try {
    install_rewritten_log(directory, {log->identity, next_row.segment, next_row.writes});
    switch_to(open_segment(directory, next_row.segment), base.index.next());
  } catch (const NoSpaceError& error) {
    abort_on_failed_write(directory.path_of(name), error);
  }
  log->previous.reset();
  release_space();

  scrubbed.reset();
}

// Both the frames and the entries are read backward, so that writes cannot prolong a pass.
bool LogStore::Impl::scrub_segment(Segment& segment, std::uint64_t bytes) {
  if (scrubbed->frames_left == SIZE_MAX) {
    release_page_cache(directory, segment);
  }
  std::size_t& frames = scrubbed->frames_left;
  frames = std::min(frames, static_cast<std::size_t>(segment.database.wal_pages()));
  if (frames > 0) {
    const std::string name = segment_file(segment.row.segment) + "-wal";
    const std::size_t end = frames;
    frames -= std::min(frames, bytes / wal_page_bytes + 1);
    verify_wal_frames(*directory.open_for_reading(name), wal_page_bytes, frames, end);
    if (frames > 0) {
      return false;
    }
  }
  segment.database.release_cache();
  Statement rows(segment.database,
                 "SELECT idx, term, log_hash, payload, checksum FROM entry WHERE idx > ? AND idx "
                 "<= ? ORDER BY idx DESC");
  for (rows.bind(base.index.value, scrubbed->last_entry_left.value); rows.step();) {
    const Entry entry{{rows.integer(0)}, {rows.integer(1)}, {rows.integer(2)}, rows.blob(3)};
    if (row_checksum(entry).value != rows.integer(4)) {
      throw CorruptionError("entry " + std::to_string(entry.index.value) +
                            " does not match its checksum");
    }
    scrubbed->last_entry_left = entry.index.prev();
    bytes -= std::min<std::uint64_t>(bytes, approximate_bytes(entry));
    if (bytes == 0) {
      return false;
    }
  }
  verify_header(segment.database, Journal::wal);
  check_format(segment.database);
  PreparedStatements fresh{segment.database};  // An exception leaves a statement unfinished.
  read_identity(fresh.read_identity);
  read_base(fresh.read_base);
  read_hard_state(fresh.read_hard_state);
  // This cannot be split, and would delay a busy log, whose segments are short-lived anyway.
  if (row().writes - scrubbed->writes_at_start < quiet_writes_max) {
    check_page_integrity(segment.database);
  }
  segment.database.release_cache();
  return true;
}

void LogStore::Impl::execute(const raft::LogWrite& write) {
  if (write.peer_incarnations || write.integrity_record) {
    IncarnationsFile& file = log->incarnations;
    file.peers = write.peer_incarnations.value_or(file.peers);
    file.integrity_record = write.integrity_record.value_or(file.integrity_record);
    write_incarnations_file(directory, log->identity, file);
  }
  if (write.replaces_files) {
    return replace_files(write);
  }
  if (!write.changes_log()) {
    return;
  }
  record_segment();
  Transaction transaction(database());
  if (write.reset) {
    statements().truncate_from.bind(std::uint64_t{0}).run();
    set_base(row().end = *write.reset);
    log->first_in_current = base.index.next();
  }
  if (write.truncate_from) {
    truncate_from(*write.truncate_from);
  }
  append(write.entries);
  if (write.compact_to && write.compact_to->index > base.index) {
    ensure(write.compact_to->index <= row().end.index,
           "the compaction target is an entry of the log");
    set_base(*write.compact_to);
  }
  if (write.hard_state) {
    row().hard_state = *write.hard_state;
  }
  ++row().writes;
  if (wal_is_new) {
    rewrite_metadata_rows(statements(), log->identity, row(), base);
  } else {
    write_hard_state_row(statements(), row());
  }
  transaction.commit();
}

Position LogStore::Impl::position_at(Index index) const {
  Segment& segment = index < log->first_in_current ? *log->previous : *log->current;
  Statement& query = segment.statements.read_position.bind(index.value);
  ensure(query.step(), "the log has no gaps");
  const Position position{{query.integer(0)}, {query.integer(1)}, {query.integer(2)}};
  query.reset();
  return position;
}

// The entries up to the base remain until their segment is reused.
void LogStore::Impl::set_base(Position to) {
  write_base_row(statements(), to);
  base = to;
}

// `from` may be past the end, if the entries to remove were appended and truncated within one batch
// and so never written. The previous segment is not changed: its entries count only up to the
// first one in the current segment, or else up to the end of the log.
void LogStore::Impl::truncate_from(Index from) {
  ensure(from > base.index, "truncation starts after the base of the log");
  if (from > row().end.index) {
    return;
  }
  statements().truncate_from.bind(from.value).run();
  log->first_in_current = std::min(log->first_in_current, from);
  row().end = from.prev() == base.index ? base : position_at(from.prev());
}

// Checks the invariants that open() verifies, so that a log that it would reject is never written.
void LogStore::Impl::append(std::span<const Entry> entries) {
  for (const Entry& entry : entries) {
    ensure(entry.index == row().end.index.next(), "an appended entry has the next index");
    ensure(entry.term >= row().end.term, "terms never decrease along the log");
    ensure(entry.log_hash == next_log_hash(row().end.log_hash, entry.term, entry.payload),
           "an appended entry continues the log hash");
    row().end = position_of(entry);
    segment_bytes += approximate_bytes(entry);
    wal_entry_bytes += approximate_bytes(entry);
  }
  append_entries(statements(), entries);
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

NodeId LogStore::stored_node_id(const DataDirectory& directory) {
  try {
    return read_node_id(directory);
  } catch (const StoreError&) {
    if (const std::optional<Remains> remains = read_remains(directory)) {
      return remains->owner.identity.node;
    }
    throw;
  }
}

LogStore LogStore::create(DataDirectory& directory,
                          raft::Identity identity,
                          const raft::RecoveredLog& initial) {
  const Incarnation min_previous = std::exchange(identity.incarnation, Incarnation{});
  create_database(directory, segment_file(0), Journal::wal, [&](Database& database) {
    create_tables(database,
                  identity,
                  {initial.hard_state, last_position(initial)},
                  initial.base,
                  initial.entries);
  });
  return open(directory, identity.node, min_previous);
}

LogStore LogStore::open(DataDirectory& directory,
                        const NodeId& expected_node,
                        Incarnation min_previous,
                        std::uint64_t memory_max) {
  directory.check_format();
  if (const std::optional<IdentityFile> identity_file = read_identity_file(directory)) {
    install_rewritten_log(directory, *identity_file);
  }
  std::unique_ptr<VerifiedLog> log = open_and_verify_log(directory, expected_node, memory_max);
  begin_incarnation(directory, *log, min_previous);
  return LogStore(std::make_unique<Impl>(directory, std::move(log)));
}

LogStore::LogStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

LogStore::~LogStore() = default;
LogStore::LogStore(LogStore&&) noexcept = default;
LogStore& LogStore::operator=(LogStore&&) noexcept = default;

const raft::Identity& LogStore::identity() const { return impl_->log->identity; }

Position LogStore::base() const { return impl_->base; }

const raft::RecoveredLog& LogStore::recovered() const { return impl_->log->recovered; }

const std::string& LogStore::loss() const { return impl_->log->loss; }

raft::RecoveredLog LogStore::release_recovered() {
  return std::exchange(impl_->log->recovered, raft::RecoveredLog());
}

void LogStore::align_with_snapshot(const Position& snapshot_position) {
  raft::RecoveredLog& recovered = impl_->log->recovered;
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
  raft::Identity& identity = impl_->log->identity;
  identity.cluster = {};
  try {
    write_identity_file(impl_->directory, *impl_->log, LogUse::open);
    identity.cluster = cluster;
    Transaction transaction(impl_->database());
    write_identity_row(impl_->statements(), identity);
    impl_->append(write.entries);
    impl_->row().hard_state = write.hard_state.value();
    write_hard_state_row(impl_->statements(), impl_->row());
    transaction.commit();
    impl_->log->incarnations = {impl_->log->incarnations.peers};
    write_incarnations_file(impl_->directory, identity, impl_->log->incarnations);
    write_identity_file(impl_->directory, *impl_->log, LogUse::open);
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
  if (write.empty()) {
    return true;
  }
  try {
    return !find_displaced_file() && impl_->commit(write);
  } catch (const std::runtime_error& error) {
    if (const auto* sqlite = dynamic_cast<const SqliteError*>(&error);
        sqlite != nullptr && sqlite->suggests_damage() && !write.replaces_files) {
      throw CorruptionError(impl_->path() + " is damaged: " + error.what());
    }
    abort_on_failed_write(impl_->path(), error);
  }
}

std::optional<std::string> LogStore::find_displaced_file() const {
  const DataDirectory& directory = impl_->directory;
  if (directory.is_displaced()) {
    return directory.path();
  }
  for (const Segment* segment : {impl_->log->current.get(), impl_->log->previous.get()}) {
    if (segment == nullptr) {
      continue;
    }
    for (const auto& [name, inode] : segment->inodes) {
      if (directory.is_displaced(name, inode)) {
        return directory.path_of(name);
      }
    }
  }
  return std::nullopt;
}

void LogStore::release_space(Index saved) {
  if (find_displaced_file()) {
    return;
  }
  try {
    impl_->shrink(saved);
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->path(), error);
  }
}

void LogStore::run_maintenance(int pages, int delay_pages) {
  try {
    impl_->run_maintenance(pages, delay_pages);
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(impl_->path(), error);
  }
}

void LogStore::record_synced() {
  const HardStateRow& row = impl_->row();
  const bool is_idle = impl_->synced_writes == row.writes;
  impl_->synced_writes = row.writes;
  if (is_idle || impl_->synced == nullptr) {
    return impl_->database().release_cache();  // An idle page could be damaged, and then written.
  }
  try {
    try_with_space([&] {
      impl_->synced->write(0, encode_synced_file(identity().storage_id, row, impl_->commit_index));
    });
    impl_->synced->release_cache();
  } catch (const StoreError& error) {
    abort_on_failed_write(impl_->synced->path(), error);
  }
}

LogStore::ScrubResult LogStore::scrub(std::uint64_t bytes) {
  const VerifiedLog& log = *impl_->log;
  if (bytes == 0 || find_displaced_file()) {
    return {};
  }
  const std::uint64_t newest = log.current->row.segment;
  const std::uint64_t oldest = impl_->needs_previous() ? newest - 1 : newest;
  std::optional<Impl::ScrubProgress>& progress = impl_->scrubbed;
  if (!progress || progress->segment < oldest) {
    progress = Impl::ScrubProgress{
        progress ? progress->last_segment : newest, oldest, log.current->row.writes};
  }
  try {
    if (progress->segment <= progress->last_segment &&
        impl_->scrub_segment(progress->segment == newest ? *log.current : *log.previous, bytes)) {
      progress = Impl::ScrubProgress{
          progress->last_segment, progress->segment + 1, log.current->row.writes};
    }
    if (progress->segment <= progress->last_segment || impl_->is_identity_file_stale) {
      return {};
    }
    const char* name = repair_small_file(impl_->directory, *impl_->log);
    progress.reset();
    return {true, name != nullptr ? impl_->directory.path_of(name) + " is damaged" : "", true};
  } catch (const StoreError&) {
    return {};  // A lack of descriptors, for example, is no damage.
  } catch (const std::runtime_error& error) {
    const std::string name = segment_file(std::exchange(progress, std::nullopt)->segment);
    return {true, impl_->directory.path_of(name) + " is damaged: " + error.what()};
  }
}

}  // namespace graftd::store::log
