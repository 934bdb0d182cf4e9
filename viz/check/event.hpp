#pragma once

#include <boost/json/object.hpp>

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

// What the safety checker reads from one line of the event stream, and nothing else: it must work
// on the lines of any program that tells the same.

namespace graftd::viz::check {

// The hybrid logical clock.
struct HlcTime {
  std::int64_t us = 0;
  std::uint64_t counter = 0;
  auto operator<=>(const HlcTime&) const = default;
};

// An entry and, through the hash chain, everything before it.
struct EntryId {
  std::uint64_t index = 0;
  std::uint64_t term = 0;  // 0: not told
  std::uint64_t log_hash = 0;
};

// A server is its name and its data directory: an emptied one is another server. 0: not told.
struct Voter {
  std::string name;
  std::uint64_t storage_id = 0;
  auto operator<=>(const Voter&) const = default;
};

struct Other {};

struct Start {
  std::optional<bool> full_trace;  // whether everything is told; nothing: the line does not say
  std::uint64_t storage_id = 0;
  std::uint64_t previous_incarnation = 0;  // the last start that the directory knows; 0: not told
  std::vector<Voter> voters;
  std::uint64_t config_index = 0;
  std::uint64_t term = 0;
  std::string voted_for;
  EntryId last_entry;
  std::optional<EntryId> snapshot;
};

struct Gap {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
};

struct Stat {
  std::uint64_t applied = 0;
  std::uint64_t last_index = 0;
  std::optional<std::uint64_t> log_hash;
  std::optional<std::uint64_t> state_hash;
};

struct RoleChange {
  std::string to;
  EntryId last_entry;
  std::vector<std::string> votes;
  std::optional<std::uint64_t> config_index;  // of the configuration in force
};

struct VoteCast {
  std::string candidate;
  std::uint64_t term = 0;
  bool granted = false;
  bool pre_vote = false;
};

// The term and the vote are on the disk.
struct HardState {
  std::uint64_t term = 0;
  std::string voted_for;
};

struct Append {
  std::uint64_t first = 0;
  std::uint64_t prev_log_hash = 0;  // the chain before the first
  std::vector<EntryId> entries;
  bool complete = true;  // false: the line was too long to name all of them
};

struct Truncate {
  std::uint64_t from = 0;
  std::uint64_t new_log_hash = 0;
};

// The log up to here is on the disk.
struct Persist {
  EntryId last_entry;
};

struct Commit {
  std::uint64_t from = 0;
  EntryId to;
  bool by_quorum = false;  // a leader counted
  bool by_leader = false;  // a follower was told
};

struct Apply {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::vector<std::uint64_t> log_hashes;
  bool complete = true;
  std::uint64_t state_hash = 0;
};

struct ConfigChange {
  enum class Phase : std::uint8_t { appended, committed, rolled_back, other };
  std::uint64_t index = 0;
  std::string kind;
  Phase phase = Phase::other;
  std::vector<Voter> voters;
  std::vector<std::string> old_voters;
};

struct MessageEvent {
  enum class Kind : std::uint8_t { append, append_reply, vote, vote_reply, other };
  bool received = false;
  std::string sender;
  std::uint64_t sender_incarnation = 0;
  std::uint64_t seq = 0;  // 0: the name of the message cannot be read
  std::string peer;
  Kind kind = Kind::other;
  std::uint64_t term = 0;  // of the message
  std::uint64_t prev_index = 0;
  std::uint64_t entry_count = 0;
  std::uint64_t match = 0;
  bool accepted = false;
  bool granted = false;
  bool pre_vote = false;
  std::string result;
};

// A snapshot was made, or one of another server was taken in.
struct Snapshot {
  EntryId last_entry;
  std::optional<std::uint64_t> state_hash;
  bool installed = false;
  bool kept_suffix = false;
};

// What a client began, or what it was told.
struct Invoke {
  std::string clock;  // which the times are read from; of the machine
  std::string op;
  std::string kind;
  std::string key;
  std::string value;  // with its length: equal texts mean equal values
};

struct Return {
  std::string clock;
  std::string op;
  std::string status;  // ok, missing, refused, unknown
  std::string value;
};

using Body = std::variant<Other,
                          Start,
                          Gap,
                          Stat,
                          RoleChange,
                          VoteCast,
                          HardState,
                          Append,
                          Truncate,
                          Persist,
                          Commit,
                          Apply,
                          ConfigChange,
                          MessageEvent,
                          Snapshot,
                          Invoke,
                          Return>;

struct Event {
  std::string cluster_id;
  std::string node;
  std::uint64_t incarnation = 0;
  std::uint64_t seq = 0;
  HlcTime hlc;
  std::optional<std::int64_t>
      mono_us;  // by a clock that nobody sets; others of the machine share it
  std::uint64_t term = 0;
  // Told only at trace level full: then the node tells everything.
  bool implies_full_trace = false;
  Body body;
  // Set by Sequence: how many events of this node were lost just before this one, and whether two
  // lives of it have told under one number, as a server and a copy of its directory do.
  std::uint64_t lost_before = 0;
  bool duplicate_incarnation = false;
};

// "node0/1/42".
std::string event_id(const Event& event);

bool is_client_event(const Event& event);

// Who counts these numbers: a server whatever incarnation it is in, but several clients may bear
// one name at the same time.
std::string stream_key(const Event& event);

// A line of the event stream; nothing when it has no number.
std::optional<Event> parse_event(const boost::json::object& line);

}  // namespace graftd::viz::check
