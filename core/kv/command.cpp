#include "core/kv/command.hpp"

#include "core/base/bytes.hpp"
#include "core/base/overloaded.hpp"
#include "core/cluster/entry.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/revision_clock.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace graftd::kv {

namespace {

using Kind = CommandKind;

void write_kind(ByteWriter& out, Kind kind) { out.byte(static_cast<std::uint8_t>(kind)); }

// The prefix and its guard have lengths, so that each can be skipped. An absent guard is empty.
void write_prefix(ByteWriter& out, const std::optional<AuthGuard>& guard, const Stamp& stamp) {
  constexpr std::size_t usual_bytes_max = 64;
  if (!guard && !stamp.is_known()) {
    return;
  }
  std::string guard_bytes;
  if (guard) {
    ByteWriter guard_out(guard_bytes);
    write_guard(guard_out, *guard);
  }
  std::string bytes;
  bytes.reserve(usual_bytes_max);
  ByteWriter prefix(bytes);
  prefix.text(guard_bytes);
  write_stamp(prefix, stamp);
  write_kind(out, Kind::prefixed);
  out.text(bytes);
}

Put read_put(ByteReader& in) {
  Put put;
  put.pairs.resize(in.list_size(2));
  for (PutOp& pair : put.pairs) {
    pair.key = in.text();
    pair.value = in.text();
  }
  return put;
}

void encode_write(ByteWriter& out, const Put& put) {
  write_kind(out, Kind::put);
  out.varint(put.pairs.size());
  for (const PutOp& pair : put.pairs) {
    out.text(pair.key);
    out.text(pair.value);
  }
}

void encode_write(ByteWriter& out, const Delete& del) {
  write_kind(out, Kind::del);
  out.text(del.key);
}

void encode_write(ByteWriter& out, const Txn& txn) {
  write_kind(out, Kind::txn);
  write_txn(out, txn);
}

void write_session_stamp(ByteWriter& out, const SessionStamp& stamp) {
  out.signed_varint(stamp.time_us);
  out.signed_varint(stamp.ttl_us);
  out.varint(stamp.sessions_max);
}

SessionStamp read_session_stamp(ByteReader& in) {
  return {.time_us = in.signed_varint(), .ttl_us = in.signed_varint(), .sessions_max = in.varint()};
}

void write_session_write(ByteWriter& out, const SessionWrite& command) {
  // A transaction has its own kind, so that needs_decoding() can decide from the first byte.
  write_kind(out,
             std::holds_alternative<Txn>(command.write) ? Kind::txn_in_session : Kind::in_session);
  out.text(command.key.id);
  out.varint(command.key.sequence);
  write_session_stamp(out, command.stamp);
  std::visit([&](const auto& write) { encode_write(out, write); }, command.write);
}

std::optional<Command> read_session_write(ByteReader& in, bool is_txn) {
  SessionWrite command;
  command.key.id = in.text();
  command.key.sequence = in.varint();
  command.stamp = read_session_stamp(in);
  const auto kind = static_cast<Kind>(in.byte());
  if (kind == Kind::put && !is_txn) {
    command.write = read_put(in);
  } else if (kind == Kind::del && !is_txn) {
    command.write = Delete{std::string(in.text())};
  } else if (kind == Kind::txn && is_txn) {
    command.write = read_txn(in);
  } else {
    return std::nullopt;
  }
  return command;
}

void write_checkpoint(ByteWriter& out, const LeaseCheckpoint& checkpoint) {
  write_kind(out, Kind::lease_checkpoint);
  out.signed_varint(checkpoint.clock.count());
  out.varint(checkpoint.as_of.value);
  out.varint(checkpoint.deadlines.size());
  for (const auto& [id, deadline] : checkpoint.deadlines) {
    out.varint(id.value);
    out.signed_varint(deadline.count());
  }
}

LeaseCheckpoint read_checkpoint(ByteReader& in) {
  LeaseCheckpoint checkpoint{.clock = read_lease_duration(in), .as_of = {in.varint()}};
  checkpoint.deadlines.resize(in.list_size(2));
  for (auto& [id, deadline] : checkpoint.deadlines) {
    id = {in.varint()};
    deadline = read_lease_duration(in);
  }
  return checkpoint;
}

bool has_kind(std::string_view payload, Kind kind) {
  return payload.starts_with(static_cast<char>(kind));
}

// Returns a reader of the payload's prefix, which is empty if there is none.
ByteReader prefix_of(std::string_view payload) {
  return ByteReader(has_kind(payload, Kind::prefixed) ? ByteReader(payload.substr(1)).text() : "");
}

// Returns true if the payload has no prefix, or a well-formed one on a command that may have one.
bool has_valid_prefix(std::string_view payload) {
  if (!has_kind(payload, Kind::prefixed)) {
    return true;
  }
  ByteReader in = prefix_of(payload);
  ByteReader guard(in.text());
  if (guard.remaining() > 0) {
    read_guard(guard);
  }
  read_stamp(in);
  // A configuration must have no prefix, because Raft recognizes it by the payload's first byte.
  return guard.finished() && in.finished() && !is_configuration_entry(without_prefix(payload));
}

std::optional<Command> read_command(ByteReader& in) {
  const auto kind = static_cast<Kind>(in.byte());
  switch (kind) {
    case Kind::noop:
      return Noop{};
    case Kind::put:
      return read_put(in);
    case Kind::del:
      return Delete{std::string(in.text())};
    case Kind::configuration:
      return ChangeConfiguration{read_configuration(in)};
    case Kind::open_session:
      return OpenSession{std::string(in.text()), read_session_stamp(in)};
    case Kind::in_session:
    case Kind::txn_in_session:
      return read_session_write(in, kind == Kind::txn_in_session);
    case Kind::compact_history:
      return CompactHistory{in.boolean() ? std::optional(Revision{in.varint()}) : std::nullopt};
    case Kind::lease_checkpoint:
      return read_checkpoint(in);
    case Kind::bump_revision:
      return BumpRevision{.wall_us = in.signed_varint(), .amount = in.varint()};
    case Kind::set_alarm:
      return SetAlarm{read_alarm(in), in.boolean()};
    case Kind::set_auth:
      return SetAuth{read_auth_record(in)};
    case Kind::prefixed:
      break;
    case Kind::txn:
      return read_txn(in);
  }
  return std::nullopt;
}

}  // namespace

