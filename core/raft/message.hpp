#pragma once

#include "core/entry.hpp"
#include "core/types.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace graftd::raft {

// Also the heartbeat, when it has no entries (thesis §3.5).
struct AppendRequest {
  Index prev_index;
  Term prev_term;
  Index commit;
  // Grows with each confirmation of leadership that reads wait for (thesis §6.4).
  std::uint64_t round = 0;
  std::vector<Entry> entries;
};

struct AppendReply {
  bool accepted = false;
  // accepted: the last index known to match this request's leader: prev_index + entries.
  // rejected: the request's prev_index, so that the leader can tell an old answer.
  Index match;
  // rejected: the last entry that may match (conflict hint): its index and term.
  Index hint_index;
  Term hint_term;
  std::uint64_t round = 0;
  // A start of the sender that it has forgotten (core/raft/incarnations.cpp); 0: none.
  Incarnation lost_incarnation{};
};

// A part of the leader's state, for a follower that lacks entries which the leader has compacted
// (thesis §5.3, figure 5.3). One is under way at a time: the answer asks for the next.
struct InstallSnapshotRequest {
  std::uint64_t transfer_id = 0;  // which attempt of this term: another attempt is another state
  std::uint64_t chunk = 0;        // counted from 0
  Position position;              // the last entry in the state
  bool done = false;              // True for the last chunk.
  std::uint64_t items = 0;        // The number of items in `data`. Raft only reports it in events.
  std::string data{};             // Opaque to Raft.
};

struct InstallSnapshotReply {
  std::uint64_t transfer_id = 0;
  // The part to send next. 0 after others were sent: the receiver has lost them, or never had them.
  std::uint64_t next_chunk = 0;
  // The receiver has everything up to this entry of the leader's log; 0: not yet.
  Index match;
};

// Asks for a vote, or with `pre` whether one would be given (thesis §3.4, §9.6).
struct VoteRequest {
  bool pre_vote = false;
  bool transfer = false;  // sent on the leader's order: it may unseat a live leader (§3.10)
  Index last_index;
  Term last_term;
};

struct VoteReply {
  bool pre_vote = false;
  bool granted = false;
  // Of the request. Somebody else may have asked in the candidate's name, with a longer log
  // (catalogue V22).
  Index last_index{};
  Term last_term{};
};

// Tells a leader or a candidate that the sender is alive and that its reply is waiting for a slow
// disk. It acknowledges no entry and grants no vote. Without it, slow followers would fail the
// leader's quorum check, and a candidate would start new terms faster than the votes can be
// persisted.
struct WriteInProgress {
  Duration waited{};        // how long the current write has taken so far
  std::uint64_t round = 0;  // of the AppendRequest that it answers; 0 if a vote is being written
};

// The leader orders its successor to campaign at once (thesis §3.10).
struct TimeoutNow {};

// A follower hands a client's request to the leader, one hop at most.
struct ForwardRequest {
  Duration timeout{};  // the time left until the request's deadline
  std::string data{};  // The request. Opaque to Raft.
};

struct ForwardReply {
  MessageId request_id;  // the id of the ForwardRequest's message: it outlives restarts
  // The last entry that the leader had applied. The follower applies it before it answers its
  // client.
  Index applied{};
  std::string data{};  // The response. Opaque to Raft.
};

using MessageBody = std::variant<AppendRequest,
                                 AppendReply,
                                 InstallSnapshotRequest,
                                 InstallSnapshotReply,
                                 VoteRequest,
                                 VoteReply,
                                 TimeoutNow,
                                 ForwardRequest,
                                 ForwardReply,
                                 WriteInProgress>;

struct Message {
  NodeId from;
  NodeId to;
  MessageId id;
  Hlc hlc;
  Term term;  // the sender's current term
  MessageBody body;
};

// "AppendEntries", "AppendEntriesReply", "RequestVote", ... as the event stream prints it.
std::string_view kind_name(const MessageBody& body);

// The newest and the oldest version of the peer protocol and of the log entries that this build
// understands. A link uses the newest version that both ends support (net/peers/handshake.hpp). A
// later version may write a new kind of entry only when Raft::all_speak() is true for it.
constexpr std::uint8_t wire_version = 7;
constexpr std::uint8_t wire_version_min = 7;

// A message as bytes, without length or checksum: those belong to the stream
// (net/peers/stream.hpp). Integers are LEB128 varints, so that a heartbeat stays small. `from` and
// `to` are not encoded: a stream joins two known servers.
void encode_message(const Message& message, std::string& out);

// Nothing for bytes that encode_message has not made. Sizes claimed in the bytes are never
// trusted for an allocation. Opaque data is not validated: the receiver must do that.
std::optional<Message> decode_message(std::string_view bytes, NodeId from, NodeId to);

}  // namespace graftd::raft
