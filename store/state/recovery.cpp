#include "store/state/recovery.hpp"

#include "core/kv/snapshot.hpp"
#include "core/text/json_writer.hpp"
#include "store/data_directory.hpp"
#include "store/database_file.hpp"
#include "store/log/recovery.hpp"
#include "store/log/tables.hpp"
#include "store/paced_vfs.hpp"
#include "store/state/tables.hpp"
#include "store/values/file_cell.hpp"

#include <fmt/format.h>

#include <expected>
#include <future>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace graftd::store::state {

namespace {

[[noreturn]] void throw_corruption(const DataDirectory& directory, const std::string& problem) {
  throw DamagedFileError(directory.path_of("state.db") + " " + problem);
}

void check_header(const DataDirectory& directory) {
  constexpr std::size_t sqlite_header_bytes = 100;
  if (!has_valid_header(directory.read("state.db", sqlite_header_bytes).value_or(""),
                        Journal::rollback)) {
    throw_corruption(directory, "is damaged: invalid database header");
  }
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
    if (!kv::load_record({state.sessions, state.leases, state.state_machine}, name, bytes)) {
      throw CorruptionError(fmt::format("metadata row {} cannot be read", number));
    }
  }
}

// Consecutive blocks, which one thread reads while another loads the previous ones.
struct BlockBatch {
  std::vector<Block> blocks;
  bool is_last = false;
};

BlockBatch read_block_batch(Statement& query, std::uint64_t generation) {
  constexpr std::size_t batch_bytes = 4 << 20;
  BlockBatch batch;
  for (std::size_t bytes = 0; bytes < batch_bytes;) {
    if (!query.step()) {
      batch.is_last = true;
      break;
    }
    const Block& block = batch.blocks.emplace_back(read_block(query, generation));
    bytes += block.keys.size() + block.values.size();
  }
  return batch;
}

// Verifies the large values of a block, and keeps none of them in memory.
void verify_values(VerifiedState& state, BlockId block, std::vector<StoredVersion>& versions) {
  std::vector<kv::Value> copies;
  for (StoredVersion& version : versions) {
    const kv::Value& value = version.versioned.value;
    if (version.location) {
      state.files.adopt(block, *version.location, value);
      if (!state.reads_values) {
        continue;
      }
    }
    if (!value.is_loaded()) {
      copies.push_back(value);
    } else if (value.is_large()) {
      throw CorruptionError(fmt::format("block {} has a large value in its row", block.number));
    }
  }
  try {
    values::load_all(copies);
  } catch (const values::DamagedValueError& error) {
    const kv::Value& unloaded = *std::ranges::find_if_not(copies, &kv::Value::is_loaded);
    const auto damaged = std::ranges::find_if(versions, [&](const StoredVersion& version) {
      return version.versioned.value.cell() == unloaded.cell();
    });
    if (state.value_damage.empty()) {
      state.damaged_key = damaged->key;
      state.value_damage =
          damaged->location
              ? error.what()
              : fmt::format("block {} of state.db does not match its checksum", block.number);
    }
  }
}

// Does not use the database.
void load_block(VerifiedState& state, const Block& block) {
  const Revisions& revisions = state.row.metadata.revisions;
  if (block.oldest > revisions.current) {
    return;  // Left by an interrupted save. The next save deletes it.
  }
  state.usage.next_number = block.number + 1;
  std::vector<StoredVersion> versions = decode_versions(block, /*keeps_damage=*/true);
  verify_values(state, {block.generation, block.number}, versions);
  for (kv::KeyVersion& version : versions) {
    state.usage.add(version);
    const Revision revision = version.revision();
    if (revision < revisions.compacted) {
      state.state_machine.load_compacted(std::move(version));
    } else if (!state.state_machine.load_change(std::move(version))) {
      throw CorruptionError(
          fmt::format("its history has a gap before revision {}", revision.value));
    }
  }
}

// Estimates the peak memory of loading the state. To need little memory itself, it follows every
// long key but only a sample of the short ones, each of which then counts for all that it stands
// for.
std::uint64_t estimate_memory(VerifiedState& state) {
  constexpr std::size_t long_key_bytes = 1024;
  constexpr std::uint64_t short_keys_per_sample = 32;
  std::unordered_map<std::uint64_t, std::uint64_t> key_bytes;  // By the hash of each sampled key.
  std::uint64_t bytes = 0;
  std::uint64_t peak = 0;
  Statement& query = state.statements.read_blocks;
  query.reset();
  for (query.bind(state.row.generation, std::uint64_t{0}); query.step();) {
    const Block block = read_block(query, state.row.generation);
    for (const BlockEntry& entry : decode_entries(block)) {
      const kv::VersionHeader& header = entry.header;
      const kv::Cost cost =
          kv::Quota::key_cost(header.key.size(), entry.value_bytes, header.metadata.lease);
      const std::uint64_t hash = hash_content(header.key).value;
      const std::uint64_t weight = header.key.size() < long_key_bytes ? short_keys_per_sample : 1;
      const bool is_history = header.revision >= state.row.metadata.revisions.compacted;
      bytes += is_history ? cost.memory : 0;
      if (hash % weight == 0) {
        auto& counted = key_bytes[hash];
        bytes -= counted;
        counted = header.deleted ? 0 : weight * cost.memory;
        bytes += counted;
      }
      peak = std::max(peak, bytes);
    }
  }
  return peak;
}

