#include "viz/ingest/hclog.hpp"

#include "core/ascii.hpp"
#include "core/json_writer.hpp"
#include "viz/json_value.hpp"
#include "viz/timestamp.hpp"

#include <boost/json/array.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::viz {
namespace {

namespace json = boost::json;

constexpr std::size_t hclog_message_bytes_max = 64 << 10;

std::string level_of(const json::object& line) {
  const std::string level = lower(said_in(line, "@level"));
  if (level == "warning") {
    return "warn";
  }
  if (level == "err") {
    return "error";
  }
  constexpr std::array<std::string_view, 5> levels = {"trace", "debug", "info", "warn", "error"};
  return std::find(levels.begin(), levels.end(), level) == levels.end() ? "unknown" : level;
}

void read_state(const json::object& state, StoredEvent& event) {
  NodeChange& change = event.change;
  change.term = number_of(state, "currentTerm");
  change.commit = number_of(state, "commitIndex");
  change.applied = number_of(state, "lastApplied");
  change.last = number_of(state, "lastLogIndex");
  const std::string role = lower(said_in(state, "state"));
  if (role == "shutdown") {
    change.stopped = true;
  } else if (!role.empty()) {
    change.role = role;
  }
  if (role == "leader") {
    change.leader = event.node;
  }
}

std::uint64_t last_entry_of(const json::object& request) {
  const json::array* entries = list_of(request, "Entries");
  const json::object* last =
      entries == nullptr || entries->empty() ? nullptr : entries->back().if_object();
  return last == nullptr ? 0 : number_of(*last, "Index").value_or(0);
}

template <std::size_t count>
bool is_one_of(std::string_view message, const std::array<std::string_view, count>& messages) {
  return std::find(messages.begin(), messages.end(), message) != messages.end();
}

// The type by which graftd's nodes tell the same.
std::string type_of(const StoredEvent& event) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 16> types = {{
      {"initial configuration", "node.start"},
      {"exited successfully", "node.stop"},
      {"entering follower state", "role.change"},
      {"entering candidate state", "role.change"},
      {"entering leader state", "role.change"},
      {"heartbeat timeout reached, starting election", "timer.fire"},
      {"election timeout reached, restarting election", "timer.fire"},
      {"Election timeout reached, restarting election", "timer.fire"},
      {"vote granted", "vote"},
      {"voting for self", "vote"},
      {"starting snapshot up to", "snap.begin"},
      {"snapshot complete up to", "snap.end"},
      {"restored from snapshot", "snap.install"},
      {"clearing log suffix", "log.truncate"},
      {"Come the AppendEntriesRequest", "log.append"},
      {"pipelineSend AppendEntriesRequest", "log.append"},
  }};
  const auto found = std::find_if(
      types.begin(), types.end(), [&](const auto& it) { return it.first == event.message; });
  const std::string type(found == types.end() ? "log" : found->second);
  const bool of_another = type == "vote" && !event.change.vote;
  const bool nothing_new = type == "log.append" && !event.change.last;
  return of_another || nothing_new ? "log" : type;
}

bool raft_speaks(const std::string& module) {
  return module.find("raft") != std::string::npos || module == "core" || module.empty();
}

}  // namespace

void HclogReader::read(const json::object& line, StoredEvent& event) {
  event.origin = Origin::hclog;
  event.type = "log";
  event.level = level_of(line);
  event.module = said_in(line, "@module");
  event.caller = said_in(line, "@caller");
  event.message = std::string(prefix_of(text_of(line, "@message"), hclog_message_bytes_max));
  if (const auto time = parse_timestamp(scalar_text(find(line, "@timestamp")))) {
    event.time_ns = *time;
    event.at_us = *time / 1000;
  }
  names_.learn(line, event.message, event.node);
  infer(event.message, line, event);
  event.hearsay = raft_speaks(event.module) ? hearsay_in(line, event) : std::nullopt;
  event.inferred = !(event.change == NodeChange());
  event.type = event.inferred ? type_of(event) : "log";
  event.of_member = event.inferred || event.module.find("raft") != std::string::npos;
  if (event.of_member) {
    note(event);
  }
}

void HclogReader::note(StoredEvent& event) {
  if (known_.size() >= nodes_max && !known_.contains(event.node)) {
    return;
  }
  Known& known = known_[event.node];
  NodeChange& change = event.change;
  if (event.type == "node.start") {
    // It does not say with what; a reader that forgets all at a start is told.
    change.role = "follower";
    change.term = change.term.value_or(known.term);
    change.commit = known.commit;
    change.applied = known.applied;
    change.last = known.last;
  }
  known.term = change.fresh ? 0 : std::max(known.term, change.term.value_or(0));
  known.commit = change.commit.value_or(known.commit);
  known.applied = change.applied.value_or(known.applied);
  known.last = std::max(change.last.value_or(known.last), known.commit);
  if (change.commit) {
    change.last = known.last;
  }
  event.term = known.term;
}

