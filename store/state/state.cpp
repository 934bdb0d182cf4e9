#include "store/state/state.hpp"

#include "core/base/ensure.hpp"
#include "core/base/overloaded.hpp"
#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/file.hpp"
#include "store/log/files.hpp"
#include "store/paced_vfs.hpp"
#include "store/state/garbage_collector.hpp"
#include "store/state/recovery.hpp"
#include "store/state/scrub.hpp"
#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <algorithm>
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

using Source = kv::SnapshotChunk::Source;

constexpr const char* incoming_file = "incoming.db";
// Hashing large values is this many times cheaper than decoding rows.
constexpr std::uint64_t value_scrub_factor = 4;

Configuration latest_configuration(const kv::SnapshotMetadata& saved,
                                   const raft::RecoveredLog& log) {
  Configuration latest = saved.configuration;
  for (const Entry& entry : log.entries) {
    if (entry.index > saved.position.index && is_configuration_entry(entry.payload)) {
      latest = decode_configuration_entry(entry.payload).value_or(latest);
    }
  }
  return latest;
}

// Returns what a member whose state.db is unreadable needs to wait for a repair, or nullopt if it
// does not know of another voter.
std::optional<MembersFile> find_repairers(const DataDirectory& directory,
                                          const raft::Identity& identity,
                                          const raft::RecoveredLog& log) {
  std::optional<MembersFile> file = read_members_file(directory, identity.storage_id);
  if (!file) {
    return std::nullopt;
  }
  Position& position = file->metadata.position;
  if (position.index < log.base.index) {
    position = log.base;
  }
  const Configuration latest = latest_configuration(file->metadata, log);
  const std::size_t own_votes = latest.is_voter(identity.node) ? 1U : 0U;
  return latest.voters().size() > own_votes ? file : std::nullopt;
}

// A start verifies all values, but may find them in the page cache. Each start reads another eighth
// of the files from the device, so that restarts before the end of a scrub hide no damage forever.
void release_some_caches(const DataDirectory& directory, Incarnation incarnation) {
  for (const std::string& name : directory.list()) {
    if (is_value_file(name) && digest_of(name, {incarnation.value}).value % 8 == 0) {
      directory.open_for_reading(name)->release_cache();
    }
  }
}

// A new directory gets its state.db after its log, and before the file `members`. A log without
// entries needs no more than an empty one either.
bool may_create_state(const DataDirectory& directory, const raft::RecoveredLog& log) {
  return !directory.contains("state.db") && log.base.index == Index{} &&
         (log.entries.empty() || !directory.contains("members"));
}

StateStore open_with_retries(DataDirectory& directory,
                             const log::LogStore& log,
                             std::uint64_t memory_max,
                             const std::function<bool(const std::string&)>& should_retry) {
  while (true) {
    try {
      return StateStore::open(directory, log.identity(), log.base(), memory_max);
    } catch (const UnreadableFileError& error) {
      if (!should_retry || !should_retry(error.problem)) {
        throw;
      }
    }
  }
}

}  // namespace

struct StateStore::Impl {
  Impl(DataDirectory& directory_, ValueFiles files_, SnapshotRow row_)
      : directory(directory_),
        files(std::move(files_)),
        row(std::move(row_)),
        members(read_members_file(directory, row.storage_id)),
        last_generation(row.generation) {
    recovered.metadata = row.metadata;
    recovered.state_machine.make_cell = values::make_cell;
    remove_incoming();
  }

  // An open state.db.
  struct Current : Tables {
    Current(Impl& store, Database opened, BlockUsage usage)
        : Tables(std::move(opened)),
          collector(statements, store.files, store.row.generation, std::move(usage)),
          scrub(store.directory, *this),
          inode(store.directory.inode_of("state.db")) {}

    GarbageCollector collector;
    DatabaseScrub scrub;
    std::uint64_t inode;
  };

  // A complete snapshot that is being written.
  struct Incoming {
    std::uint64_t generation = 0;
    std::unique_ptr<Tables> tables{};  // Created for the first chunk that has contents.
    BlockUsage usage{};
  };

