#include "viz/raft/lessons/wording.hpp"

#include "core/base/overloaded.hpp"
#include "core/replica/requests/request_tracer.hpp"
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

// Returns "S1", "S1 and S2", or "S1, S2 and S3".
std::string list_names(const std::vector<NodeId>& ids) {
  std::string text;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (i > 0) {
      text += i + 1 == ids.size() ? " and " : ", ";
    }
    text += ids[i].text;
  }
  return text;
}

std::string index_range(Index first, Index last) {
  return first == last ? std::to_string(first.value)
                       : fmt::format("{}–{}", first.value, last.value);
}

std::string entry_range(Index first, Index last) {
  return (first == last ? "entry " : "entries ") + index_range(first, last);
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
            reply.granted ? "yes" : "no",
            fmt::format("{} {} its {}.", from, verb, reply.pre_vote ? "pre-vote" : "vote"),
            {field("voteGranted", reply.granted)},
            reply.granted};
  }

  MessageWording operator()(const raft::AppendRequest& request) const {
    std::vector<std::string> entries;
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
      wording.summary = fmt::format("{} sends {}.", from, entry_range(first, last));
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

const Phrases vote_refusals = {
    {"stale-term", "the request is from an older term"},
    {"already-voted", "it has already voted in this term"},
    {"log-behind", "its own log is more up to date"},
    {"leader-alive", "it is the leader, or has recently had a message from the leader"},
    {"leader", "it is the leader"},
    {"disk-full", "its disk is full"},
    {"disk-busy", "its disk is still writing an earlier vote"},
    {"forgot", "its disk was rolled back, so it may have forgotten a vote"}};

const Phrases follower_reasons = {
    {"message", "it has seen a higher term"},
    {"leader-seen", "this term has a leader"},
    {"pre-vote-lost", "too many servers have refused their pre-votes"},
    {"election-lost", "too many servers have refused their votes"},
    {"quorum-lost", "no majority has replied to it for an election timeout"},
    {"removed", "its removal is committed"}};

// Makes the sentence for each kind of event.
struct EventWriter {
  const std::string& node;
  Term term;

  std::string operator()(const event::NodeStart& start) const {
    return start.restored_last.index == Index{}
               ? fmt::format("{} starts with an empty disk.", node)
               : fmt::format("{} starts with the term, vote and log on its disk.", node);
  }

  std::string operator()(const event::LogLine& line) const {
    return line.level == "info" ? "" : fmt::format("{} logs: “{}”.", node, line.message);
  }

  std::string operator()(const event::TimerFire& fire) const {
    return fire.timer == "election" ? fmt::format("{}’s election timer expires.", node) : "";
  }

  std::string operator()(const event::TermChange& change) const {
    return change.reason == "message"
               ? fmt::format("{} sees term {} in a message, and adopts it.", node, change.to.value)
               : "";
  }

  std::string operator()(const event::RoleChange& change) const {
    if (change.to == "pre-candidate") {
      return fmt::format("{} requests pre-votes, and stays in term {}.", node, term.value);
    }
    if (change.to == "candidate") {
      return fmt::format(
          "{} becomes a candidate in term {}, and votes for itself.", node, term.value);
    }
    if (change.to == "leader") {
      return fmt::format("{} becomes the leader of term {}. {} voted for it.",
                         node,
                         term.value,
                         list_names(change.votes));
    }
    return fmt::format(
        "{} becomes a follower: {}.", node, phrase_for(follower_reasons, change.reason));
  }

  std::string operator()(const event::Vote& vote) const {
    const char* noun = vote.pre_vote ? "pre-vote" : "vote";
    if (vote.candidate.text == node) {
      return "";
    }
    if (vote.granted) {
      const char* reason = vote.pre_vote ? ": it has not heard from a leader recently" : "";
      return fmt::format("{} grants {} its {}{}.", node, vote.candidate.text, noun, reason);
    }
    return fmt::format("{} refuses {} its {}: {}.",
                       node,
                       vote.candidate.text,
                       noun,
                       phrase_for(vote_refusals, vote.reason));
  }

  std::string operator()(const event::MessageReceive& receive) const {
    // A vote request has a sentence of its own, and most elections have a surplus pre-vote.
    const bool is_omitted =
        receive.fields.kind.starts_with("PreVote") || receive.fields.kind == "RequestVote";
    if (receive.result != "stale-term" || is_omitted) {
      return "";
    }
    return fmt::format("{} is in term {}, and does not accept {}’s message from term {}.",
                       node,
                       term.value,
                       receive.from.text,
                       receive.message_term.value);
  }

  std::string operator()(const event::LogAppend& append) const {
    const std::string range = entry_range(append.first, append.entries.back().index);
    return append.entries.size() == 1
               ? fmt::format("{} appends {}, {}.", node, range, word_entry(append.entries.front()))
               : fmt::format("{} appends {}.", node, range);
  }

  std::string operator()(const event::LogTruncate& truncate) const {
    return fmt::format("{} deletes {}: the leader has another entry {}.",
                       node,
                       entry_range(truncate.from, truncate.old_last),
                       truncate.from.value);
  }

  std::string operator()(const event::Progress& progress) const {
    if (progress.state == "replicate") {
      return fmt::format("{} knows that {}’s log matches up to entry {}.",
                         node,
                         progress.peer.text,
                         progress.match.value);
    }
    if (progress.state == "snapshot") {
      return fmt::format("{} has discarded entries that {} needs, and sends a snapshot.",
                         node,
                         progress.peer.text);
    }
    return fmt::format(
        "{} has nextIndex {} for {}.", node, progress.next.value, progress.peer.text);
  }

  std::string operator()(const event::Commit& commit) const {
    const std::string range = entry_range(commit.from.next(), commit.to);
    if (commit.source == "quorum") {
      return fmt::format("{} commits {}: entry {} is from its own term, and a majority has it.",
                         node,
                         range,
                         commit.to.value);
    }
    return commit.source == "leader"
               ? fmt::format("{} learns that the leader has committed {}.", node, range)
               : "";
  }

  std::string operator()(const event::ReadIndex&) const {
    return fmt::format("Before the read, a majority must confirm that {} is still the leader.",
                       node);
  }

  std::string operator()(const event::SnapshotEnd& end) const {
    return fmt::format("{} saves a snapshot as of entry {}.", node, end.position.index.value);
  }

  std::string operator()(const event::LogCompact& compact) const {
    return fmt::format("{} discards its log up to entry {}.", node, compact.to.value);
  }

  std::string operator()(const event::SnapshotInstall& install) const {
    return fmt::format("{} replaces its state with {}’s snapshot as of entry {}.",
                       node,
                       install.from.text,
                       install.position.index.value);
  }

  std::string operator()(const event::ConfigurationChange& change) const {
    const std::vector<NodeId> voters = change.configuration.voters();
    if (change.phase == "committed" || voters == change.old_voters) {
      return "";
    }
    return fmt::format("For {}, the voters are now {}.", node, list_names(voters));
  }

  template <class Other>
  std::string operator()(const Other&) const {
    return "";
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
  static const Phrases names = {{"noop", "no-op"}, {"open-session", "session"}};
  if (entry.op == "put") {
    return entry.key + "=" + entry.value;
  }
  return entry.op == "del" ? "del " + entry.key : std::string(phrase_for(names, entry.op));
}

std::string word_event(const event::Event& event) {
  return std::visit(EventWriter{event.node.text, event.term}, event.body);
}

std::string label_event(const event::Event& event) {
  return std::visit(
      Overloaded{[](const event::NodeStart&) { return std::string("starts"); },
                 [&](const event::RoleChange& change) {
                   if (change.to == "candidate" || change.to == "leader") {
                     return fmt::format("{} T{}", change.to, event.term.value);
                   }
                   return std::string(change.from == "leader" ? "steps down" : "");
                 },
                 [](const event::TimerFire& fire) {
                   return std::string(fire.timer == "election" ? "timeout" : "");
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
