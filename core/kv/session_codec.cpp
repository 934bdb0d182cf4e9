#include "core/base/bytes.hpp"
#include "core/base/to_size.hpp"
#include "core/cluster/entry.hpp"
#include "core/kv/sessions.hpp"

#include <algorithm>
#include <utility>

// The Sessions methods that convert sessions to and from snapshot records.

namespace graftd::kv {

namespace {

// The first byte of a record's name, which identifies the kind of record.
enum class RecordKind : char { clock = 'c', session = 's' };

std::string record_prefix(RecordKind kind) { return {static_cast<char>(kind)}; }

std::string session_record_name(const std::string& id) {
  return record_prefix(RecordKind::session) + id;
}

std::string clock_record_name() { return record_prefix(RecordKind::clock); }

}  // namespace

StateRecordChanges Sessions::drain_changes() {
  StateRecordChanges changes;
  for (const std::string& id : std::exchange(expired_since_drain_, {})) {
    changes.emplace(session_record_name(id), std::nullopt);
  }
  for (auto entry = by_last_use_.upper_bound(drained_index_); entry != by_last_use_.end();
       ++entry) {
    Session& session = sessions_.at(entry->second);
    changes.insert_or_assign(session_record_name(entry->second), encode_session(session));
    session.saved = true;
    drained_index_ = entry->first;
  }
  if (const std::uint64_t clock = digest_of_clock(); clock != drained_clock_digest_) {
    changes.emplace(clock_record_name(), encode_clock());
    drained_clock_digest_ = clock;
  }
  return changes;
}

std::vector<StateRecord> Sessions::records() const {
  std::vector<StateRecord> records;
  records.reserve(sessions_.size() + 1);
  for (const auto& [id, session] : sessions_) {
    records.push_back({session_record_name(id), encode_session(session)});
  }
  if (digest_of_clock() != 0) {
    records.push_back({clock_record_name(), encode_clock()});
  }
  return records;
}

bool Sessions::load(std::string_view name, std::string_view bytes) {
  if (name.empty()) {
    return false;
  }
  const std::string_view suffix = name.substr(1);
  switch (static_cast<RecordKind>(name.front())) {
    case RecordKind::clock:
      return suffix.empty() && load_clock(bytes);
    case RecordKind::session:
      return load_session(std::string(suffix), bytes);
  }
  return false;
}

std::optional<Digest> Sessions::digest_of_record(std::string_view name, std::string_view bytes) {
  if (name.starts_with(static_cast<char>(RecordKind::session))) {
    ByteReader in(bytes);
    const Session session = read_session(in);
    return in.finished() ? std::optional(digest_of_session(name.substr(1), session)) : std::nullopt;
  }
  Sessions scratch;
  return scratch.load(name, bytes) ? std::optional(scratch.digest()) : std::nullopt;
}

// ---- Session records ----

// The record holds the session's writes, followed by the result of each write. If the session has
// an owner, the record begins with a 0, which is not a log index, and the owner.
std::string Sessions::encode_session(const Session& session) {
  char bytes[1 + sizeof(OwnerId) + 4 * varint_bytes_max +
             sequence_window * (5 * varint_bytes_max + sizeof(std::uint64_t) + 1)];
  char* out = bytes;
  if (session.owner != OwnerId{}) {
    out = put_fixed64(put_varint(out, 0), session.owner.value);
  }
  out = put_varint(out, session.last_used_index.value);
  out = put_fixed64(out, static_cast<std::uint64_t>(session.last_used_us));
  out = put_varint(out, session.highest_sequence);
  out = put_varint(out, session.writes.size());
  for (const AppliedWrite& write : session.writes) {
    out = put_varint(out, write.sequence);
    out = put_fixed64(out, write.digest.value);
    out = put_varint(out, write.index.value);
  }
  for (std::size_t i = 0; i < session.writes.size(); ++i) {
    if (const std::optional<CachedResult>& result = session.writes[i].result) {
      out = put_varint(out, i);
      out = put_varint(out, result->revision.value);
      out = put_varint(out, result->granted_lease.value);
      *out++ = static_cast<char>(encode_flags(*result));
    }
  }
  return {bytes, out};
}

// Reads the results that end a session record, as encode_session() wrote them, into `writes`.
void Sessions::read_cached_results(ByteReader& in, std::vector<AppliedWrite>& writes) {
  while (in.ok() && !in.finished()) {
    const std::size_t index = to_size(in.varint());
    CachedResult result{.revision = {in.varint()}, .granted_lease = {in.varint()}};
    const std::uint8_t flags = in.byte();
    if (index >= writes.size() || writes[index].result || !decode_flags(flags, result)) {
      in.fail();
    } else {
      writes[index].result = result;
    }
  }
}

Sessions::Session Sessions::read_session(ByteReader& in) {
  Session session;
  session.last_used_index = {in.varint()};
  if (session.last_used_index == Index{}) {
    session.owner = read_owner(in);
    session.last_used_index = {in.varint()};
  }
  session.last_used_us = static_cast<std::int64_t>(in.fixed64());
  const std::uint64_t highest_sequence = in.varint();
  const std::size_t count = in.list_size(10);
  if (count > sequence_window) {
    in.fail();
    return session;
  }
  std::vector<AppliedWrite> writes(count);
  for (AppliedWrite& write : writes) {
    write.sequence = in.varint();
    write.digest = {in.fixed64()};
    write.index = {in.varint()};
  }
  read_cached_results(in, writes);
  session.writes.reserve(count);
  for (const AppliedWrite& write : writes) {
    if (!session.writes.empty() && write.sequence <= session.highest_sequence) {
      in.fail();
    }
    session.add(session.writes.end(), write);
  }
  if (count > 0 && session.highest_sequence != highest_sequence) {
    in.fail();
  }
  session.highest_sequence = highest_sequence;
  return session;
}

bool Sessions::load_session(std::string id, std::string_view bytes) {
  ByteReader in(bytes);
  Session session = read_session(in);
  if (!in.finished() || !by_last_use_.emplace(session.last_used_index, id).second) {
    return false;
  }
  by_owner_[session.owner].insert(session.last_used_index);
  session.saved = true;
  drained_index_ = std::max(drained_index_, session.last_used_index);
  const std::uint64_t digest = digest_of_session(id, session).value;
  const bool inserted = sessions_.emplace(std::move(id), std::move(session)).second;
  digest_ += inserted ? digest : 0;
  return inserted;
}

// ---- The clock record ----

std::string Sessions::encode_clock() const {
  std::string bytes;
  ByteWriter(bytes).signed_varint(time_us_);
  return bytes;
}

bool Sessions::load_clock(std::string_view bytes) {
  ByteReader in(bytes);
  time_us_ = in.signed_varint();
  drained_clock_digest_ = digest_of_clock();
  return in.finished();
}

}  // namespace graftd::kv