  template <class Action>
  auto guarded(const Action& action);
  std::optional<std::string> find_displaced_file() const;
  bool try_writing(const std::function<void()>& action);
  std::optional<std::uint64_t> commit(const kv::SnapshotWrite& write);
  bool run_maintenance(std::uint64_t garbage_bytes_min);
  bool collect_garbage(std::uint64_t garbage_bytes_min);
  void collect_overdue_garbage(std::uint64_t bytes);
  BlockUsage save_versions(const kv::SnapshotDelta& delta);
  std::uint64_t save(const kv::SnapshotDelta& delta);
  std::uint64_t save(const kv::SnapshotChunk& chunk);
  std::uint64_t save(const kv::RestoredValues& restored);
  std::uint64_t save(const kv::SharedSnapshotLoad& load);
  kv::Snapshot load_incoming(const kv::SnapshotLoad& load);
  void require_room(std::uint64_t bytes) const;
  void rescue_values(const ValueFiles::ScrubResult& result, std::uint64_t bytes);
  bool scrub_values(std::uint64_t bytes);
  SnapshotRow write_metadata(Tables& tables,
                             std::uint64_t generation,
                             const kv::SnapshotMetadata& metadata);
  void update_members_file(Database& database, const kv::SnapshotMetadata& metadata);
  void begin_incoming(bool is_rewrite);
  void remove_incoming();
  void install_incoming();
  bool vacuum_step(bool keeps_spare_pages);
  bool scrub(std::uint64_t bytes);

  // Returns true if some value files may belong to blocks that state.db does not have.
  bool is_receiving() const { return incoming && incoming->tables != nullptr; }

  Database open_database(const char* name) const {
    return {directory.real_path_of(name), Journal::rollback, paced_vfs()};
  }

  DataDirectory& directory;
  ValueFiles files;
  SnapshotRow row;
  std::optional<MembersFile> members;
  std::uint64_t last_generation;
  kv::Snapshot recovered;
  std::string value_damage;
  std::unique_ptr<Current> current;  // Null while state.db is damaged.
  std::optional<Incoming> incoming;
  std::uint64_t bytes_since_collected = 0;  // Saved since the collector last had nothing to do.
  bool is_scrubbing_values = false;
};

// Turns all damage into a DamageError, and aborts the process after any other failure.
template <class Action>
auto StateStore::Impl::guarded(const Action& action) {
  const std::string path = directory.path_of("state.db");
  std::optional<DamageError> damage;
  try {
    return action();
  } catch (const DamageError& error) {
    damage = error;
  } catch (const values::DamagedValueError& error) {
    damage.emplace(integrity::Fault::values, error.what());
  } catch (const std::runtime_error& error) {
    const auto* sqlite = dynamic_cast<const SqliteError*>(&error);
    if (sqlite != nullptr ? !sqlite->suggests_damage()
                          : dynamic_cast<const CorruptionError*>(&error) == nullptr) {
      abort_on_failed_write(path, error);
    }
    damage.emplace(integrity::Fault::state_file, path + " is damaged: " + error.what());
  }
  files.roll_back();
  if (damage->damage.fault == integrity::Fault::state_file && !damage->damage.is_repaired) {
    current.reset();
  }
  throw *damage;
}

std::optional<std::string> StateStore::Impl::find_displaced_file() const {
  if (current != nullptr && directory.is_displaced("state.db", current->inode)) {
    return directory.path_of("state.db");
  }
  return files.find_displaced_file();
}

// Returns false if `action` has found the disk full. Its last transaction is then rolled back.
bool StateStore::Impl::try_writing(const std::function<void()>& action) {
  if (directory.is_displaced() || find_displaced_file()) {
    return false;
  }
  try {
    action();
    return true;
  } catch (const SqliteError& error) {
    if (!error.is_no_space()) {
      throw;
    }
    files.roll_back();
  } catch (const NoSpaceError&) {
    files.roll_back();
  }
  return false;
}

// Returns nullopt, with the stored snapshot unchanged, if the disk is full.
std::optional<std::uint64_t> StateStore::Impl::commit(const kv::SnapshotWrite& write) {
  collect_overdue_garbage(delta_bytes(write));
  std::optional<std::uint64_t> bytes;
  try_writing([&] { bytes = std::visit([this](const auto& part) { return save(part); }, write); });
  if (const auto* chunk = std::get_if<kv::SnapshotChunk>(&write);
      bytes && chunk != nullptr && chunk->metadata && chunk->source != Source::leader) {
    install_incoming();
  }
  return bytes;
}

