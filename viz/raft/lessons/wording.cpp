#include "viz/raft/lessons/wording.hpp"

#include "core/base/overloaded.hpp"
#include "core/replica/requests/request_tracer.hpp"
#include "core/text/list_text.hpp"
#include "viz/raft/sim/describe.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <string_view>

namespace graftd::lessons {

namespace {

using Phrases = std::map<std::string_view, std::string_view>;

// Returns the phrase for a reason that the core has recorded, or else the reason itself.
std::string_view phrase_for(const Phrases& phrases, std::string_view reason) {
  const auto phrase = phrases.find(reason);
  return phrase == phrases.end() ? reason : phrase->second;
}

std::string list_servers(const std::vector<NodeId>& ids) {
  std::vector<std::string> names;
  names.reserve(ids.size());
  for (const NodeId& id : ids) {
    names.push_back(id.text);
  }
  return list_text(names);
}

std::string index_range(Index first, Index last) {
  return first == last ? std::to_string(first.value)
                       : fmt::format("{}–{}", first.value, last.value);
}

std::string word_session(const std::optional<kv::SessionKey>& key) {
  return key ? fmt::format(" as {}:{}", key->id, key->sequence) : "";
}

template <class Value>
std::pair<std::string, std::string> field(const char* name, const Value& value) {
  return {name, fmt::to_string(value)};
}

// ---- Messages ----

// Makes the wording of each kind of message, without the field "term".
struct MessageWriter {
  const std::string& from;
  const std::string& to;
  Term term;

  MessageWording operator()(const raft::VoteRequest& request) const {
    const char* title = request.pre_vote ? "PreVote" : "RequestVote";
    return {title,
            title,
            request.pre_vote
                ? fmt::format("Would {} vote for {} in term {}?", to, from, term.next().value)
                : fmt::format("{} requests the vote of {}.", from, to),
            {field("candidateId", from),
             field("lastLogIndex", request.last_index.value),
             field("lastLogTerm", request.last_term.value)}};
  }

  MessageWording operator()(const raft::VoteReply& reply) const {
    const char* verb = reply.granted ? "grants" : "refuses";
    return {reply.pre_vote ? "PreVote reply" : "RequestVote reply",
            reply.granted ? "granted" : "refused",
            fmt::format("{} {} its {}.", from, verb, reply.pre_vote ? "pre-vote" : "vote"),
            {field("voteGranted", reply.granted)},
            reply.granted};
  }

  MessageWording operator()(const raft::AppendRequest& request) const {
    std::vector<std::string> entries;
    entries.reserve(request.entries.size());
    for (const Entry& entry : request.entries) {
      entries.push_back(
          fmt::format("{} (T{})", word_entry(replica::summarize_entry(entry)), entry.term.value));
    }
    MessageWording wording{"AppendEntries",
                           "heartbeat",
                           "Without entries, this is a heartbeat.",
                           {field("leaderId", from),
                            field("leaderCommit", request.commit.value),
                            field("prevLogIndex", request.prev_index.value),
                            field("prevLogTerm", request.prev_term.value),
                            field("entries", fmt::format("[{}]", fmt::join(entries, ", ")))}};
    if (!entries.empty()) {
      const Index first = request.entries.front().index;
      const Index last = request.entries.back().index;
      wording.label = "Append " + index_range(first, last);
      wording.summary = fmt::format("{} sends {}.", from, word_entries(first, last));
    }
    return wording;
  }

  MessageWording operator()(const raft::AppendReply& reply) const {
    std::string summary = fmt::format("The request was from a term before {}.", term.value);
    if (reply.accepted) {
      summary = fmt::format("{}’s log matches up to entry {}.", from, reply.match.value);
    } else if (reply.match != Index{}) {
      summary =
          fmt::format("{}’s log does not match at entry {}, but may up to entry {} from term {}.",
                      from,
                      reply.match.value,
                      reply.hint_index.value,
                      reply.hint_term.value);
    }
    return {"AppendEntries reply",
            reply.accepted ? "ok" : "rejected",
            summary,
            {field("success", reply.accepted)},
            reply.accepted};
  }

  MessageWording operator()(const raft::InstallSnapshotRequest& request) const {
    return {"InstallSnapshot",
            "snapshot",
            fmt::format("{} sends its state as of entry {}.", from, request.position.index.value),
            {field("leaderId", from),
             field("lastIncludedIndex", request.position.index.value),
             field("lastIncludedTerm", request.position.term.value),
             field("chunk", request.chunk),
             field("done", request.done)}};
  }

