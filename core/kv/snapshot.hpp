#pragma once

#include "core/bytes.hpp"
#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/sessions.hpp"
#include "core/kv/state_machine.hpp"

#include <deque>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::kv {

// What belongs to a state besides its keys and sessions: where in the log it stands, and who was a
// member there.
struct SnapshotMetadata {
  Position position;  // of the last entry that is in it; always a committed one
  // In force at `position`, not when the snapshot is taken: a change that is not committed yet may
  // still be cut off (catalogue S7, S8).
  Index configuration_index;
  Configuration configuration;
  Digest
      state_hash;  // of keys and sessions: whoever reads or receives them all can tell that he did
  Revisions revisions{};
  bool operator==(const SnapshotMetadata&) const = default;
};

// The state as the disk has it, or had it.
struct Snapshot {
  SnapshotMetadata metadata;
  StateMachine state_machine;
  Sessions sessions;
};

// The state on the disk becomes that of `head`, by what was written since the one before.
struct SnapshotDelta {
  SnapshotMetadata metadata;
  AppliedCommands commands;
  StateRecordChanges records;
  std::deque<KeyMetadata> put_metadata{};  // of the puts among the writes
};

// Part of a whole state that a leader sends. The first one begins it, and drops what there is of
// another; the one with a head completes it, and it takes the place of the state on the disk.
struct SnapshotChunk {
  bool first = false;
  std::vector<StateRecord> records;
  std::vector<KeyValue> kvs;
  std::optional<SnapshotMetadata> metadata;
};

// For the disk, in the background: each is durable as a whole or not at all.
using SnapshotWrite = std::variant<SnapshotDelta, SnapshotChunk>;

void write_snapshot_metadata(ByteWriter& out, const SnapshotMetadata& metadata);
SnapshotMetadata read_snapshot_metadata(ByteReader& in);

// What the state has besides keys is sent and stored as records: of the sessions, of the leases,
// and pages of the history. The last two are for StateMachine::continue_history when all are there.
// False: no such record was ever made.
struct LoadTargets {
  Sessions& sessions;
  History& history;
  Leases& leases;
};

bool load_record(const LoadTargets& targets, std::string_view name, std::string_view bytes);
bool is_history_record(std::string_view name);
StateRecord to_record(History::Page page);
StateRecord to_record(LeaseId id, Duration ttl);
// Of sessions and leases.
std::vector<StateRecord> collect_records(const StateMachine& state_machine,
                                         const Sessions& sessions);
// What has changed since the last call.
StateRecordChanges drain_record_changes(StateMachine& state_machine, Sessions& sessions);

// Of the whole state machine, as events and /status tell it.
Digest compute_state_hash(const StateMachine& state_machine, const Sessions& sessions);

}  // namespace graftd::kv
