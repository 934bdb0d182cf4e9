#include "store/state/state.hpp"

#include "core/base/overloaded.hpp"
#include "store/data_directory.hpp"
#include "store/failed_write.hpp"
#include "store/file.hpp"
#include "store/log/files.hpp"
#include "store/state/deltas.hpp"
#include "store/state/recovery.hpp"
#include "store/state/snapshot_replacer.hpp"
#include "store/state/snapshot_scrub.hpp"
#include "store/state/space_reclaimer.hpp"
#include "store/state/stored_snapshot.hpp"
#include "store/values/file_cell.hpp"

#include <stdexcept>
#include <utility>
#include <vector>

namespace graftd::store::state {

namespace {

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

[[noreturn]] void roll_back_and_throw(StoredSnapshot& stored, const DamageError& error) {
  stored.files.roll_back();
  if (error.damage.fault == integrity::Fault::state_file) {
    stored.current.reset();
  }
  throw error;
}

// Turns all damage into a DamageError, and aborts the process after any other failure.
template <class Action>
auto guarded(StoredSnapshot& stored, const Action& action) {
  const std::string path = stored.directory.path_of("state.db");
  try {
    return action();
  } catch (const DamageError& error) {
    roll_back_and_throw(stored, error);
  } catch (const values::DamagedValueError& error) {
    roll_back_and_throw(stored, DamageError(integrity::Fault::values, error.what()));
  } catch (const std::runtime_error& error) {
    const auto* sqlite = dynamic_cast<const SqliteError*>(&error);
    if (sqlite != nullptr ? !sqlite->suggests_damage()
                          : dynamic_cast<const CorruptionError*>(&error) == nullptr) {
      abort_on_failed_write(path, error);
    }
    roll_back_and_throw(
        stored, DamageError(integrity::Fault::state_file, path + " is damaged: " + error.what()));
  }
}

}  // namespace

struct StateStore::Impl {
  Impl(DataDirectory& directory, ValueFiles files, SnapshotRow row)
      : stored(directory, std::move(files), std::move(row)) {
    recovered.metadata = stored.row.metadata;
    recovered.state_machine.make_cell = values::make_cell;
  }

  // Returns nullopt, with the stored snapshot unchanged, if the disk is full.
  std::optional<std::uint64_t> commit(const kv::SnapshotWrite& write);

  StoredSnapshot stored;
  kv::Snapshot recovered;
  std::string value_damage;
  SpaceReclaimer reclaimer{stored};
  SnapshotReplacer replacer{stored};
  SnapshotScrub scrub{stored, replacer};
};

std::optional<std::uint64_t> StateStore::Impl::commit(const kv::SnapshotWrite& write) {
  reclaimer.collect_overdue_garbage(delta_bytes(write), default_garbage_bytes_min);
  std::uint64_t bytes = 0;
  const Overloaded save{
      [&](const kv::SnapshotDelta& delta) { bytes = save_delta(stored, delta); },
      [&](const kv::RestoredValues& restored) { bytes = save_restored_values(stored, restored); },
      [&](const kv::SnapshotChunk& chunk) { bytes = replacer.save(chunk); },
      [&](const kv::SharedSnapshotLoad& load) { replacer.load(*load); }};
  if (!stored.try_writing([&] { std::visit(save, write); })) {
    return std::nullopt;
  }
  // The leader's snapshot is installed only once a load has verified it.
  const auto* chunk = std::get_if<kv::SnapshotChunk>(&write);
  if (chunk != nullptr && chunk->metadata && chunk->source != kv::SnapshotChunk::Source::leader) {
    replacer.install();
  }
  return bytes;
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
  StoredSnapshot& stored = impl->stored;
  stored.current = std::make_unique<StoredSnapshot::Current>(
      stored, std::move(state->database), std::move(state->usage));
  stored.try_writing(
      [&] { stored.update_members_file(stored.current->database, stored.row.metadata); });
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
    abort_on_failed_write(impl_->stored.directory.path_of("state.db"),
                          std::runtime_error("no space left on device"));
  }
  return *bytes;
}

std::optional<std::uint64_t> StateStore::try_write(const kv::SnapshotWrite& write) {
  return guarded(impl_->stored, [&] { return impl_->commit(write); });
}

bool StateStore::run_maintenance(std::uint64_t garbage_bytes_min) {
  return guarded(impl_->stored, [&] { return impl_->reclaimer.step(garbage_bytes_min); });
}

StateStore::ScrubResult StateStore::scrub(std::uint64_t bytes) {
  return guarded(impl_->stored, [&] {
    try {
      return impl_->scrub.step(bytes);
    } catch (const StoreError&) {
      return ScrubResult{};  // A lack of descriptors, for example, is no damage.
    }
  });
}

std::optional<std::string> StateStore::find_displaced_file() const {
  return impl_->stored.find_displaced_file();
}

ValueFiles::Usage StateStore::value_usage() const { return impl_->stored.files.usage(); }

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
