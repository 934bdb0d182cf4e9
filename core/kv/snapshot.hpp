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

namespace graftd {

// What belongs to a state besides its keys and sessions: where in the log it stands, and who was a
// member there.
struct SnapshotHead {
  Position position;  // of the last entry that is in it; always a committed one
  // In force at `position`, not when the snapshot is taken: a change that is not committed yet may
  // still be cut off (catalogue S7, S8).
  Index configuration_index;
  Configuration configuration;
  Digest digest;  // of keys and sessions: whoever reads or receives them all can tell that he did
  Revisions revisions{};
  bool operator==(const SnapshotHead&) const = default;
};

// The state as the disk has it, or had it.
struct Snapshot {
  SnapshotHead head;
  StateMachine values;
  Sessions sessions;
};

// The state on the disk becomes that of `head`, by what was written since the one before.
struct SaveChanges {
  SnapshotHead head;
  CarriedOutCommands writes;
  RecordChanges records;
  std::deque<Counts> counts{};  // of the puts among the writes
};

// Part of a whole state that a leader sends. The first one begins it, and drops what there is of
// another; the one with a head completes it, and it takes the place of the state on the disk.
struct SavePart {
  bool first = false;
  std::vector<Record> records;
  std::vector<Cell> cells;
  std::optional<SnapshotHead> head;
};

// For the disk, in the background: each is durable as a whole or not at all.
using StateWrite = std::variant<SaveChanges, SavePart>;

void write_snapshot_head(ByteWriter& out, const SnapshotHead& head);
SnapshotHead read_snapshot_head(ByteReader& in);

// What the state has besides keys is sent and stored as records: of the sessions, of the leases,
// and pages of the history. The last two are for StateMachine::continue_history when all are there.
// False: no such record was ever made.
struct Loaded {
  Sessions& sessions;
  History& pages;
  Leases& leases;
};

bool load_record(const Loaded& into, std::string_view name, std::string_view bytes);
bool is_page_of_history(std::string_view name);
Record record_of(History::Page page);
Record record_of(LeaseId id, Duration time);
// Of sessions and leases.
std::vector<Record> records_of(const StateMachine& keys, const Sessions& sessions);
// What has changed since the last call.
RecordChanges take_record_changes(StateMachine& keys, Sessions& sessions);

// Of the whole state machine, as events and /status tell it.
Digest state_digest(const StateMachine& keys, const Sessions& sessions);

}  // namespace graftd
