#include "test/simulation/simulator/checked/checked_storage.hpp"

#include "core/kv/snapshot.hpp"
#include "viz/raft/sim/describe.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace graftd::sim {

std::vector<kv::KeyVersion> large_versions(const kv::StateMachine& store) {
  std::vector<kv::KeyVersion> versions;
  const auto add = [&](const SharedBytes& key, const kv::VersionedValue& versioned) {
    if (versioned.value.is_large()) {
      versions.push_back({.key = key, .versioned = versioned});
    }
  };
  for (auto cursor = store.keys().first(); cursor.item() != nullptr; cursor.advance()) {
    add(cursor.item()->key, cursor.item()->versioned);
  }
  for (const kv::KeyChange& change : store.history().changes()) {
    if (change.old_value && change.revision > store.revisions().compacted) {
      add(change.key, *change.old_value);
    }
  }
  return versions;
}

CheckedStorage::CheckedStorage(std::unique_ptr<CorruptibleStorage> storage,
                               Node& node,
                               NodeObserver& observer,
                               std::function<void()> on_unreported_write)
    : storage_(std::move(storage)),
      node_(node),
      observer_(observer),
      on_unreported_write_(std::move(on_unreported_write)) {}

Storage::OpenResult CheckedStorage::open(const ClusterId& cluster) {
  OpenResult opened = storage_->open(cluster);
  if (storage_->is_sabotaged() && opened.recovered.snapshot.metadata.position.index == Index{}) {
    Disk disk = node_.disk();
    require(disk.last_position().index == disk.last_index() && disk.base().index == Index{},
            "a damaged snapshot is discarded only if the log has all its entries",
            [&] { return node_.id().text; });
    disk.lose_snapshot();
    node_.replace_disk(std::move(disk));
    in_doubt_.snapshot.reset();
  }
  resolve_in_doubt_writes(opened.recovered);
  return opened;
}

WriteResult CheckedStorage::write(const raft::LogWrite& write) {
  const WriteResult result = storage_->write(write);
  if (result == WriteResult::failed) {
    in_doubt_.log = write;
  }
  return result;
}

WriteResult CheckedStorage::write(const kv::SnapshotWrite& write) {
  const WriteResult result = storage_->write(write);
  if (result == WriteResult::failed) {
    in_doubt_.snapshot = write;
  }
  return result;
}

void CheckedStorage::crash(const raft::LogWrite* write, const kv::SnapshotWrite* snapshot_write) {
  if (!in_doubt_.log && write != nullptr) {
    in_doubt_.log = *write;
  }
  if (!in_doubt_.snapshot && snapshot_write != nullptr) {
    in_doubt_.snapshot = *snapshot_write;
  }
  storage_->crash(write, snapshot_write);
}

void CheckedStorage::recover_corrupted_disk(const ClusterId& cluster) {
  std::optional<replica::RecoveredState> recovered = storage_->open_corrupted(cluster);
  if (!recovered || recovered->damage || recovered->lost_incarnation != Incarnation{}) {
    return;  // The damage was noticed.
  }
  const kv::Snapshot& snapshot = recovered->snapshot;
  const Index index = snapshot.metadata.position.index;
  // Recovering an older snapshot is acceptable if the log continues from it. Verify that snapshot,
  // then substitute the model's so that the rest can be compared.
  if (index < node_.disk().snapshot().position.index && index >= recovered->base.index) {
    require(kv::compute_state_hash(snapshot.state_machine, snapshot.sessions) ==
                snapshot.metadata.state_hash,
            "a recovered snapshot matches the state hash in its metadata",
            [&] { return node_.id().text; });
    if (index.value > 0) {
      observer_.on_snapshot_written(node_, kv::SnapshotDelta{.metadata = snapshot.metadata});
    }
    recovered->snapshot = Disk(node_.disk()).recover().snapshot;
  }
  resolve_in_doubt_writes(*recovered);
}

// Checks `recovered` against the Disk model and brings the model up to date. Each of the two
// in-doubt writes must be either complete or absent, and everything else must equal the completed
// writes.
void CheckedStorage::resolve_in_doubt_writes(const replica::RecoveredState& recovered) {
  std::string first_mismatch;
  for (const auto& [log_written, snapshot_written] :
       {std::pair{false, false}, {true, false}, {false, true}, {true, true}}) {
    if ((log_written && !in_doubt_.log) || (snapshot_written && !in_doubt_.snapshot)) {
      continue;
    }
    Disk disk = node_.disk();
    if (snapshot_written) {
      disk.apply(*in_doubt_.snapshot);
    }
    if (log_written) {
      disk.apply(*in_doubt_.log);
    }
    const std::string mismatch = describe_difference(recovered, disk.recover());
    if (mismatch.empty()) {
      return adopt_disk(std::move(disk), log_written, snapshot_written);
    }
    if (first_mismatch.empty()) {
      first_mismatch = mismatch;
    }
    // Peer incarnations are in a separate file that is written first, so they can be durable
    // without the rest of the log write.
    if (!log_written && in_doubt_.log && in_doubt_.log->peer_incarnations) {
      raft::LogWrite incarnations_write;
      incarnations_write.peer_incarnations = in_doubt_.log->peer_incarnations;
      disk.apply(incarnations_write);
      if (describe_difference(recovered, disk.recover()).empty()) {
        return adopt_disk(std::move(disk), false, snapshot_written);
      }
    }
  }
  require(false, "a node recovers exactly the writes that were reported as durable (D1, D5)", [&] {
    return fmt::format("{}: {}", node_.id().text, first_mismatch);
  });
}

void CheckedStorage::adopt_disk(Disk disk, bool log_written, bool snapshot_written) {
  node_.replace_disk(std::move(disk));
  const InDoubtWrites in_doubt = std::exchange(in_doubt_, {});
  if (snapshot_written) {
    observer_.on_snapshot_written(node_, *in_doubt.snapshot);
  }
  if (log_written) {
    observer_.on_log_written(node_, *in_doubt.log);
  }
  if (log_written || snapshot_written) {
    on_unreported_write_();
  }
}

}  // namespace graftd::sim
