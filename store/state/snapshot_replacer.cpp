#include "store/state/snapshot_replacer.hpp"

#include "core/base/ensure.hpp"
#include "store/failed_write.hpp"
#include "store/paced_vfs.hpp"
#include "store/state/blocks.hpp"

#include <algorithm>
#include <utility>

namespace graftd::store::state {

namespace {

using Source = kv::SnapshotChunk::Source;

constexpr const char* incoming_file = "incoming.db";

}  // namespace

SnapshotReplacer::SnapshotReplacer(StoredSnapshot& stored)
    : stored_(stored), last_generation_(stored.row.generation) {
  remove_incoming();
}

Database SnapshotReplacer::open_database(const char* name) const {
  return {stored_.directory.real_path_of(name), Journal::rollback, paced_vfs()};
}

void SnapshotReplacer::remove_incoming() {
  incoming_.reset();
  for (const char* name : {incoming_file, "incoming.db-journal"}) {
    stored_.directory.remove(name);
  }
}

// The new snapshot may need the space of an abandoned one.
void SnapshotReplacer::begin_incoming(Source source) {
  const bool is_rewrite = source == Source::rewrite;
  remove_incoming();
  stored_.files.keep_only(stored_.row.generation);
  while (stored_.files.delete_unused_file()) {
  }
  if (!is_rewrite) {
    ++last_generation_;
  }
  incoming_ = Incoming{is_rewrite ? stored_.row.generation : last_generation_};
  if (is_rewrite) {
    stored_.current.reset();
    stored_.files.begin_rewrite();
  }
}

std::uint64_t SnapshotReplacer::save(const kv::SnapshotChunk& chunk) {
  const bool is_rewrite = chunk.source == Source::rewrite;
  if (chunk.first) {
    begin_incoming(chunk.source);
  }
  if (chunk.state_bytes > 0) {
    const ValueFiles::Usage usage = stored_.files.usage();
    const std::uint64_t kept_bytes = is_rewrite ? usage.file_bytes - usage.garbage_bytes : 0;
    stored_.require_room(chunk.state_bytes - std::min(chunk.state_bytes, kept_bytes));
  }
  ensure(incoming_.has_value(), "a snapshot transfer begins with its first chunk");
  if (chunk.records.empty() && chunk.kvs.empty() && chunk.changes.empty() && !chunk.metadata) {
    return 0;
  }
  if (incoming_->tables == nullptr) {
    create_state_database(stored_.directory,
                          {.node = stored_.row.node, .storage_id = stored_.row.storage_id},
                          incoming_file);
    incoming_->tables = std::make_unique<Tables>(open_database(incoming_file));
  }
  Tables& tables = *incoming_->tables;
  Transaction transaction(tables.database);
  std::uint64_t bytes = 0;
  for (const kv::StateRecord& record : chunk.records) {
    write_record(tables.statements, incoming_->generation, record.name, record.bytes);
    bytes += kv::approximate_record_bytes(record.name, record.bytes);
  }
  BlockWriter writer(tables.statements,
                     stored_.files,
                     {incoming_->generation, incoming_->usage.next_number},
                     is_rewrite);
  for (const kv::KeyValue& kv : chunk.kvs) {
    writer.add({.key = kv.key, .versioned = kv.versioned});
  }
  for (const kv::KeyVersion& change : chunk.changes) {
    writer.add(change);
  }
  writer.flush();
  SnapshotRow written = stored_.row;
  if (chunk.metadata && chunk.source == Source::leader) {
    write_snapshot_row(
        tables.statements,
        {incoming_->generation, stored_.row.node, stored_.row.storage_id, *chunk.metadata});
  } else if (chunk.metadata) {
    written = stored_.write_metadata(tables, incoming_->generation, *chunk.metadata);
  }
  if (chunk.metadata && is_rewrite) {
    stored_.files.end_rewrite();
  }
  stored_.files.commit(transaction);
  if (chunk.source == Source::leader) {
    stored_.files.forget_values(incoming_->generation);
  }
  incoming_->usage.add(writer.usage());
  stored_.row = std::move(written);
  return bytes + writer.usage().bytes;
}

kv::Snapshot SnapshotReplacer::load_incoming(const kv::SnapshotLoad& load) {
  incoming_->tables.reset();
  const std::unique_ptr<VerifiedState> state =
      load_received_state(stored_.directory, open_database(incoming_file));
  if (!load.matches_history(state->state_machine)) {
    throw CorruptionError("its history does not match the leader's digest");
  }
  stored_.update_members_file(state->database, state->row.metadata);
  stored_.files.take_over(std::move(state->files));
  stored_.row = state->row;
  return {stored_.row.metadata, std::move(state->state_machine), std::move(state->sessions)};
}

void SnapshotReplacer::load(kv::SnapshotLoad& load) {
  ensure(incoming_ && incoming_->tables != nullptr, "a load follows the last chunk");
  ensure(load.metadata.position.index >= stored_.row.metadata.position.index,
         "a new snapshot has no lower log index than the stored one");
  stored_.current.reset();
  load.old_store = {};
  stored_.files.forget_values(stored_.row.generation);
  try {
    load.result = load_incoming(load);
  } catch (const CorruptionError& error) {
    load.result = std::unexpected(std::string("the snapshot failed verification: ") + error.what());
  } catch (const SqliteError& error) {
    load.result = std::unexpected(std::string("the snapshot cannot be read: ") + error.what());
  } catch (const NoSpaceError& error) {
    load.result = std::unexpected(error.what());
  }
  if (!load.has_failed()) {
    install();
  } else {
    begin_incoming(Source::leader);  // The reload may need the space.
  }
}

void SnapshotReplacer::install() {
  try {
    BlockUsage usage = std::move(incoming_->usage);
    incoming_.reset();
    stored_.current.reset();
    stored_.directory.remove("state.db-journal");
    stored_.directory.rename(incoming_file, "state.db");
    remove_incoming();
    stored_.current = std::make_unique<StoredSnapshot::Current>(
        stored_, open_database("state.db"), std::move(usage));
    stored_.files.keep_only(stored_.row.generation);
    stored_.files.delete_orphans();
  } catch (const std::runtime_error& error) {
    abort_on_failed_write(stored_.directory.path_of("state.db"), error);
  }
}

}  // namespace graftd::store::state
