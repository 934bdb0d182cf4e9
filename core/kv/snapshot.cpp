#include "core/kv/snapshot.hpp"

#include "core/kv/command.hpp"

#include <string>
#include <utility>

namespace graftd {

Digest state_digest(const StateMachine& keys, const Sessions& sessions) {
  return {keys.digest().value + sessions.digest().value};
}

namespace {

// Sessions begin the names of theirs with other letters.
constexpr char page_letter = 'h';
constexpr char lease_letter = 'l';

std::string name_of(char letter, std::uint64_t number) {
  std::string name(1, letter);
  ByteWriter(name).fixed64(number);
  return name;
}

}  // namespace

bool is_page_of_history(std::string_view name) { return name.starts_with(page_letter); }

Record record_of(History::Page page) {
  return {name_of(page_letter, page.number), std::move(page.bytes)};
}

Record record_of(LeaseId id, Duration time) {
  return {name_of(lease_letter, id.value), Leases::bytes_of({.time = time})};
}

std::vector<Record> records_of(const StateMachine& keys, const Sessions& sessions) {
  std::vector<Record> records = sessions.records();
  for (Leases::Saved& lease : keys.leases().records()) {
    records.push_back({name_of(lease_letter, lease.id.value), std::move(*lease.bytes)});
  }
  return records;
}

bool load_record(const Loaded& into, std::string_view name, std::string_view bytes) {
  const bool is_lease = name.starts_with(lease_letter);
  if (!is_lease && !is_page_of_history(name)) {
    return into.sessions.load(name, bytes);
  }
  ByteReader in(name.substr(1));
  const std::uint64_t number = in.fixed64();
  return in.finished() &&
         (is_lease ? into.leases.load({number}, bytes) : into.pages.load(number, bytes));
}

RecordChanges take_record_changes(StateMachine& keys, Sessions& sessions) {
  RecordChanges changes = sessions.take_changes();
  for (Leases::Saved& lease : keys.leases().take_changes()) {
    changes.emplace(name_of(lease_letter, lease.id.value), std::move(lease.bytes));
  }
  History::Unsaved unsaved = keys.history().take_unsaved();
  for (const std::uint64_t number : unsaved.compacted) {
    changes.emplace(name_of(page_letter, number), std::nullopt);
  }
  for (History::Page& page : unsaved.pages) {
    changes.emplace(name_of(page_letter, page.number), std::move(page.bytes));
  }
  return changes;
}

void write_snapshot_head(ByteWriter& out, const SnapshotHead& head) {
  write_position(out, head.position);
  out.number(head.configuration_index.value);
  write_configuration(out, head.configuration);
  out.fixed64(head.digest.value);
  out.number(head.revisions.revision.value);
  out.number(head.revisions.compacted.value);
}

SnapshotHead read_snapshot_head(ByteReader& in) {
  SnapshotHead head;
  head.position = read_position(in);
  head.configuration_index = {in.number()};
  head.configuration = read_configuration(in);
  head.digest = {in.fixed64()};
  head.revisions = {.revision = {in.number()}, .compacted = {in.number()}};
  return head;
}

}  // namespace graftd