// Also returns false if the disk is full; a later call retries.
bool StateStore::Impl::run_maintenance(std::uint64_t garbage_bytes_min) {
  bool has_more = false;
  try_writing([&] { has_more = collect_garbage(garbage_bytes_min); });
  try_writing([&] { has_more = has_more || (current && vacuum_step(garbage_bytes_min > 0)); });
  return has_more;
}

bool StateStore::Impl::collect_garbage(std::uint64_t garbage_bytes_min) {
  const bool has_more =
      files.delete_unused_file() ||
      (current && current->collector.step(row.metadata.revisions.compacted, garbage_bytes_min));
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
      try {
        collect_garbage(default_garbage_bytes_min);
      } catch (const values::DamagedValueError&) {
        files.roll_back();  // The delta must not fail for this. The scrub reports the value.
      }
    }
  });
}

void StateStore::Impl::update_members_file(Database& database,
                                           const kv::SnapshotMetadata& metadata) {
  Statement users(
      database,
      "SELECT 1 FROM metadata WHERE generation = (SELECT generation FROM snapshot) AND name = ?");
  const MembersFile file{
      {metadata.position, metadata.configuration_index, metadata.configuration, {}},
      users.bind(Blob{kv::auth_record_name}).step()};
  if (!members || members->has_users != file.has_users ||
      members->metadata.configuration_index != metadata.configuration_index) {
    write_members_file(directory, row.storage_id, file);
    members = file;
  }
}

SnapshotRow StateStore::Impl::write_metadata(Tables& tables,
                                             std::uint64_t generation,
                                             const kv::SnapshotMetadata& metadata) {
  ensure(metadata.position.index >= row.metadata.position.index,
         "a new snapshot has no lower log index than the stored one");
  SnapshotRow written{generation, row.node, row.storage_id, metadata};
  write_snapshot_row(tables.statements, written);
  update_members_file(tables.database, metadata);
  return written;
}

// May commit the caller's transaction and begin another. That keeps the delta atomic, because
// startup ignores blocks that are newer than the revision in the `snapshot` row.
BlockUsage StateStore::Impl::save_versions(const kv::SnapshotDelta& delta) {
  const std::uint64_t generation = row.generation;
  const std::uint64_t first_number = current->collector.next_block_number();
  current->statements.delete_blocks_from.bind(generation, first_number).run();
  BlockWriter writer(current->statements, files, {generation, first_number}, true);
  std::uint64_t committed_bytes = 0;
  const std::vector<bool> is_unreachable = find_unreachable(delta);
  for (std::size_t i = 0; const kv::KeyVersion& version : delta.versions) {
    if (writer.row_bytes() - committed_bytes >= transaction_bytes_max) {
      committed_bytes = writer.row_bytes();
      current->database.execute("COMMIT");
      current->database.execute("BEGIN IMMEDIATE");
    }
    if (!is_unreachable[i] && version.revision() > row.metadata.revisions.current) {
      writer.add(version);
    }
    ++i;
  }
  writer.flush();
  return writer.usage();
}

std::uint64_t StateStore::Impl::save(const kv::SnapshotDelta& delta) {
  if (current == nullptr) {
    throw CorruptionError("it has not been replaced yet");
  }
  Transaction transaction(current->database);
  const BlockUsage usage = save_versions(delta);
  std::uint64_t written_bytes = usage.bytes;
  for (const auto& [name, bytes] : delta.records) {
    if (bytes) {
      write_record(current->statements, row.generation, name, *bytes);
    } else {
      current->statements.delete_record.bind(row.generation, Blob{name}).run();
    }
    written_bytes += kv::approximate_record_bytes(name, bytes.value_or(""));
  }
  SnapshotRow written = write_metadata(*current, row.generation, delta.metadata);
  files.commit(transaction);
  current->collector.add(usage);
  row = std::move(written);
  return written_bytes;
}

void StateStore::Impl::require_room(std::uint64_t bytes) const {
  if (!files.has_room(bytes)) {
    throw NoSpaceError("the disk has no room for a repair");
  }
}

std::uint64_t StateStore::Impl::save(const kv::RestoredValues& restored) {
  if (current == nullptr) {
    throw CorruptionError("it has not been replaced yet");
  }
  std::uint64_t bytes = 0;
  for (const kv::Value& value : restored.values) {
    bytes += value.size();
  }
  require_room(bytes);
  move_values(current->statements, files, row.generation, files.find_restored(restored.values));
  return bytes;
}