// Replays all blocks, and returns the result of SQLite's quick_check. In a large database, a second
// thread reads ahead and runs the check.
std::expected<void, std::string> replay_blocks(VerifiedState& state,
                                               LoadProgress& progress,
                                               std::uint64_t memory_max) {
  const std::uint64_t generation = state.row.generation;
  Statement& query = state.statements.read_blocks.bind(generation, std::uint64_t{0});
  BlockBatch batch = read_block_batch(query, generation);
  const std::launch policy = batch.is_last ? std::launch::deferred : std::launch::async;
  const auto load_batch = [&](auto& reader) {
    for (const Block& block : batch.blocks) {
      load_block(state, block);
      progress.loaded_bytes += block.keys.size() + block.values.size();
      if (state.state_machine.quota().loaded_memory_bytes() > memory_max) {
        reader.wait();
        state.state_machine = {};
        throw StoreTooLargeError(std::max(estimate_memory(state), memory_max));
      }
    }
  };
  while (!batch.is_last) {
    auto next = std::async(policy, [&] { return read_block_batch(query, generation); });
    load_batch(next);
    batch = next.get();
  }
  auto page_check = std::async(policy, [&] { return state.database.verify_pages(); });
  load_batch(page_check);
  return page_check.get();
}

void finish_loading(VerifiedState& state) {
  const Revisions& revisions = state.row.metadata.revisions;
  if (!state.state_machine.finish_loading(revisions, std::move(state.leases))) {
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

void load_contents(VerifiedState& state, LoadProgress& progress, std::uint64_t memory_max) {
  read_records(state);
  const auto intact_pages = replay_blocks(state, progress, memory_max);
  finish_loading(state);
  check_state_hash(state);
  if (!intact_pages) {
    throw CorruptionError(intact_pages.error());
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

void check_format(Database& database) {
  if (database.query_integer("PRAGMA application_id") != application_id) {
    throw CorruptionError("it is not a graftd state database");
  }
  const std::int64_t format = database.query_integer("PRAGMA user_version");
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

void create_state_database(DataDirectory& directory,
                           const raft::Identity& identity,
                           const std::string& name) {
  create_database(directory, name, Journal::rollback, [&](Database& database) {
    create_tables(database, identity.node, identity.storage_id);
  });
}

std::unique_ptr<VerifiedState> open_and_verify_state(DataDirectory& directory,
                                                     const raft::Identity& identity,
                                                     Position log_base,
                                                     std::uint64_t memory_max) {
  const LoadProgress::Scope loading(directory.load_progress(), "state.db");
  if (!directory.contains("state.db")) {
    throw_corruption(directory, "is missing");
  }
  check_header(directory);
  std::unique_ptr<VerifiedState> state;
  with_read_errors_translated(
      directory,
      "state.db",
      [&] {
        Database database(directory.real_path_of("state.db"), Journal::rollback, paced_vfs());
        check_format(database);
        state = std::make_unique<VerifiedState>(directory, std::move(database));
        state->row = read_snapshot_row(state->statements.read_snapshot);
        check_origin(directory, state->row, identity, log_base);
        load_contents(*state, directory.load_progress(), memory_max);
      },
      [&](const std::string& problem) { throw_corruption(directory, problem); });
  return state;
}

std::unique_ptr<VerifiedState> load_received_state(DataDirectory& directory, Database database) {
  auto state = std::make_unique<VerifiedState>(directory, std::move(database));
  state->reads_values = false;
  state->row = read_snapshot_row(state->statements.read_snapshot);
  LoadProgress progress;
  load_contents(*state, progress, UINT64_MAX);
  if (!state->value_damage.empty()) {
    throw CorruptionError("a value does not match its checksum");
  }
  return state;
}

std::optional<MembersFile> read_members_file(const DataDirectory& directory, StorageId owner) {
  constexpr std::size_t file_bytes_max = 1 << 20;  // Far more than any configuration needs.
  std::string bytes;
  try {
    bytes = directory.read("members", file_bytes_max).value_or("");
  } catch (const UnreadableFileError&) {
    return std::nullopt;
  }
  ByteReader in(bytes);
  const Digest checksum{in.fixed64()};
  const MembersFile file{kv::read_snapshot_metadata(in), in.boolean()};
  return in.finished() && checksum == digest_of(bytes.substr(sizeof checksum.value), {owner.value})
             ? std::optional(file)
             : std::nullopt;
}

void write_members_file(DataDirectory& directory, StorageId owner, const MembersFile& file) {
  std::string body = encode_snapshot_metadata(file.metadata);
  ByteWriter(body).boolean(file.has_users);
  std::string checksum;
  ByteWriter(checksum).fixed64(digest_of(body, {owner.value}).value);
  directory.replace("members", checksum + body);
}

}  // namespace graftd::store::state
