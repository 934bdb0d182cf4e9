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

// Returns the type of the graftd event that corresponds to `message`, or "log" if there is none.
std::string_view event_type_for(HashicorpMessage message, const NodeChange& change) {
  using Message = HashicorpMessage;
  switch (message) {
    case Message::initial_configuration:
      return "node.start";
    case Message::exited:
      return "node.stop";
    case Message::entering_follower:
    case Message::entering_candidate:
    case Message::entering_leader:
      return "role.change";
    case Message::heartbeat_timeout:
    case Message::election_timeout:
      return "timer.fire";
    case Message::vote_granted:
    case Message::voting_for_self:
      return change.vote ? "vote" : "log";  // A "vote" event reports only the node's own vote.
    case Message::snapshot_started:
      return "snap.begin";
    case Message::snapshot_complete:
      return "snap.end";
    case Message::snapshot_restored:
      return "snap.install";
    case Message::clearing_log_suffix:
      return "log.truncate";
    case Message::append_entries_received:
    case Message::append_entries_sent:
      return change.last ? "log.append" : "log";
    default:
      return "log";
  }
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
  const Message message = parse_hashicorp_message(event.message);
  names_.learn(line, message, event.node);
  infer(message, line, event);
  event.hearsay = raft_speaks(event.module) ? hearsay_in(message, line, event) : std::nullopt;
  event.inferred = !(event.change == NodeChange());
  event.type = event.inferred ? event_type_for(message, event.change) : "log";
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
std::optional<Hearsay> HclogReader::hearsay_in(Message message,
                                               const json::object& line,
                                               const StoredEvent& event) const {
  const auto say = [&](Hearsay::Kind kind, std::string node) -> std::optional<Hearsay> {
    if (node.empty() || node == event.node) {
      return std::nullopt;
    }
    return Hearsay{kind, std::move(node)};
  };
  if (message == Message::vote_granted) {
    return say(Hearsay::Kind::votes_for_it, names_.node_of(text_of(line, "from")));
  }
  if (message == Message::pipelining) {
    return say(Hearsay::Kind::follows_it, names_.peer_in(line));
  }
  const std::string_view error = text_of(line, "error");
  if (error.ends_with("connection refused") || error.ends_with("no route to host")) {
    return say(Hearsay::Kind::does_not_listen, names_.peer_in(line));
  }
  return std::nullopt;
}

void HclogReader::infer(Message message, const json::object& line, StoredEvent& event) const {
  NodeChange& change = event.change;
  change.stopped = message == Message::exited;
  change.started = message == Message::started || message == Message::initializing_raft ||
                   message == Message::initial_configuration;
  if (!raft_speaks(event.module)) {
    return;
  }
  if (const json::object* state = find_object(line, "raft-state")) {
    read_state(*state, event);
    change.fresh = message == Message::initial_state && change.term == 0U && change.last == 0U;
    return;
  }
  infer_election(message, line, event);
  infer_log(message, line, event);
  infer_request(message, line, event);
}

void HclogReader::infer_election(Message message,
                                 const json::object& line,
                                 StoredEvent& event) const {
  NodeChange& change = event.change;
  switch (message) {
    case Message::entering_follower: {
      const std::string_view id = text_of(line, "leader-id");
      const std::string_view leader = text_of(line, "leader");
      const std::string_view address = leader.empty() ? text_of(line, "leader-address") : leader;
      change.role = "follower";
      change.leader = id.empty() ? names_.name_of(address) : names_.node_of(id);
      break;
    }
    case Message::entering_candidate:
      change.role = "candidate";
      change.leader = "";
      break;
    // Only a current leader logs the last three, which reveals the leader in a log that begins
    // after the election.
    case Message::entering_leader:
    case Message::replication_started:
    case Message::updating_configuration:
    case Message::contact_failed:
      change.role = "leader";
      change.leader = event.node;
      break;
    case Message::vote_granted:
      if (names_.node_of(text_of(line, "from")) == event.node) {
        change.vote = event.node;
      }
      break;
    case Message::voting_for_self:
      change.vote = event.node;
      break;
    case Message::heartbeat_timeout:
      change.leader = "";
      break;
    // These messages reveal only the term. The term of a rejected vote request is no evidence,
    // because the node may not have entered it.
    case Message::election_won:
    case Message::election_timeout:
    case Message::votes_needed:
    case Message::asking_for_vote:
    case Message::duplicate_vote_request:
      break;
    default:
      return;
  }
  change.term = number_of(line, "term");
}

void HclogReader::infer_log(Message message, const json::object& line, StoredEvent& event) const {
  NodeChange& change = event.change;
  const bool snapshot =
      message == Message::snapshot_started || message == Message::snapshot_complete;
  if (snapshot || message == Message::snapshot_restored) {
    change.applied = number_of(line, snapshot ? "index" : "last-index");
    change.commit = change.applied;
    change.at_least = change.applied.has_value();
  } else if (message == Message::clearing_log_suffix) {
    const std::uint64_t from = number_of(line, "from").value_or(0);
    change.role = "follower";
    change.last = from > 0 ? std::optional(from - 1) : std::nullopt;
  }
}

void HclogReader::infer_request(Message message,
                                const json::object& line,
                                StoredEvent& event) const {
  const bool received = message == Message::append_entries_received;
  const bool sent = message == Message::append_entries_sent || message == Message::heartbeat_sent;
  const json::object* request = find_object(line, received ? "details" : "request");
  if ((!received && !sent) || request == nullptr) {
    return;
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
}

}  // namespace graftd::viz
