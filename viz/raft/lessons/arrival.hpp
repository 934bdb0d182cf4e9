#pragma once

#include "core/raft/state.hpp"
#include "viz/raft/lessons/sentence.hpp"
#include "viz/raft/scenarios/omissions.hpp"

#include <optional>
#include <set>
#include <string_view>

// The sentence about the arrival of a message, which gives the reason if the message is ignored. It
// compares the receiver before and after the message, and so repeats none of Raft's decisions.

namespace graftd::lessons {

// The part of a server's state that decides what a message from one sender means to it.
struct Receiver {
  Receiver(const raft::State& raft, const NodeId& sender);

  RaftRole role;
  Term term;
  std::set<NodeId> votes;
  bool follows_sender;
  std::optional<Index> sender_match;  // Set if it is the leader, and the sender is a member.
};

// A message that a server has processed.
struct Arrival {
  // `raft` is the state of the receiver before it processes `arriving`.
  Arrival(const raft::Message& arriving,
          const raft::State& raft,
          std::optional<scenarios::Rule> missing);

  raft::Message message;
  Receiver before;
  std::optional<scenarios::Rule> missing_rule;
  // The index at which an AppendEntries request contradicts what the receiver cannot give up.
  std::optional<Index> divergence;
  bool is_divergence_in_one_term = false;  // Both logs have the same term there.
  bool is_answered = false;                // The receiver has sent an AppendEntries reply.
  Incarnation incarnation{};               // The receiver's.
  std::string_view result{};               // See event::MessageReceive.
};

// A sentence, and whether it is about something that has changed nothing, such as a heartbeat.
struct Remark {
  Sentence sentence;
  bool is_routine = false;
};

// Returns the remark about an arrival. `has_effect` is true if there are sentences about what the
// message has caused; the result is empty if those say enough.
std::optional<Remark> word_arrival(const Arrival& arrival, const Receiver& after, bool has_effect);

}  // namespace graftd::lessons
