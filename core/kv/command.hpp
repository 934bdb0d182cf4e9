#pragma once

#include "core/bytes.hpp"
#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/kv/auth_guard.hpp"
#include "core/kv/key_map.hpp"
#include "core/kv/transaction.hpp"
#include "core/types.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::kv {

// What the state machine has written, as the log has it.
struct AppliedCommand {
  Revision revision;
  Payload payload;
};

// In the order of the log. A deque, because hundreds of thousands gather, one at a time.
using AppliedCommands = std::deque<AppliedCommand>;

// What became of one key. The texts are those of the payload: it has to be there as long.
struct KeyWrite {
  std::string_view key;
  std::optional<std::string_view> value;  // nothing: erased
  Revision revision;
  KeyMetadata metadata{};
};

// What is left of these commands: the last write to each key, in the order of the keys. To be
// worked out by whoever saves it, and not while the commands are carried out.
std::vector<KeyWrite> last_writes(const AppliedCommands& commands,
                                  const std::deque<KeyMetadata>& metadata);

// The first entry of a term: lets the leader commit what earlier terms left (thesis §6.4).
struct Noop {
  bool operator==(const Noop&) const = default;
};

// All pairs or none: one entry.
struct Put {
  std::vector<PutOp> pairs;
  bool operator==(const Put&) const = default;
};

struct Delete {
  std::string key;
  bool operator==(const Delete&) const = default;
};

// Names one write of one client: its sequence numbers begin at 1 and are never used for another
// write.
struct SessionKey {
  std::string client;
  std::uint64_t sequence = 0;
  bool operator==(const SessionKey&) const = default;
};

// What the leader decides when it proposes, because every server has to use the same when it
// applies: the time, and the limits.
struct SessionStamp {
  std::int64_t time_us = 0;  // since 1970
  std::int64_t ttl_us = 0;   // an idle session ends after it
  std::uint64_t sessions_max = 0;
  bool operator==(const SessionStamp&) const = default;
};

// A write that is carried out once, however often it comes (core/kv/sessions.hpp).
struct SessionWrite {
  SessionKey key;
  SessionStamp stamp;
  std::variant<Put, Delete, Txn> write;
  bool operator==(const SessionWrite&) const = default;
};

// In force from the moment it is in the log (thesis §4.1).
struct ChangeConfiguration {
  Configuration configuration;
  bool operator==(const ChangeConfiguration&) const = default;
};

// Compacts the history. Fails if the revision is in the future or is compacted already.
struct CompactHistory {
  std::optional<Revision> to;  // nullopt: the current revision, which never fails
  bool operator==(const CompactHistory&) const = default;
};

// Records how long leases have gone without a keep-alive, so that the next leader can continue the
// countdown (core/replica/lease_countdown.hpp). Times are on the lease clock (core/kv/leases.hpp).
struct LeaseCheckpoint {
  Duration clock{};
  Index as_of{};  // the leader's applied index; leases that were granted after it are not changed
  std::vector<std::pair<LeaseId, Duration>> deadlines{};  // a deadline of 0 clears the checkpoint
  bool operator==(const LeaseCheckpoint&) const = default;
};

// Moves the revision forward and compacts all earlier revisions. A cluster that was restored or
// forced may have lost writes that clients have seen; the jump keeps their revisions from being
// used again and makes their watches fail as compacted.
struct BumpRevision {
  std::int64_t wall_us = 0;  // the wall clock, in microseconds since 1970
  std::uint64_t amount = 0;  // a fixed distance; with 0 the distance follows from wall_us
  bool operator==(const BumpRevision&) const = default;
};

// Returns the revision that follows `revision` after `bump`. Without a fixed distance that is the
// wall clock in microseconds: no store writes a million revisions per second, so the clock stays
// ahead of every revision since the previous jump. The result is greater than `revision`, and stays
// far enough below json_safe_limit for 2^40 more writes unless `revision` is that close already.
Revision bumped_revision(Revision revision, const BumpRevision& bump);

// What an entry's payload says.
using Command = std::variant<Noop,
                             Put,
                             Delete,
                             ChangeConfiguration,
                             SessionWrite,
                             CompactHistory,
                             Txn,
                             LeaseCheckpoint,
                             BumpRevision>;

// The encoding is part of the storage and wire formats. The first byte is the CommandKind. A guard
// is a prefix, which all functions below skip.
std::string encode_command(const Command& command, const std::optional<AuthGuard>& guard = {});
// Returns the guard of a readable payload, if it has one.
std::optional<AuthGuard> guard_of(std::string_view payload);
// Returns the payload after its guard, or an empty string if the guard's length is malformed.
std::string_view without_guard(std::string_view payload);
// In a session or not; null: it is another command.
const Txn* find_txn(const Command& command);
// Of the write alone, as if it were in no session: what a repeated one must be equal to.
Digest digest_of_write(const SessionWrite& command);
// Nothing for bytes that no version of this program has written.
std::optional<Command> decode_command(std::string_view payload);
// Whether decode_command() would take it, without a copy.
bool is_decodable(std::string_view payload);
// Appends what it writes to keys, without a copy. Of a payload that decode_command() has taken.
void append_key_writes(std::string_view payload, Revision revision, std::vector<KeyWrite>& writes);
// Returns true if the payload is an InSession. Does not decode it.
bool is_session_write(std::string_view payload);
// Returns true for the commands that read_writes() cannot handle, other than a configuration.
bool needs_decoding(std::string_view payload);

// The first byte of a payload.
enum class CommandKind : std::uint8_t {
  noop = noop_entry_tag,
  put = 1,
  del = 2,
  configuration = configuration_entry_tag,
  in_session = 4,
  compact_history = 5,
  txn = 6,
  txn_in_session = 7,
  lease_checkpoint = 8,
  bump_revision = 9,
  guarded = 10,
};

// What a payload does to keys, in its order: `put(key, value)` and `erase(key)` are called with
// texts of the payload. False if no version of this program has written it, which may show only
// behind the last call. A configuration is not looked into; what a transaction writes, its payload
// does not say.
template <class OnPut, class OnDelete>
bool for_each_write(std::string_view payload, OnPut on_put, OnDelete on_delete) {
  ByteReader in(without_guard(payload));
  auto kind = static_cast<CommandKind>(in.byte());
  if (kind == CommandKind::in_session) {
    in.text();  // the client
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
    case CommandKind::guarded:
      break;
  }
  return false;
}

}  // namespace graftd::kv
