#pragma once

#include "core/kv/command.hpp"
#include "core/kv/expired_session_filter.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::kv {

// What the state machine has besides keys, as bytes with a name. Only Sessions knows what they
// mean; whoever stores or sends them does not.
struct StateRecord {
  std::string name;
  std::string bytes;
  bool operator==(const StateRecord&) const = default;
};

// What became of records; nothing: erased.
using StateRecordChanges = std::map<std::string, std::optional<std::string>, std::less<>>;

// Bytes a record takes in memory and in a message, near enough for limits.
inline std::size_t approximate_record_bytes(std::string_view name, std::string_view bytes) {
  return name.size() + bytes.size() + 64;
}

// The time by which a leader stamps writes in sessions. It goes on from the latest stamp in the log
// by this server's monotonic clock, so that a wall clock that jumps ends nobody's session: only the
// very first stamp of a cluster is what a wall clock said.
class SessionClock {
 public:
  // The log, or the state, says that it was so late.
  void observe(std::int64_t time_us, Instant now) {
    if (time_us > 0 &&
        (!sample_ || time_us > sample_->time_us + (now - sample_->observed_at).count())) {
      sample_ = {time_us, now};
    }
  }

  std::int64_t time_us(const Timestamps& now) const {
    return sample_ ? sample_->time_us + (now.mono - sample_->observed_at).count()
                   : now.wall.time_since_epoch().count();
  }

 private:
  struct Sample {
    std::int64_t time_us = 0;
    Instant observed_at;
  };

  std::optional<Sample> sample_;
};

// What clients have had carried out, so that a write that comes again is not carried out again
// (thesis §6.3). A value, and part of the replicated state: it changes by take() alone, and the
// same entries at the same indexes make the same sessions on every server. So it looks at no
// clock: time and limits come with the entry.
//
// A session begins with the first write of a client that is not known. It remembers the writes
// with the `sequences_kept` highest sequence numbers; a client may have that many under way, in any
// order. A number below them is refused, because nobody knows any more whether it was used.
//
// A session ends when it was idle for its life, or when there are too many and it was idle longest.
// The name of a client whose session has ended is refused from then on, so that a late repetition
// never begins a new session and is carried out twice. The names are kept in a NameFilter, so it
// happens, rarely, that a new client is refused: it takes another name.
//
// A transaction that comes again is told what the first one was. What that read is not kept here:
// it is read again (StateMachine::decide_again).
class Sessions {
 public:
  // Part of the format: all servers have to use the same.
  static constexpr std::uint64_t sequence_window = 64;

  struct NewWrite {};  // to be carried out, now

  struct Duplicate {
    Index index;                           // where it was carried out
    std::optional<CachedResult> result{};  // set by remember()
  };

  struct Rejected {
    std::string message;
  };

  using CheckResult = std::variant<NewWrite, Duplicate, Rejected>;

  // Entries come in the order of the log, each once.
  CheckResult register_write(Index index, const SessionWrite& command);
  // Stores the result of the write for which take() has just returned Fresh.
  void cache_result(const SessionKey& key, const CachedResult& result);

  std::uint64_t size() const { return sessions_.size(); }

  // The latest that any entry has brought; 0: none has.
  std::int64_t time_us() const { return time_us_; }

  // Of all there is: the sum over its records, so that a write costs what it changes. 0 as long as
  // there was no session.
  Digest digest() const { return {digest_ + expired_.digest().value + digest_of_clock()}; }

  // ---- for snapshots (core/kv/sessions.cpp) ----
  //
  // Outside it is a record for each session, one for each page of the names that have ended, and
  // one with the time and what is counted.

  // What take() has changed since the last call, for the state on the disk: in a time that goes
  // with it, however many sessions there are.
  StateRecordChanges drain_changes();

  // The state on the disk was replaced by an earlier one, which has these sessions: what changed
  // since the last call changed since that, but others than we have saved may have to be erased.
  void rebase_on(const Sessions& saved);

  std::vector<StateRecord> records() const;

  // A record of sessions that are put together again; no change. False: records() has not made it,
  // or it is there already. That none is missing, left over or too old, digest() tells.
  bool load(std::string_view name, std::string_view bytes);

  // What a record adds to digest(); nothing for bytes that are none.
  static std::optional<Digest> digest_of_record(std::string_view name, std::string_view bytes);

  // Whatever was noted as changed.
  bool operator==(const Sessions& other) const {
    return sessions_ == other.sessions_ && by_last_use_ == other.by_last_use_ &&
           expired_ == other.expired_ && time_us_ == other.time_us_ && digest() == other.digest();
  }

 private:
  struct AppliedWrite {
    std::uint64_t sequence = 0;
    Digest digest;
    Index index;
    std::optional<CachedResult> result{};  // set by remember()
    bool operator==(const AppliedWrite&) const = default;
  };

  struct Session {
    Index last_used_index;  // by this entry last
    std::int64_t last_used_us = 0;
    std::uint64_t highest_sequence = 0;
    std::vector<AppliedWrite> writes;  // in the order of their sequence numbers
    std::uint64_t writes_digest = 0;
    bool saved = false;  // there may be a record of it on the disk

    // Whether it is saved is no part of the state.
    bool operator==(const Session& other) const {
      return last_used_index == other.last_used_index && last_used_us == other.last_used_us &&
             highest_sequence == other.highest_sequence && writes == other.writes;
    }

    std::vector<AppliedWrite>::iterator find(std::uint64_t sequence);  // where it is, or belongs
    void add(std::vector<AppliedWrite>::iterator pos, const AppliedWrite& write);
    void trim_to_window();
  };

  void expire_idle(const SessionStamp& stamp);
  void expire_oldest(const SessionStamp& stamp);
  CheckResult register_in_session(Session& session, Index index, const SessionWrite& command);
  static Digest digest_of_applied(const AppliedWrite& write);
  static Digest digest_of_session(std::string_view client, const Session& session);
  std::uint64_t digest_of_clock() const;

  static std::string encode_session(const Session& session);
  static Session read_session(ByteReader& in);
  static void read_cached_results(ByteReader& in, std::vector<AppliedWrite>& writes);
  std::string encode_clock() const;
  bool load_session(std::string client, std::string_view bytes);
  bool load_page(std::string_view name, std::string_view bytes);
  bool load_clock(std::string_view bytes);

  std::map<std::string, Session> sessions_;
  std::map<Index, std::string> by_last_use_;  // which session was used by which entry last
  ExpiredSessionFilter expired_;
  std::int64_t time_us_ = 0;
  std::uint64_t digest_ = 0;

  // For take_changes(): the sessions used after this entry have changed. Those that were saved and
  // have ended since are noted by name; all that come and go between two saves are not.
  Index drained_index_;
  std::uint64_t drained_clock_digest_ = 0;
  std::vector<std::string> expired_since_drain_;
};

}  // namespace graftd::kv