void StateStore::Impl::remove_incoming() {
  incoming.reset();
  for (const char* name : {incoming_file, "incoming.db-journal"}) {
    directory.remove(name);
  }
}

// The new snapshot may need the space of an abandoned one.
void StateStore::Impl::begin_incoming(bool is_rewrite) {
  remove_incoming();
  files.keep_only(row.generation);
  while (files.delete_unused_file()) {
  }
  if (!is_rewrite) {
    ++last_generation;
  }
  incoming = Incoming{is_rewrite ? row.generation : last_generation};
  if (is_rewrite) {
    current.reset();
    files.begin_rewrite();
  }
}

std::uint64_t StateStore::Impl::save(const kv::SnapshotChunk& chunk) {
  const bool is_rewrite = chunk.source == Source::rewrite;
  if (chunk.first) {
    begin_incoming(is_rewrite);
  }
  if (chunk.state_bytes > 0) {
    const ValueFiles::Usage usage = files.usage();
    const std::uint64_t kept_bytes = is_rewrite ? usage.file_bytes - usage.garbage_bytes : 0;
    require_room(chunk.state_bytes - std::min(chunk.state_bytes, kept_bytes));
  }
  ensure(incoming.has_value(), "a snapshot transfer begins with its first chunk");
  if (chunk.records.empty() && chunk.kvs.empty() && chunk.changes.empty() && !chunk.metadata) {
    return 0;
  }
  if (incoming->tables == nullptr) {
    create_state_database(
        directory, {.node = row.node, .storage_id = row.storage_id}, incoming_file);
    incoming->tables = std::make_unique<Tables>(open_database(incoming_file));
  }
  Tables& tables = *incoming->tables;
  Transaction transaction(tables.database);
  std::uint64_t bytes = 0;
  for (const kv::StateRecord& record : chunk.records) {
    write_record(tables.statements, incoming->generation, record.name, record.bytes);
    bytes += kv::approximate_record_bytes(record.name, record.bytes);
  }
  BlockWriter writer(
      tables.statements, files, {incoming->generation, incoming->usage.next_number}, is_rewrite);
  for (const kv::KeyValue& kv : chunk.kvs) {
    writer.add({.key = kv.key, .versioned = kv.versioned});
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    writer.add(change);
  }
  writer.flush();
  SnapshotRow written = row;
  if (chunk.metadata && chunk.source == Source::leader) {
    write_snapshot_row(tables.statements,
                       {incoming->generation, row.node, row.storage_id, *chunk.metadata});
  } else if (chunk.metadata) {
    written = write_metadata(tables, incoming->generation, *chunk.metadata);
  }
  if (chunk.metadata && is_rewrite) {
    files.end_rewrite();
  }
  files.commit(transaction);
  if (chunk.source == Source::leader) {
    files.forget_values(incoming->generation);
  }
  incoming->usage.add(writer.usage());
  row = std::move(written);
  return bytes + writer.usage().bytes;
}

kv::Snapshot StateStore::Impl::load_incoming(const kv::SnapshotLoad& load) {
  incoming->tables.reset();
  const std::unique_ptr<VerifiedState> state =
      load_received_state(directory, open_database(incoming_file));
  if (!load.matches_history(state->state_machine)) {
    throw CorruptionError("its history does not match the leader's digest");
  }
  update_members_file(state->database, state->row.metadata);
  files.take_over(std::move(state->files));
  row = state->row;
  return {row.metadata, std::move(state->state_machine), std::move(state->sessions)};
}

std::uint64_t StateStore::Impl::save(const kv::SharedSnapshotLoad& load) {
  ensure(incoming && incoming->tables != nullptr, "a load follows the last chunk");
  ensure(load->metadata.position.index >= row.metadata.position.index,
         "a new snapshot has no lower log index than the stored one");
  current.reset();
  load->old_store = {};
  files.forget_values(row.generation);
  try {
    load->result = load_incoming(*load);
  } catch (const CorruptionError& error) {
    load->error = std::string("the snapshot failed verification: ") + error.what();
  } catch (const SqliteError& error) {
    load->error = std::string("the snapshot cannot be read: ") + error.what();
  } catch (const NoSpaceError& error) {
    load->error = error.what();
  }
  if (load->result) {
    install_incoming();
  } else {
    begin_incoming(false);  // The reload may need the space.
  }
  return 0;
}

