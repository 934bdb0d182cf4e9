#pragma once

#include "core/base/bytes.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/sessions.hpp"
#include "core/kv/state_machine.hpp"

#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

// The types in which the replicated state is saved to disk and sent to followers. The overview in
// core/kv/state_machine.hpp explains how snapshots work.

namespace graftd::kv {

// The metadata of a snapshot: its position in the Raft log, the membership at that position, and
// the hash and revisions of its state.
struct SnapshotMetadata {
  Position position;  // The last entry that the snapshot includes; always committed.
  // The configuration in effect at `position`, and its log index. A later configuration may be
  // uncommitted and could still be truncated.
  Index configuration_index;
  Configuration configuration;
  // The result of compute_state_hash(), with which a reader verifies that it has loaded the
  // complete state.
  Digest state_hash;
  Revisions revisions{};
  Alarms alarms{};
  bool operator==(const SnapshotMetadata&) const = default;
};

// A complete snapshot loaded into memory: the key-value store and the sessions as of
// metadata.position. The default value is the state before the first log entry.
struct Snapshot {
  SnapshotMetadata metadata;
  StateMachine state_machine;
  Sessions sessions;
};

// An incremental snapshot: the changes since the previous save, which bring the snapshot on disk up
// to `metadata`.
struct SnapshotDelta {
  SnapshotMetadata metadata;
  // The puts and deletes since the previous save. The writer skips those at or before the revision
  // on disk, which a snapshot from the leader may have advanced meanwhile.
  std::deque<KeyVersion> versions{};
  StateRecordChanges records{};  // The changes to sessions, leases and users.
};

// One chunk of a full snapshot that is being written beside the one on disk.
struct SnapshotChunk {
  // Unless it comes from the leader, the last chunk replaces the snapshot on disk.
  enum class Source : std::uint8_t {
    backup,
    rewrite,  // The member's own state, whose large values stay in their files.
    leader,   // Nothing of it stays in memory. A SnapshotLoad follows the last chunk.
  };

  bool first = false;                // Starts a new snapshot and discards any incomplete one.
  std::vector<StateRecord> records;  // Sessions, leases and users.
  std::vector<KeyValue> kvs;         // Keys as they were before the history begins.
  std::optional<SnapshotMetadata> metadata;  // Set only in the last chunk.
  std::vector<KeyVersion> changes{};  // The next part of the history, which is loaded after `kvs`.
  Source source = Source::backup;
  // In the first chunk of a large snapshot, a low estimate of the size of the whole state. Without
  // room for that, nothing is written.
  std::uint64_t state_bytes = 0;
};

// A disk write that gives values a new place after ValueCell::restore(). The snapshot's contents
// and position stay as they are.
struct RestoredValues {
  std::vector<Value> values;
};

// The installation of the leader's snapshot, all of whose chunks are durable. The writer frees
// `old_store`, loads and verifies the new state, and only then replaces the snapshot on disk.
struct SnapshotLoad {
  SnapshotMetadata metadata;
  Digest history_digest{};  // The expected History::digest(), or 0 if the leader has sent none.
  StateMachine old_store{};

  // The writer sets this. After an error, the old snapshot is still on disk, but must be opened
  // again before it is written to.
  std::optional<std::expected<Snapshot, std::string>> result{};

  bool has_failed() const { return result && !result->has_value(); }

  bool matches_history(const StateMachine& store) const {
    return history_digest == Digest{} || history_digest == store.history().digest();
  }
};

using SharedSnapshotLoad = std::shared_ptr<SnapshotLoad>;

// A background write to the snapshot on disk. Each write is atomic.
using SnapshotWrite =
    std::variant<SnapshotDelta, SnapshotChunk, RestoredValues, SharedSnapshotLoad>;

// Encodes snapshot metadata in the format used on disk and in snapshot transfers.
void write_snapshot_metadata(ByteWriter& out, const SnapshotMetadata& metadata);
// Decodes metadata written by write_snapshot_metadata(). Malformed input fails the reader.
SnapshotMetadata read_snapshot_metadata(ByteReader& in);

// The name of the StateRecord that holds the AuthRecord.
constexpr std::string_view auth_record_name = "a";

// The objects into which load_record() restores a snapshot's records. After the last record, pass
// `leases` to StateMachine::finish_loading().
struct LoadTargets {
  Sessions& sessions;
  Leases& leases;
  StateMachine& store;  // Receives the AuthRecord.
};

// Decodes one StateRecord of a snapshot and adds it to the sessions, the leases or the store,
// depending on its name. Returns false if the record is unknown, malformed or a duplicate.
bool load_record(const LoadTargets& targets, std::string_view name, std::string_view bytes);
// Returns the snapshot record of the users, roles and tokens. Requires: its revision is not 0.
StateRecord to_record(const AuthRecord& auth);
// Returns all snapshot records of the sessions, leases and users, for a full snapshot.
std::vector<StateRecord> collect_records(const StateMachine& state_machine,
                                         const Sessions& sessions);
// Returns the session, lease and auth records that were changed or deleted since the previous
// call, for a SnapshotDelta.
StateRecordChanges drain_record_changes(StateMachine& state_machine, Sessions& sessions);

// Returns the hash of the replicated state: keys, leases, users, revision and sessions. Members
// that have applied the same entries have the same hash. Snapshots store it, and events and the
// status report it as an ExportedHash.
Digest compute_state_hash(const StateMachine& state_machine, const Sessions& sessions);

}  // namespace graftd::kv