  MessageWording operator()(const raft::InstallSnapshotReply& reply) const {
    return {"InstallSnapshot reply",
            "reply",
            reply.match != Index{}
                ? fmt::format("{} has the state as of entry {}.", from, reply.match.value)
                : fmt::format("{} needs chunk {} next.", from, reply.next_chunk),
            {}};
  }

  MessageWording operator()(const raft::TimeoutNow&) const {
    return {"TimeoutNow", "TimeoutNow", fmt::format("{} shall start an election now.", to), {}};
  }

  MessageWording operator()(const raft::ReadIndexRequest&) const {
    return {"ReadIndex",
            "ReadIndex",
            fmt::format("Which entries must {} apply before it serves a read?", from),
            {}};
  }

  MessageWording operator()(const raft::ReadIndexReply& reply) const {
    return {"ReadIndex reply",
            fmt::format("index {}", reply.index.value),
            fmt::format("{} may read once it has applied entry {}.", to, reply.index.value),
            {field("readIndex", reply.index.value)}};
  }

  MessageWording operator()(const raft::ForwardRequest&) const {
    return {"Forwarded request",
            "forward",
            fmt::format("{} passes a client’s request on to {}.", from, to),
            {}};
  }

  MessageWording operator()(const raft::ForwardReply&) const {
    return {"Forwarded reply", "result", fmt::format("{} shall respond to its client.", to), {}};
  }

  template <class Other>
  MessageWording operator()(const Other& body) const {
    const std::string name(raft::kind_name(body));
    return {name, name, "This message of graftd is not in the paper.", {}};
  }
};

// ---- Events ----

// The phrases are parts of patterns; see Sentence.
const Phrases vote_refusals = {
    {"stale-term", "the request is from an older term"},
    {"already-voted", "[it has|they have] already voted in this term"},
    {"log-behind", "[its|their] own log[ is|s are] more up to date"},
    {"leader-alive", "[it knows|they know] of a live leader"},
    {"leader", "[it is the leader|they are leaders]"},
    {"disk-full", "[its|their] disk[ is|s are] full"},
    {"disk-busy", "[its|their] disk[ is|s are] still writing an earlier vote"},
    {"forgot", "a disk that was rolled back may have lost a vote"}};

const Phrases follower_reasons = {
    {"message", "[it has|they have] seen a higher term"},
    {"leader-seen", "this term has a leader"},
    {"pre-vote-lost", "too many have refused their pre-votes"},
    {"election-lost", "too many have refused their votes"},
    {"quorum-lost", "no majority has replied for an election timeout"},
    {"removed", "[its|their] removal is committed"}};

// Makes the sentence for each kind of event.
struct EventWriter {
  using Result = std::optional<Sentence>;

  const std::string& node;
  Term term;
  const EventContext& context;
  const std::string& label = context.label;

  bool lacks(scenarios::Rule rule) const { return context.missing_rule == rule; }

  template <class... Arguments>
  Result say(std::string_view pattern, const Arguments&... arguments) const {
    return Sentence(node, pattern, arguments...);
  }

  Result operator()(const event::NodeStart& start) const {
    if (start.restored_last.index == Index{}) {
      return say("@ start[s|] with an empty disk.");
    }
    return say(lacks(scenarios::Rule::durable_vote)
                   ? "@ start[s|] with the term and log on [its|their] disk[|s]."
                   : "@ start[s|] with the term, vote and log on [its|their] disk[|s].");
  }

  Result operator()(const event::LogLine& line) const {
    // A real server can explain such a conflict only by disks that were restored from old copies.
    const bool blames_disks = context.missing_rule && line.message.contains("rolled back");
    return line.level == "info" || blames_disks ? std::nullopt
                                                : say("@ log[s|]: “{0}”.", line.message);
  }

  Result operator()(const event::TimerFire& fire) const {
    return fire.timer == "election"
               ? say("@ time[s|] out, and request[s|] pre-votes for term {0}.", term.next().value)
               : std::nullopt;
  }

  Result operator()(const event::TermChange& change) const {
    return change.reason == event::RoleChangeReason::higher_term
               ? say("@ see[s|] term {0} in a message, and adopt[s|] it.", change.to.value)
               : std::nullopt;
  }