// There is no way back, so any failure aborts the process.
void StateStore::Impl::install_incoming() {
  try {
    BlockUsage usage = std::move(incoming->usage);
    incoming.reset();
    current.reset();
    directory.remove("state.db-journal");
    directory.rename(incoming_file, "state.db");
    remove_incoming();
    current = std::make_unique<Current>(*this, open_database("state.db"), std::move(usage));
    files.keep_only(row.generation);
    files.delete_orphans();
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(directory.path_of("state.db"), error);
  }
}

// Values that can still be read need no other member.
void StateStore::Impl::rescue_values(const ValueFiles::ScrubResult& result, std::uint64_t bytes) {
  const auto move = [&] {
    require_room(bytes);
    move_values(current->statements, files, row.generation, result.endangered);
  };
  try {
    if (!result.endangered.empty() && !try_writing(move)) {
      throw DamageError(integrity::Fault::values,
                        result.problem + ", and the disk has no room for a copy");
    }
  } catch (const StoreError& error) {  // A scrub tolerates failed reads, but not a failed write.
    abort_on_failed_write(directory.path(), error);
  }
  if (result.has_unreadable) {
    throw DamageError(integrity::Fault::values, result.problem);
  }
}

bool StateStore::Impl::scrub_values(std::uint64_t bytes) {
  if (is_receiving()) {
    return false;
  }
  const ValueFiles::ScrubResult result = files.scrub(bytes);
  if (result.problem.empty()) {
    return result.is_complete;
  }
  rescue_values(result, bytes);
  throw DamageError(integrity::Fault::state_file, result.problem, true);
}

bool StateStore::Impl::scrub(std::uint64_t bytes) {
  if (bytes == 0 || current == nullptr || directory.is_displaced() || find_displaced_file()) {
    return false;
  }
  if (!is_scrubbing_values) {
    is_scrubbing_values = current->scrub.step(
        row.generation, current->collector.next_block_number(), static_cast<std::int64_t>(bytes));
  }
  if (!is_scrubbing_values || !scrub_values(value_scrub_factor * bytes)) {
    return false;
  }
  is_scrubbing_values = false;
  if (members && (!reread_from_device(directory, "members") ||
                  !read_members_file(directory, row.storage_id))) {
    write_members_file(directory, row.storage_id, *members);
    throw DamageError(
        integrity::Fault::state_file, directory.path_of("members") + " is damaged", true);
  }
  return true;
}

// Returns some free pages to the file system. Returns false if there are no excess free pages.
bool StateStore::Impl::vacuum_step(bool keeps_spare_pages) {
  const std::int64_t free_pages_limit =
      std::max(free_pages_min, current->database.query_integer("PRAGMA page_count") / 2);
  if (current->database.query_integer("PRAGMA freelist_count") <=
      (keeps_spare_pages ? free_pages_limit : 0)) {
    return false;
  }
  current->database.execute("PRAGMA incremental_vacuum(64)");
  return true;
}

StateStore StateStore::open(DataDirectory& directory,
                            const raft::Identity& identity,
                            Position log_base,
                            std::uint64_t memory_max) {
  release_some_caches(directory, identity.incarnation);
  const auto state = open_and_verify_state(directory, identity, log_base, memory_max);
  state->files.delete_orphans();
  auto impl = std::make_unique<Impl>(directory, std::move(state->files), state->row);
  impl->recovered = {
      state->row.metadata, std::move(state->state_machine), std::move(state->sessions)};
  impl->value_damage = state->value_damage;
  impl->current =
      std::make_unique<Impl::Current>(*impl, std::move(state->database), std::move(state->usage));
  impl->try_writing(
      [&] { impl->update_members_file(impl->current->database, impl->row.metadata); });
  return StateStore(std::move(impl));
}

StateStore StateStore::open_unreadable(DataDirectory& directory,
                                       const raft::Identity& identity,
                                       const kv::SnapshotMetadata& metadata) {
  return StateStore(
      std::make_unique<Impl>(directory,
                             ValueFiles(directory),
                             SnapshotRow{1, identity.node, identity.storage_id, metadata}));
}

