#include "cmd/node/cluster/restored_store.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "core/kv/snapshot_reader.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::node {

namespace {

// Each write ends with an fsync.
constexpr std::uint64_t chunk_bytes = 8 << 20;

void write_snapshot(kv::Snapshot& snapshot,
                    store::state::StateStore& state,
                    const std::string& path) {
  kv::StateMachine& data = snapshot.state_machine;
  kv::SnapshotReader reader(data, {});
  for (bool is_first = true; !reader.finished(); is_first = false) {
    kv::SnapshotChunk chunk{.first = is_first, .records = {}, .kvs = {}, .metadata = {}};
    reader.read(data, chunk_bytes, chunk.kvs, chunk.changes);
    if (reader.finished()) {
      chunk.records = kv::collect_records(data, snapshot.sessions);
      chunk.metadata = snapshot.metadata;
    }
    if (!state.try_write(std::move(chunk))) {
      throw store::NoSpaceError(
          fmt::format("cannot write {}: the disk is full; free some space, and try again", path));
    }
  }
  data.close_view({});
  data.drain_unsaved();
  kv::drain_record_changes(data, snapshot.sessions);
}

}  // namespace

OpenedStore create_restored_store(store::DataDirectory& directory,
                                  const NodeId& name,
                                  const Configuration& configuration,
                                  kv::StateMachine data,
                                  const kv::Alarms& alarms) {
  raft::RecoveredLog log;
  const Position position =
      position_of(formation::append_first_entries(log, configuration).entries.front());
  const raft::Identity identity{
      cli::make_cluster_id(), name, configuration.members.at(name).storage_id, next_incarnation()};
  OpenedStore opened{
      store::state::open_stores(directory, store::log::LogStore::create(directory, identity, log)),
      {}};
  opened.recovered = opened.stores.release_recovered();
  kv::Snapshot& snapshot = opened.recovered.snapshot;
  snapshot.metadata = {.position = position,
                       .configuration_index = position.index,
                       .configuration = configuration,
                       .state_hash = kv::compute_state_hash(data, snapshot.sessions),
                       .revisions = data.revisions(),
                       .alarms = alarms};
  snapshot.state_machine = std::move(data);
  write_snapshot(snapshot, opened.stores.state, directory.path_of("state.db"));
  raft::LogWrite compaction;
  compaction.compact_to = position;
  opened.recovered.base = position;
  opened.recovered.entries.clear();
  opened.stores.log.write(compaction);
  return opened;
}

}  // namespace graftd::node