  Result operator()(const event::RoleChange& change) const {
    if (change.to == RaftRole::pre_candidate) {
      return std::nullopt;  // The sentence about the timer says this.
    }
    if (change.to == RaftRole::candidate) {
      return say(
          "@ become[s a candidate| candidates] in term {0}, and [votes|each votes] for itself.",
          term.value);
    }
    if (change.to == RaftRole::leader) {
      return say("@ become[s|] the leader of term {0}, elected by {1}.",
                 term.value,
                 list_servers(change.votes));
    }
    return say(fmt::format("@ become[s a follower| followers]: {}.",
                           phrase_for(follower_reasons, name_of(change.reason))));
  }

  Result operator()(const event::Vote& vote) const {
    const std::string& candidate = vote.candidate.text;
    if (candidate == node) {
      return std::nullopt;
    }
    if (vote.granted) {
      return say(vote.pre_vote
                     ? "@ grant[s its pre-vote| their pre-votes]: [it|they] would vote for {0}."
                     : "@ vote[s|] for {0}.",
                 candidate);
    }
    const bool is_by_length =
        lacks(scenarios::Rule::last_term) && vote.reason == event::VoteRejection::log_behind;
    return say(fmt::format("@ refuse[s|] {{0}} [its|their] {{1}}[|s]: {}.",
                           is_by_length ? "[its|their] own log[ is|s are] longer"
                                        : phrase_for(vote_refusals, name_of(vote.reason))),
               candidate,
               vote.pre_vote ? "pre-vote" : "vote");
  }

  Result operator()(const event::LogAppend& append) const {
    const std::string range = word_entries(append.first, append.entries.back().index);
    if (append.entries.size() > 1) {
      return say("@ append[s|] {0}.", range);
    }
    return say("@ append[s|] {0} ({1}).",
               range,
               label.empty() ? word_entry(append.entries.front()) : label);
  }

  Result operator()(const event::LogTruncate& truncate) const {
    return say(lacks(scenarios::Rule::keep_matching)
                   ? "@ delete[s|] {0} without looking for a conflict."
                   : "@ delete[s|] {0}: the leader has another entry {1}.",
               word_entries(truncate.from, truncate.old_last),
               truncate.from.value);
  }

  Result operator()(const event::Progress& progress) const {
    if (progress.state != "probe") {
      return std::nullopt;
    }
    return Sentence(
        progress.peer.text, "{0} sets nextIndex to {1} for @.", node, progress.next.value);
  }

  Result operator()(const event::Commit& commit) const {
    const std::string range = word_entries(commit.from.next(), commit.to);
    if (commit.source == "quorum") {
      // Without that rule, a follower may have deleted what it has acknowledged.
      return say("@ commit[s|] {0}: a majority has {1}entry {2}, from {3}.",
                 range,
                 lacks(scenarios::Rule::keep_matching) ? "acknowledged " : "",
                 commit.to.value,
                 commit.term == term ? "this term" : fmt::format("term {}", commit.term.value));
    }
    return commit.source == "leader" ? say("@ learn[s|] that the leader has committed {0}.", range)
                                     : std::nullopt;
  }

  Result operator()(const event::ReadIndex&) const {
    return say(lacks(scenarios::Rule::read_confirmation)
                   ? "@ do[es|] not wait for a majority to confirm that [it|they] still lead[s|]."
                   : "First, a majority must confirm that @ still lead[s|].");
  }

  Result operator()(const event::SnapshotEnd& end) const {
    return say("@ save[s|] a snapshot as of entry {0}.", end.position.index.value);
  }

  Result operator()(const event::LogCompact& compact) const {
    return say("@ discard[s|] [its|their] log[|s] up to entry {0}.", compact.to.value);
  }

  Result operator()(const event::SnapshotInstall& install) const {
    return say("@ replace[s|] [its|their] state with {0}’s snapshot as of entry {1}.",
               install.from.text,
               install.position.index.value);
  }

