#include "viz/raft/lessons/arrival.hpp"

#include "viz/raft/lessons/wording.hpp"

#include <algorithm>

namespace graftd::lessons {

namespace {

// Makes the remark for each kind of message that has passed the checks of its term and incarnation.
struct ArrivalWriter {
  using Result = std::optional<Remark>;

  const Arrival& arrival;
  const Receiver& after;
  bool has_effect;
  const Receiver& before = arrival.before;
  const std::string& from = arrival.message.from.text;
  const std::string& to = arrival.message.to.text;

  Result operator()(const raft::VoteReply& reply) const {
    const char* noun = reply.pre_vote ? "pre-vote" : "vote";
    const RaftRole asker = reply.pre_vote ? RaftRole::pre_candidate : RaftRole::candidate;
    if (before.role == RaftRole::leader && after.role == RaftRole::leader) {
      return Remark{{from, "{0} already leads, and no longer needs the repl[y|ies] of @.", to},
                    reply.pre_vote};
    }
    if (before.role != asker) {
      return Remark{
          {from, "{0} no longer collects {1}s, and ignores the repl[y|ies] of @.", to, noun},
          reply.pre_vote};
    }
    if (!reply.granted) {
      return Remark{{from, "{0} receives the refusal[|s] of @.", to}};
    }
    if (before.votes.contains(arrival.message.from)) {
      return Remark{{from, "{0} has already counted the {1}[|s] of @.", to, noun}};
    }
    if (after.role == asker && !after.votes.contains(arrival.message.from)) {
      return Remark{{from,
                     "{0} does not count the {1}[|s] of @: its own log has changed since it asked, "
                     "or a disk was rolled back.",
                     to,
                     noun}};
    }
    return Remark{{from, "{0} receives the {1}[|s] of @.", to, noun}, reply.pre_vote};
  }

  Result operator()(const raft::AppendRequest& request) const {
    if (before.role == RaftRole::leader && before.term == arrival.message.term) {
      return Remark{{to,
                     "@ ignore[s|] {0}’s request, because [it leads|they lead] term {1} too.",
                     from,
                     before.term.value}};
    }
    if (arrival.divergence) {
      return Remark{{to,
                     arrival.is_divergence_in_one_term
                         ? "@ ignore[s|] {0}’s request: the logs differ up to entry {1}, although "
                           "that has the same term in both."
                         : "@ ignore[s|] {0}’s request: {0}’s log contradicts [its|their] "
                           "committed entry {1}.",
                     from,
                     arrival.divergence->value}};
    }
    if (has_effect) {
      return std::nullopt;
    }
    if (!arrival.is_answered && !request.commit_only) {
      return Remark{{to, "@ receive[s|] {0}’s request, and do[es|] not reply now.", from}};
    }
    if (request.entries.empty()) {
      return Remark{
          {to, "@ receive[s|] {0}’s heartbeat, and restart[s|] [its|their] timer[|s].", from},
          true};
    }
    return Remark{{to,
                   "@ already ha[s|ve] {0}, and only confirm[s|] that.",
                   word_entries(request.entries.front().index, request.entries.back().index)}};
  }

  Result operator()(const raft::AppendReply& reply) const {
    if (reply.accepted || !before.sender_match) {
      // A reply that commits a removal can end the receiver's record of the sender.
      return word_acknowledgment(after.sender_match.value_or(reply.match));
    }
    return unless_effect({from, "{0} ignores the rejection[|s] by @ of an earlier request.", to});
  }

  Result operator()(const raft::InstallSnapshotRequest& request) const {
    return unless_effect(request.done && request.chunk == 0
                             ? Sentence(to, "@ already ha[s|ve] what {0}’s snapshot holds.", from)
                             : Sentence(to, "@ receive[s|] a part of {0}’s snapshot.", from));
  }

  Result operator()(const raft::InstallSnapshotReply&) const {
    return word_acknowledgment(after.sender_match.value_or(Index{}));
  }

  Result operator()(const raft::TimeoutNow&) const {
    return unless_effect(
        before.follows_sender
            ? Sentence(to, "@ ignore[s|] TimeoutNow, being unable to lead.")
            : Sentence(to, "@ ignore[s|] TimeoutNow: {0} is not [its|their] leader.", from));
  }

  Result operator()(const raft::ReadIndexRequest&) const {
    if (!before.sender_match) {
      return word_unexpected("request[|s]");
    }
    return Remark{{from, "@ ask[s|] {0} how far the log is committed.", to}, true};
  }

  Result operator()(const raft::ReadIndexReply& reply) const {
    if (reply.incarnation != arrival.incarnation) {
      return Remark{{to, "@ ignore[s|] {0}’s reply, having restarted since the request.", from}};
    }
    if (!before.follows_sender) {
      return Remark{{to, "@ ignore[s|] the reply: {0} is not [its|their] leader now.", from}};
    }
    return Remark{{to, "@ may read after applying entry {0}.", reply.index.value}, true};
  }

  Result operator()(const raft::ForwardRequest&) const {
    if (after.role != RaftRole::leader) {
      return Remark{{from, "{0} is not the leader, and refuses what @ ha[s|ve] forwarded.", to}};
    }
    if (!has_effect) {
      return Remark{{from,
                     "{0} appends nothing now for what @ ha[s|ve] forwarded. It accepts each "
                     "forwarded request at most once.",
                     to}};
    }
    return Remark{{from, "{0} receives the request[|s] that @ ha[s|ve] forwarded.", to}};
  }