Revision restored_revision(Revision revision, std::int64_t backup_us, BumpRevision bump) {
  const std::uint64_t then = clock_revision(backup_us);
  const std::uint64_t now = clock_revision(bump.wall_us);
  if (0 < then && then < now && then < revision.value) {
    bump.amount = std::max(bump.amount, now - then);
  }
  const Revision by_amount = bumped_revision(revision, bump);
  if (0 < now && now <= revision.value) {
    // The store is ahead of the clock, and only an amount of 0 asks for the fallback's long jump.
    return by_amount;
  }
  return std::max(by_amount, bumped_revision(revision, {.wall_us = bump.wall_us}));
}

Revision bumped_revision(Revision revision, const BumpRevision& bump) {
  const std::uint64_t clock = clock_revision(bump.wall_us);
  std::uint64_t distance = bump.amount;
  if (distance == 0 && clock > revision.value) {
    distance = clock - revision.value;
  } else if (distance == 0) {
    // The clock is wrong, or an earlier jump went past it. This distance grows as fast as the clock
    // but wraps around every 23 days, so that repeated restores do not use up the revisions.
    distance = 1'000'000'000 + ticks_at(bump.wall_us) % 100'000'000'000;
  }
  constexpr std::uint64_t ceiling = json_safe_limit - (std::uint64_t{1} << 40);
  const std::uint64_t available = revision.value < ceiling ? ceiling - revision.value : 1;
  return {revision.value + std::min(distance, available)};
}

std::optional<AuthGuard> guard_of(std::string_view payload) {
  ByteReader in(prefix_of(payload).text());
  return in.remaining() > 0 ? std::optional(read_guard(in)) : std::nullopt;
}

Stamp stamp_of(std::string_view payload) {
  ByteReader in = prefix_of(payload);
  in.text();
  return read_stamp(in);
}

std::string_view without_prefix(std::string_view payload) {
  if (!has_kind(payload, Kind::prefixed)) {
    return payload;
  }
  ByteReader in(payload.substr(1));
  in.text();
  return payload.substr(payload.size() - in.remaining());
}