StateStore::StateStore(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

StateStore::~StateStore() = default;
StateStore::StateStore(StateStore&&) noexcept = default;
StateStore& StateStore::operator=(StateStore&&) noexcept = default;

kv::Snapshot StateStore::release_recovered() { return std::exchange(impl_->recovered, {}); }

const std::string& StateStore::value_damage() const { return impl_->value_damage; }

std::uint64_t StateStore::write(const kv::SnapshotWrite& write) {
  const std::optional<std::uint64_t> bytes = try_write(write);
  if (!bytes) {
    abort_on_failed_write(impl_->directory.path_of("state.db"),
                          std::runtime_error("no space left on device"));
  }
  return *bytes;
}

std::optional<std::uint64_t> StateStore::try_write(const kv::SnapshotWrite& write) {
  return impl_->guarded([&] { return impl_->commit(write); });
}

bool StateStore::run_maintenance(std::uint64_t garbage_bytes_min) {
  return impl_->guarded([&] { return impl_->run_maintenance(garbage_bytes_min); });
}

bool StateStore::scrub(std::uint64_t bytes) {
  return impl_->guarded([&] {
    try {
      return impl_->scrub(bytes);
    } catch (const StoreError&) {
      return false;  // A lack of descriptors, for example, is no damage.
    }
  });
}

std::optional<std::string> StateStore::find_displaced_file() const {
  return impl_->find_displaced_file();
}

ValueFiles::Usage StateStore::value_usage() const { return impl_->files.usage(); }

replica::RecoveredState Stores::release_recovered() {
  return {log.release_recovered(), std::move(snapshot), damage};
}

Stores open_stores(DataDirectory& directory,
                   log::LogStore log,
                   std::uint64_t memory_max,
                   const std::function<bool(const std::string&)>& should_retry) {
  const raft::Identity& identity = log.identity();
  if (may_create_state(directory, log.recovered())) {
    create_state_database(directory, identity);
  }
  std::optional<StateStore> state;
  std::optional<replica::DamageFound> damage;
  bool knows_users = true;
  try {
    state = open_with_retries(directory, log, memory_max, should_retry);
    if (!state->value_damage().empty()) {
      damage = {integrity::Fault::values, state->value_damage()};
    }
  } catch (const DamagedFileError& error) {
    damage = {integrity::Fault::unreadable, error.problem};
    const std::optional<MembersFile> file = find_repairers(directory, identity, log.recovered());
    if (!file) {
      throw;
    }
    state = StateStore::open_unreadable(directory, identity, file->metadata);
    knows_users = !file->has_users;
  }
  kv::Snapshot snapshot = state->release_recovered();
  log.align_with_snapshot(snapshot.metadata.position);
  return {std::move(log), *std::move(state), std::move(snapshot), damage, knows_users};
}

std::optional<LostWrites> find_lost_writes(const DataDirectory& directory,
                                           const log::VerifiedLog& log) {
  if (log.incarnations.lost == Incarnation{}) {
    return std::nullopt;
  }
  const MembersFile saved =
      read_members_file(directory, log.identity.storage_id).value_or(MembersFile{});
  const Configuration members = latest_configuration(saved.metadata, log.recovered);
  const bool is_only_voter = members.voters() == std::vector{log.identity.node};
  if (!log.loss.empty()) {
    return LostWrites{log.loss, is_only_voter};
  }
  const Member* self = members.find(log.identity.node);
  const bool was_removed = self == nullptr && !members.members.empty();
  const bool was_readmitted = self != nullptr && self->min_incarnation > log.incarnations.lost;
  if (was_removed || was_readmitted) {
    return std::nullopt;
  }
  return LostWrites{"the log has lost fsynced writes", is_only_voter};
}

bool verify_state(DataDirectory& directory,
                  const raft::Identity& identity,
                  const raft::RecoveredLog& log,
                  std::uint64_t memory_max) {
  if (may_create_state(directory, log)) {
    return false;
  }
  try {
    const auto state = open_and_verify_state(directory, identity, log.base, memory_max);
    return state->row.metadata.position.index != Index{};
  } catch (const DamagedFileError&) {
    if (!find_repairers(directory, identity, log)) {
      throw;
    }
    return true;
  }
}

bool verify_stores(DataDirectory& directory,
                   const log::VerifiedLog& log,
                   std::uint64_t memory_max) {
  const bool has_entries = log::last_position(log.recovered).index != Index{};
  if (!directory.read("state.db-journal", 1).value_or("").empty()) {
    return has_entries;  // Opening state.db would roll a transaction back.
  }
  return verify_state(directory, log.identity, log.recovered, memory_max) || has_entries;
}

}  // namespace graftd::store::state