  Result operator()(const raft::ForwardReply&) const {
    return unless_effect({to,
                          "@ receive[s|] the result from {0}. Only a client that still waits gets "
                          "it, once its server has applied the entry.",
                          from});
  }

  template <class Other>
  Result operator()(const Other&) const {
    if (has_effect) {
      return std::nullopt;
    }
    return Remark{{to, "@ receive[s|] {0}’s {1}.", from, word_message(arrival.message).title},
                  true};
  }

  Result unless_effect(Sentence sentence) const {
    return has_effect ? std::nullopt : Result(Remark{std::move(sentence)});
  }

  // Words a message that only a leader expects, and only from a member.
  Result word_unexpected(const std::string& noun) const {
    const char* reason = before.role == RaftRole::leader
                             ? ", which [is|are] no longer [a member|members]."
                             : ", because {0} is not the leader.";
    return Remark{{from, "{0} ignores the " + noun + " of @" + reason, to}};
  }

  Result word_acknowledgment(Index match) const {
    if (!before.sender_match) {
      return word_unexpected("repl[y|ies]");
    }
    if (match > *before.sender_match) {
      // Without these rules, a follower may replace entries that it has acknowledged in this term.
      const bool is_certain = arrival.missing_rule != scenarios::Rule::keep_matching &&
                              arrival.missing_rule != scenarios::Rule::durable_vote;
      return Remark{{from,
                     "{0} {1} that the log[|s] of @ match[es|] up to entry {2}.",
                     to,
                     is_certain ? "knows" : "believes",
                     match.value}};
    }
    return Remark{{from, "{0} receives the repl[y|ies] of @, which confirm[s|] no new entry.", to},
                  true};
  }
};

// The key-value store, not Raft, handles a forwarded request, so its term does not matter.
bool is_forwarded(const raft::MessageBody& body) {
  return std::holds_alternative<raft::ForwardRequest>(body) ||
         std::holds_alternative<raft::ForwardReply>(body);
}

Remark word_stale_term(const Arrival& arrival) {
  const raft::Message& message = arrival.message;
  const auto* reply = std::get_if<raft::VoteReply>(&message.body);
  if (reply != nullptr && reply->pre_vote) {
    // Most elections have such a surplus.
    return {{message.from.text,
             "{0} is in term {1} already, and ignores the late pre-vote repl[y|ies] of @.",
             message.to.text,
             arrival.before.term.value},
            true};
  }
  return {{message.to.text,
           "@ [is|are] in term {0}, and do[es|] not accept {1}’s message from term {2}.",
           arrival.before.term.value,
           message.from.text,
           message.term.value}};
}

Remark word_stale_incarnation(const Arrival& arrival) {
  const raft::Message& message = arrival.message;
  const auto* vote = std::get_if<raft::VoteReply>(&message.body);
  const auto* append = std::get_if<raft::AppendReply>(&message.body);
  const bool is_needed_vote = vote != nullptr && vote->granted && !vote->pre_vote &&
                              arrival.before.role == RaftRole::candidate;
  const bool is_acknowledgment =
      append != nullptr && append->accepted && arrival.before.sender_match;
  std::string pattern = "{0} ignores the repl[y|ies] of @, which ha[s|ve] restarted since.";
  if (message.term == arrival.before.term && (is_needed_vote || is_acknowledgment)) {
    pattern +=
        " The paper would count [it|them], but graftd allows for a disk that was rolled back.";
  }
  return {{message.from.text, pattern, message.to.text}};
}

}  // namespace

Receiver::Receiver(const raft::State& raft, const NodeId& sender)
    : role(raft.role()),
      term(raft.term()),
      votes(raft.votes_granted()),
      follows_sender(raft.leader == sender) {
  if (const raft::Progress* progress = raft.progress_of(sender)) {
    sender_match = progress->match();
  }
}

Arrival::Arrival(const raft::Message& arriving,
                 const raft::State& raft,
                 std::optional<scenarios::Rule> missing)
    : message(arriving), before(raft, arriving.from), missing_rule(missing) {
  const auto* request = std::get_if<raft::AppendRequest>(&message.body);
  if (request == nullptr) {
    return;
  }
  divergence = raft.rollbacks.find_divergence(*request, raft.log, raft.commit_index);
  if (divergence) {
    const auto entry = std::ranges::find(request->entries, *divergence, &Entry::index);
    const Term sent = entry == request->entries.end() ? request->prev_term : entry->term;
    is_divergence_in_one_term = raft.log.term_at(*divergence) == sent;
  }
}

std::optional<Remark> word_arrival(const Arrival& arrival, const Receiver& after, bool has_effect) {
  const raft::Message& message = arrival.message;
  if (std::holds_alternative<raft::VoteRequest>(message.body)) {
    return std::nullopt;  // The event of the vote has the reason.
  }
  if (arrival.result == "stale-term" && !is_forwarded(message.body)) {
    return word_stale_term(arrival);
  }
  if (arrival.result == "stale-incarnation") {
    return word_stale_incarnation(arrival);
  }
  return std::visit(ArrivalWriter{arrival, after, has_effect}, message.body);
}

}  // namespace graftd::lessons
