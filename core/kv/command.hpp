#pragma once

#include "core/base/bytes.hpp"
#include "core/base/large_variant.hpp"
#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/cluster/entry.hpp"
#include "core/kv/auth_guard.hpp"
#include "core/kv/auth_record.hpp"
#include "core/kv/mvcc/key_map.hpp"
#include "core/kv/quota/quota.hpp"
#include "core/kv/transaction.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// The commands that the Raft log carries for the key-value state machine, and their encoding.

namespace graftd::kv {

// A command that does nothing. A leader appends one at the start of its term, which lets it commit
// the entries of earlier terms (thesis §6.4).
struct Noop {
  bool operator==(const Noop&) const = default;
};

// A command that puts one or more keys atomically, in one revision. PutOp::lease is not encoded, so
// the keys end up without a lease; use a Txn to attach one.
struct Put {
  std::vector<PutOp> pairs;
  bool operator==(const Put&) const = default;
};

// A command that deletes one key. If the key does not exist, no revision is created.
struct Delete {
  std::string key;
  bool operator==(const Delete&) const = default;
};

// The idempotency key of a write: the ID of an open session, and a sequence number. A session's
// sequence numbers start at 1, and the client reuses one only to retry the same write.
struct SessionKey {
  std::string id;  // From session_id().
  std::uint64_t sequence = 0;
  bool operator==(const SessionKey&) const = default;
};

// The time and the session limits that the leader puts into an OpenSession or a SessionWrite.
// They are in the log so that all members expire the same sessions at the same entry.
struct SessionStamp {
  std::int64_t time_us = 0;  // Microseconds since the Unix epoch, by the leader's SessionClock.
  std::int64_t ttl_us = 0;   // A session expires after being idle for longer than this.
  // At this many sessions, a new one evicts the least recently used.
  std::uint64_t sessions_max = 0;
  bool operator==(const SessionStamp&) const = default;
};

// A command that opens a client session (core/kv/sessions.hpp). Its ID is the session_id() of
// `nonce` and of the entry's index.
struct OpenSession {
  std::string nonce;
  SessionStamp stamp;
  bool operator==(const OpenSession&) const = default;
};

// Returns the ID of the session that the entry at `index` opens. The index makes the ID unique in
// the log, so an expired session never returns. A random `nonce` keeps other clients from guessing
// the ID, and a restored cluster, whose log starts over, from issuing it again.
inline std::string session_id(const std::string& nonce, Index index) {
  return nonce + "-" + std::to_string(index.value);
}

// A command that wraps a write with an idempotency key, so that the write is applied at most once
// however often the client retries it (core/kv/sessions.hpp).
struct SessionWrite {
  SessionKey key;
  SessionStamp stamp;
  std::variant<Put, Delete, Txn> write;
  bool operator==(const SessionWrite&) const = default;
};

// A command that replaces the cluster membership. It takes effect as soon as it is in the log
// (thesis §4.1). The key-value state machine takes only the quota from it, when it is applied.
struct ChangeConfiguration {
  Configuration configuration;
  bool operator==(const ChangeConfiguration&) const = default;
};

// A command that compacts the MVCC history, so that revisions before `to` cannot be read or
// watched. It fails if `to` is in the future or is not newer than the compacted revision.
struct CompactHistory {
  std::optional<Revision> to;  // nullopt means the current revision, and never fails.
  bool operator==(const CompactHistory&) const = default;
};

// A command that records how long leases have gone without a keep-alive, so that the next leader
// can continue the countdown (core/replica/leases/lease_countdown.hpp). Times are on the lease
// clock, which runs only while a leader is in contact with a quorum (Leases::clock()).
struct LeaseCheckpoint {
  Duration clock{};  // The lease clock when the checkpoint was taken.
  Index as_of{};     // The leader's applied index; leases granted after it are not changed.
  // The time at which each listed lease expires. A deadline of 0 clears the lease's checkpoint.
  std::vector<std::pair<LeaseId, Duration>> deadlines{};
  bool operator==(const LeaseCheckpoint&) const = default;
};

// A command that moves the revision forward and compacts all earlier revisions. A cluster that was
// restored from a backup or recovered with -force-new-cluster may have lost writes that clients
// have seen. The jump keeps those revisions from being reused and makes watches on them fail as
// compacted.
struct BumpRevision {
  std::int64_t wall_us = 0;  // The wall clock, in microseconds since the Unix epoch.
  std::uint64_t amount = 0;  // A fixed distance to jump; if 0, the distance follows from wall_us.
  bool operator==(const BumpRevision&) const = default;
};

// Returns the revision to which `bump` moves a store that is at `revision`; it is always greater.
// If bump.amount is not 0, the result is `revision` plus that amount. Otherwise it is the time
// since the start of 2026, at 50,000 revisions per second. That exceeds every revision of a cluster
// that has averaged fewer writes, and stays below 10^14 until 2088, as clients with 14 significant
// digits require (lua-cjson). If the clock is not ahead of `revision`, the store jumps by 10^9 to
// 10^11.
Revision bumped_revision(Revision revision, const BumpRevision& bump);

// Returns the revision at which a recovered store starts. Unlike in bumped_revision(), bump.amount
// is a minimum: the result is never below the clock's revision. `backup_us` is the Unix time at
// which the store was at `revision`, or 0 if unknown. A store that was ahead of the clock at that
// time keeps its lead. No log entry depends on this function.
Revision restored_revision(Revision revision, std::int64_t backup_us, BumpRevision bump);

// A command with which an operator raises or disarms an alarm.
struct SetAlarm {
  Alarm alarm;
  bool is_active = true;  // False to disarm.
  bool operator==(const SetAlarm&) const = default;
};

// A command that replaces the users, roles and tokens by compare-and-swap: it fails unless
// record.revision directly follows the current auth revision. No alarm rejects it, because an
// operator must be able to log in to disarm the alarm.
struct SetAuth {
  AuthRecord record;
  bool operator==(const SetAuth&) const = default;
};

// The decoded payload of a Raft log entry.
using Command = LargeVariant<std::variant<Noop,
                                          Put,
                                          Delete,
                                          ChangeConfiguration,
                                          OpenSession,
                                          SessionWrite,
                                          CompactHistory,
                                          Txn,
                                          LeaseCheckpoint,
                                          BumpRevision,
                                          SetAlarm,
                                          SetAuth>>;

// Returns the log entry payload for `command`, which starts with a CommandKind byte. `guard` holds
// the authorization conditions to check when the entry is applied, and `stamp` is recorded with the
// revision that the entry makes. If either is given, they are encoded as a prefix before that byte.
// The encoding is part of the storage and wire formats.
std::string encode_command(const Command& command,
                           const std::optional<AuthGuard>& guard = {},
                           const Stamp& stamp = {});
// Appends the result of encode_command() to `payload`.
void append_command(std::string& payload,
                    const Command& command,
                    const std::optional<AuthGuard>& guard,
                    const Stamp& stamp);
// Like append_command(), but does not copy the transaction into a Command first.
void append_txn_command(std::string& payload,
                        const Txn& txn,
                        const std::optional<AuthGuard>& guard,
                        const Stamp& stamp);
// Returns the AuthGuard that prefixes an encoded command, or nullopt if there is none. Requires:
// is_decodable(payload).
std::optional<AuthGuard> guard_of(std::string_view payload);
// Like guard_of(), for the Stamp, which is unknown if there is none.
Stamp stamp_of(std::string_view payload);
// Returns an encoded command without its prefix, or an empty string if the prefix is cut short.
std::string_view without_prefix(std::string_view payload);
// Returns the transaction in `command`, whether or not it is wrapped in a SessionWrite. Returns
// null if the command is not a transaction.
const Txn* find_txn(const Command& command);
// Returns a hash of `command.write`, ignoring Txn::new_lease_id. The Sessions class compares these
// hashes to distinguish a retry from a different write with the same sequence number. The hash
// is keyed because the client sees the result of that comparison: a user who could construct a
// collision could test a guess of another user's write by sending a write to its own keys.
Digest digest_of_write(const SessionWrite& command, const HashKey& hash_key);
// Decodes a log entry payload, skipping its prefix. Returns nullopt if the command or the prefix
// is malformed or of an unknown kind.
std::optional<Command> decode_command(std::string_view payload);
// Returns true if decode_command() would accept `payload`. Values are not copied.
bool is_decodable(std::string_view payload);
// Returns true if `payload` is tagged as a SessionWrite. Does not decode or validate the command.
bool is_session_write(std::string_view payload);
// Returns true if applying `payload` requires decode_command(): it is a transaction, a compaction,
// a lease checkpoint, a revision bump, an alarm, a SetAuth or an OpenSession. The other commands
// can be applied with for_each_write().
bool needs_decoding(std::string_view payload);

// The tag byte that starts an encoded command. The values are part of the storage and wire formats.
enum class CommandKind : std::uint8_t {
  noop = noop_entry_tag,
  put = 1,
  del = 2,
  configuration = configuration_entry_tag,
  in_session = 4,  // A SessionWrite of a Put or a Delete.
  compact_history = 5,
  txn = 6,
  txn_in_session = 7,  // A SessionWrite of a Txn.
  lease_checkpoint = 8,
  bump_revision = 9,
  prefixed = 10,  // An AuthGuard and a Stamp, followed by their command.
  set_alarm = 11,
  set_auth = 12,
  open_session = 13,
};

// Calls `on_put(key, value)` or `on_delete(key)` for each write of an encoded Put or Delete, in
// order, with views into `payload`. A prefix or a SessionWrite wrapper is skipped. A
// no-op or a configuration causes no calls, and a configuration is not validated.
//
// Returns false if the payload is malformed, possibly after some calls, or if it is a command for
// which needs_decoding() is true.
template <class OnPut, class OnDelete>
bool for_each_write(std::string_view payload, OnPut on_put, OnDelete on_delete) {
  ByteReader in(without_prefix(payload));
  auto kind = static_cast<CommandKind>(in.byte());
  if (kind == CommandKind::in_session) {
    in.text();  // Skip the session key and the stamp.
    in.varint();
    in.signed_varint();
    in.signed_varint();
    in.varint();
    kind = static_cast<CommandKind>(in.byte());
    if (kind != CommandKind::put && kind != CommandKind::del) {
      return false;
    }
  }
  switch (kind) {
    case CommandKind::put:
      for (std::uint64_t pairs = in.list_size(2); pairs > 0; --pairs) {
        const std::string_view key = in.text();
        on_put(key, in.text());
      }
      return in.finished();
    case CommandKind::del:
      on_delete(in.text());
      return in.finished();
    case CommandKind::noop:
      return in.finished();
    case CommandKind::configuration:
      return in.ok();
    case CommandKind::in_session:
    case CommandKind::compact_history:
    case CommandKind::txn:
    case CommandKind::txn_in_session:
    case CommandKind::lease_checkpoint:
    case CommandKind::bump_revision:
    case CommandKind::prefixed:
    case CommandKind::set_alarm:
    case CommandKind::set_auth:
    case CommandKind::open_session:
      break;
  }
  return false;
}

}  // namespace graftd::kv

extern template struct graftd::LargeVariant<graftd::kv::Command::Variant>;