  template <class Other>
  Result operator()(const Other&) const {
    return std::nullopt;
  }
};

}  // namespace

MessageWording word_message(const raft::Message& message) {
  MessageWording wording =
      std::visit(MessageWriter{message.from.text, message.to.text, message.term}, message.body);
  wording.fields.insert(wording.fields.begin(), field("term", message.term.value));
  return wording;
}

std::string word_entry(const event::EntrySummary& entry) {
  static const Phrases names = {
      {"config", "members"}, {"noop", "no-op"}, {"open-session", "session"}};
  if (entry.op == "put") {
    return entry.key + "=" + entry.value;
  }
  return entry.op == "del" ? "del " + entry.key : std::string(phrase_for(names, entry.op));
}

std::string word_entries(Index first, Index last) {
  return (first == last ? "entry " : "entries ") + index_range(first, last);
}

std::string word_change(const Configuration& before, const Configuration& after) {
  for (const auto& [id, member] : before.members) {
    if (!after.contains(id)) {
      return "remove " + id.text;
    }
  }
  for (const auto& [id, member] : after.members) {
    const Member* old = before.find(id);
    if (old == nullptr) {
      return "add " + id.text;
    }
    if (old->role != member.role) {
      return (member.role == MemberRole::voter ? "promote " : "demote ") + id.text;
    }
  }
  return "";
}

std::optional<Sentence> word_event(const event::Event& event, const EventContext& context) {
  return std::visit(EventWriter{event.node.text, event.term, context}, event.body);
}

std::string label_event(const event::Event& event) {
  return std::visit(
      Overloaded{[](const event::NodeStart&) { return std::string("starts"); },
                 [&](const event::RoleChange& change) {
                   if (change.to == RaftRole::candidate || change.to == RaftRole::leader) {
                     return fmt::format("{} T{}", name_of(change.to), event.term.value);
                   }
                   return std::string(change.from == RaftRole::leader ? "steps down" : "");
                 },
                 [](const event::TimerFire& fire) {
                   return std::string(fire.timer == "election" ? "timeout" : "");
                 },
                 [&](const event::Vote& vote) {
                   const bool is_cast =
                       vote.granted && !vote.pre_vote && vote.candidate != event.node;
                   return is_cast ? "votes for " + vote.candidate.text : "";
                 },
                 [](const event::LogTruncate& truncate) {
                   return "deletes " + index_range(truncate.from, truncate.old_last);
                 },
                 [](const event::Commit& commit) {
                   return commit.source == "quorum" ? fmt::format("commits {}", commit.to.value)
                                                    : "";
                 },
                 [](const event::SnapshotInstall&) { return std::string("installs"); },
                 [](const auto&) { return std::string(); }},
      event.body);
}

std::string word_request(const kv::Request& request) {
  return std::visit(
      Overloaded{[](const kv::PutRequest& put) {
                   return fmt::format("write {}={}{}",
                                      put.pairs.front().key,
                                      put.pairs.front().value.view(),
                                      word_session(put.session));
                 },
                 [](const kv::DeleteRequest& del) {
                   return "delete " + del.key + word_session(del.session);
                 },
                 [](const kv::GetRequest& get) {
                   return (get.consistency == kv::ReadConsistency::local ? "local read "
                                                                         : "read ") +
                          get.key;
                 },
                 [](const kv::JoinRequest& join) { return "add " + join.id.text; },
                 [](const kv::MemberChangeRequest& change) {
                   return fmt::format("{} {}", kv::name_of(change.action), change.name.text);
                 },
                 [](const kv::TransferRequest& transfer) {
                   return transfer.to ? "transfer to " + transfer.to->text : "transfer leadership";
                 },
                 [](const kv::OpenSessionRequest&) { return std::string("open a session"); },
                 [](const auto&) { return std::string("request"); }},
      request);
}

ResponseWording word_response(const kv::Request& request, const kv::Response& response) {
  const auto* open = std::get_if<kv::OpenSessionRequest>(&request);
  return std::visit(
      Overloaded{[&](const kv::AppliedResponse& applied) {
                   if (open != nullptr) {
                     return ResponseWording{
                         "OK", "session " + kv::session_id(open->nonce, applied.index)};
                   }
                   if (std::holds_alternative<kv::TransferRequest>(request)) {
                     return ResponseWording{"OK"};
                   }
                   return ResponseWording{"OK", fmt::format("entry {}", applied.index.value)};
                 },
                 [](const kv::GetResponse& get) {
                   return ResponseWording{fmt::format("“{}”", get.value.view())};
                 },
                 [](const kv::Error& error) { return ResponseWording{"refused", error.message}; },
                 [](const kv::UnknownOutcome& unknown) {
                   return ResponseWording{"unknown", unknown.message};
                 },
                 [&](const auto&) { return ResponseWording{sim::describe(response)}; }},
      response);
}

}  // namespace graftd::lessons
