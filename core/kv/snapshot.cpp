#include "core/kv/snapshot.hpp"

#include "core/kv/command.hpp"

#include <string>
#include <utility>

namespace graftd::kv {

Digest compute_state_hash(const StateMachine& state_machine, const Sessions& sessions) {
  return {state_machine.digest().value + sessions.digest().value};
}

namespace {

// Session records use other prefixes (RecordKind in core/kv/session_codec.cpp).
constexpr char lease_prefix = 'l';

std::string numbered_record_name(char prefix, std::uint64_t number) {
  std::string name(1, prefix);
  ByteWriter(name).fixed64(number);
  return name;
}

}  // namespace

StateRecord to_record(const AuthRecord& auth) {
  StateRecord record{std::string(auth_record_name), {}};
  ByteWriter out(record.bytes);
  write_auth_record(out, auth);
  return record;
}

std::vector<StateRecord> collect_records(const StateMachine& state_machine,
                                         const Sessions& sessions) {
  std::vector<StateRecord> records = sessions.records();
  for (Leases::SavedRecord& lease : state_machine.leases().records()) {
    records.push_back(
        {numbered_record_name(lease_prefix, lease.id.value), std::move(*lease.bytes)});
  }
  if (state_machine.auth().revision != Revision{}) {
    records.push_back(to_record(state_machine.auth()));
  }
  return records;
}

bool load_record(const LoadTargets& targets, std::string_view name, std::string_view bytes) {
  if (name == auth_record_name) {
    ByteReader in(bytes);
    AuthRecord auth = read_auth_record(in);
    return in.finished() && targets.store.load_auth(std::move(auth));
  }
  if (!name.starts_with(lease_prefix)) {
    return targets.sessions.load(name, bytes);
  }
  ByteReader in(name.substr(1));
  const std::uint64_t number = in.fixed64();
  return in.finished() && targets.leases.load({number}, bytes);
}

StateRecordChanges drain_record_changes(StateMachine& state_machine, Sessions& sessions) {
  StateRecordChanges changes = sessions.drain_changes();
  for (Leases::SavedRecord& lease : state_machine.leases().drain_changes()) {
    changes.emplace(numbered_record_name(lease_prefix, lease.id.value), std::move(lease.bytes));
  }
  if (state_machine.has_unsaved_auth()) {
    changes.emplace(auth_record_name, to_record(state_machine.auth()).bytes);
    state_machine.mark_auth_saved();
  }
  return changes;
}

void write_snapshot_metadata(ByteWriter& out, const SnapshotMetadata& metadata) {
  write_position(out, metadata.position);
  out.varint(metadata.configuration_index.value);
  write_configuration(out, metadata.configuration);
  out.fixed64(metadata.state_hash.value);
  out.varint(metadata.revisions.current.value);
  out.varint(metadata.revisions.compacted.value);
  write_alarms(out, metadata.alarms);
}

SnapshotMetadata read_snapshot_metadata(ByteReader& in) {
  SnapshotMetadata metadata;
  metadata.position = read_position(in);
  metadata.configuration_index = {in.varint()};
  metadata.configuration = read_configuration(in);
  metadata.state_hash = {in.fixed64()};
  metadata.revisions = {.current = {in.varint()}, .compacted = {in.varint()}};
  metadata.alarms = read_alarms(in);
  return metadata;
}

}  // namespace graftd::kv