std::string encode_command(const Command& command,
                           const std::optional<AuthGuard>& guard,
                           const Stamp& stamp) {
  std::string payload;
  append_command(payload, command, guard, stamp);
  return payload;
}

void append_txn_command(std::string& payload,
                        const Txn& txn,
                        const std::optional<AuthGuard>& guard,
                        const Stamp& stamp) {
  ByteWriter out(payload);
  write_prefix(out, guard, stamp);
  encode_write(out, txn);
}

void append_command(std::string& payload,
                    const Command& command,
                    const std::optional<AuthGuard>& guard,
                    const Stamp& stamp) {
  ByteWriter out(payload);
  write_prefix(out, guard, stamp);
  std::visit(Overloaded{
                 [&](const Noop&) { write_kind(out, Kind::noop); },
                 [&](const Put& put) { encode_write(out, put); },
                 [&](const Delete& del) { encode_write(out, del); },
                 [&](const ChangeConfiguration& change) {
                   write_kind(out, Kind::configuration);
                   write_configuration(out, change.configuration);
                 },
                 [&](const OpenSession& open) {
                   write_kind(out, Kind::open_session);
                   out.text(open.nonce);
                   write_session_stamp(out, open.stamp);
                 },
                 [&](const SessionWrite& write) { write_session_write(out, write); },
                 [&](const CompactHistory& compaction) {
                   write_kind(out, Kind::compact_history);
                   out.boolean(compaction.to.has_value());
                   if (compaction.to) {
                     out.varint(compaction.to->value);
                   }
                 },
                 [&](const LeaseCheckpoint& checkpoint) { write_checkpoint(out, checkpoint); },
                 [&](const SetAlarm& set) {
                   write_kind(out, Kind::set_alarm);
                   write_alarm(out, set.alarm);
                   out.boolean(set.is_active);
                 },
                 [&](const SetAuth& set) {
                   write_kind(out, Kind::set_auth);
                   write_auth_record(out, set.record);
                 },
                 [&](const BumpRevision& bump) {
                   write_kind(out, Kind::bump_revision);
                   out.signed_varint(bump.wall_us);
                   out.varint(bump.amount);
                 },
                 [&](const Txn& txn) { encode_write(out, txn); },
             },
             command);
}

Digest digest_of_write(const SessionWrite& command, const HashKey& hash_key) {
  std::string payload;
  ByteWriter out(payload);
  std::visit(Overloaded{[&](const Txn& txn) {
                          write_kind(out, Kind::txn);
                          write_txn_body(out, txn);
                        },
                        [&](const auto& write) { encode_write(out, write); }},
             command.write);
  return {keyed_hash(hash_key, payload)};
}

const Txn* find_txn(const Command& command) {
  const auto* session_write = std::get_if<SessionWrite>(&command);
  return session_write != nullptr ? std::get_if<Txn>(&session_write->write)
                                  : std::get_if<Txn>(&command);
}

std::optional<Command> decode_command(std::string_view payload) {
  ByteReader in(without_prefix(payload));
  std::optional<Command> command = read_command(in);
  if (!in.finished() || !has_valid_prefix(payload)) {
    command.reset();
  }
  return command;
}

bool is_decodable(std::string_view payload) {
  if (is_configuration_entry(payload) || needs_decoding(payload)) {
    ByteReader in(without_prefix(payload));
    in.skip_values();
    return read_command(in).has_value() && in.finished() && has_valid_prefix(payload);
  }
  return has_valid_prefix(payload) &&
         for_each_write(
             payload, [](std::string_view, std::string_view) {}, [](std::string_view) {});
}

bool is_session_write(std::string_view payload) {
  const std::string_view command = without_prefix(payload);
  return has_kind(command, Kind::in_session) || has_kind(command, Kind::txn_in_session);
}

bool needs_decoding(std::string_view payload) {
  const std::string_view command = without_prefix(payload);
  return !command.empty() && command.front() >= static_cast<char>(Kind::compact_history);
}

}  // namespace graftd::kv

template struct graftd::LargeVariant<graftd::kv::Command::Variant>;