// A vote for it, success where it replicates, and what the kernel says when nobody listens. Any
// other failure to reach a server may be the network's, and that server is well.
std::optional<Hearsay> HclogReader::hearsay_in(const json::object& line,
                                               const StoredEvent& event) const {
  const auto say = [&](Hearsay::Kind kind, std::string node) -> std::optional<Hearsay> {
    if (node.empty() || node == event.node) {
      return std::nullopt;
    }
    return Hearsay{kind, std::move(node)};
  };
  if (event.message == "vote granted") {
    return say(Hearsay::Kind::votes_for_it, names_.node_of(text_of(line, "from")));
  }
  if (event.message == "pipelining replication") {
    return say(Hearsay::Kind::follows_it, names_.peer_in(line));
  }
  const std::string_view error = text_of(line, "error");
  if (error.ends_with("connection refused") || error.ends_with("no route to host")) {
    return say(Hearsay::Kind::does_not_listen, names_.peer_in(line));
  }
  return std::nullopt;
}

void HclogReader::infer(std::string_view message,
                        const json::object& line,
                        StoredEvent& event) const {
  NodeChange& change = event.change;
  if (message == "exited successfully") {
    change.stopped = true;
  } else if (message == "started successfully!" || message == "Initializing raft" ||
             message == "initial configuration") {
    change.started = true;
  }
  if (!raft_speaks(event.module)) {
    return;
  }
  if (const json::object* state = find_object(line, "raft-state")) {
    read_state(*state, event);
    change.fresh = message == "initial state" && change.term == 0U && change.last == 0U;
  } else if (!infer_role(message, line, event) && !infer_term(message, line, event) &&
             !infer_log(message, line, event)) {
    infer_request(message, line, event);
  }
}

bool HclogReader::infer_role(std::string_view message,
                             const json::object& line,
                             StoredEvent& event) const {
  NodeChange& change = event.change;
  if (message == "entering follower state") {
    change.role = "follower";
    const std::string_view leader = text_of(line, "leader");
    change.leader = names_.name_of(leader.empty() ? text_of(line, "leader-address") : leader);
    if (const std::string_view id = text_of(line, "leader-id"); !id.empty()) {
      change.leader = names_.node_of(id);
    }
  } else if (message == "entering candidate state") {
    change.role = "candidate";
    change.leader = "";
  } else if (message == "entering leader state" || message == "added peer, starting replication" ||
             message == "updating configuration" || message == "failed to contact") {
    // The last three are for records that begin in the middle: only a leader says them, and only
    // while it leads.
    change.role = "leader";
    change.leader = event.node;
  } else if (message == "vote granted") {
    const bool own = names_.node_of(text_of(line, "from")) == event.node;
    change.vote = own ? std::optional(event.node) : std::nullopt;
  } else if (message == "voting for self") {
    change.vote = event.node;
  } else if (message == "heartbeat timeout reached, starting election") {
    change.leader = "";
  } else if (message != "election won" &&
             message != "election timeout reached, restarting election" &&
             message != "Election timeout reached, restarting election") {
    return false;
  }
  change.term = number_of(line, "term");
  return true;
}

// What tells the term and nothing else. A vote that was asked for may be of a term that is still to
// come: those lines are no evidence.
bool HclogReader::infer_term(std::string_view message,
                             const json::object& line,
                             StoredEvent& event) const {
  constexpr std::array<std::string_view, 4> messages = {
      "calculated votes needed", "votes", "asking for vote", "duplicate requestVote for same term"};
  if (!is_one_of(message, messages)) {
    return false;
  }
  event.change.term = number_of(line, "term");
  return true;
}

// What tells how far the log and the state are.
bool HclogReader::infer_log(std::string_view message,
                            const json::object& line,
                            StoredEvent& event) const {
  NodeChange& change = event.change;
  const bool snapshot =
      message == "starting snapshot up to" || message == "snapshot complete up to";
  if (snapshot || message == "restored from snapshot") {
    change.applied = number_of(line, snapshot ? "index" : "last-index");
    change.commit = change.applied;
    change.at_least = change.applied.has_value();
  } else if (message == "clearing log suffix") {
    const std::uint64_t from = number_of(line, "from").value_or(0);
    change.role = "follower";
    change.last = from > 0 ? std::optional(from - 1) : std::nullopt;
  } else {
    return false;
  }
  return true;
}

bool HclogReader::infer_request(std::string_view message,
                                const json::object& line,
                                StoredEvent& event) const {
  const bool received = message == "Come the AppendEntriesRequest";
  const bool sent =
      message == "pipelineSend AppendEntriesRequest" || message == "Send heartbeat to peer";
  const json::object* request = find_object(line, received ? "details" : "request");
  if ((!received && !sent) || request == nullptr) {
    return false;
  }
  NodeChange& change = event.change;
  // A heartbeat of this library leaves the term, and nothing else, filled in.
  if (const auto term = number_of(*request, "Term"); term && *term != 0) {
    change.term = term;
  }
  change.role = received ? "follower" : "leader";
  change.leader = received ? names_.name_of(text_of(*request, "Leader")) : event.node;
  // A leader may send what a follower lacks and it has had for long.
  const auto known = known_.find(event.node);
  const std::uint64_t had = received || known == known_.end() ? 0 : known->second.last;
  if (const std::uint64_t last = last_entry_of(*request); last != 0 && last >= had) {
    change.last = last;
  }
  if (const auto commit = number_of(*request, "LeaderCommitIndex");
      sent && commit && *commit != 0) {
    // This library hands over to the state machine what it commits.
    change.commit = commit;
    change.applied = commit;
  }
  return true;
}

}  // namespace graftd::viz
