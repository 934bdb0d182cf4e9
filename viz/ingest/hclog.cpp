#include "viz/ingest/hclog.hpp"

#include "core/ascii.hpp"
#include "core/json_writer.hpp"
#include "core/timestamp.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::viz::ingest {
namespace {

namespace json = boost::json;

constexpr std::size_t hclog_message_bytes_max = 64 << 10;

std::string parse_level(const json::object& line) {
  const std::string level = to_lower(short_string_field(line, "@level"));
  if (level == "warning") {
    return "warn";
  }
  if (level == "err") {
    return "error";
  }
  constexpr std::array<std::string_view, 5> levels = {"trace", "debug", "info", "warn", "error"};
  return std::find(levels.begin(), levels.end(), level) == levels.end() ? "unknown" : level;
}

// Reads the "raft-state" object, in which a line reports the node's state directly.
void parse_raft_state(const json::object& state, StoredEvent& event) {
  NodeChange& change = event.change;
  change.term = get_uint(state, "currentTerm");
  change.commit_index = get_uint(state, "commitIndex");
  change.applied_index = get_uint(state, "lastApplied");
  change.last_index = get_uint(state, "lastLogIndex");
  const std::string role = to_lower(short_string_field(state, "state"));
  if (role == "shutdown") {
    change.stopped = true;
  } else if (!role.empty()) {
    change.role = role;
  }
  if (role == "leader") {
    change.leader = event.node;
  }
}

std::uint64_t last_entry_index(const json::object& request) {
  const json::array* entries = find_array(request, "Entries");
  const json::object* last =
      entries == nullptr || entries->empty() ? nullptr : entries->back().if_object();
  return last == nullptr ? 0 : get_uint(*last, "Index").value_or(0);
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
      return change.last_index ? "log.append" : "log";
    default:
      return "log";
  }
}

bool is_raft_module(const std::string& module) {
  return module.find("raft") != std::string::npos || module == "core" || module.empty();
}

}  // namespace

void HclogParser::parse(const json::object& line, StoredEvent& event) {
  event.origin = Origin::hclog;
  event.type = "log";
  event.level = parse_level(line);
  event.module = short_string_field(line, "@module");
  event.caller = short_string_field(line, "@caller");
  event.message = std::string(truncate_utf8(get_string(line, "@message"), hclog_message_bytes_max));
  if (const auto time = parse_timestamp(scalar_to_string(find_field(line, "@timestamp")))) {
    event.time_ns = *time;
    event.wall_us = *time / 1000;
  }
  const Message message = parse_hashicorp_message(event.message);
  names_.learn(line, message, event.node);
  infer(message, line, event);
  event.peer_report =
      is_raft_module(event.module) ? infer_peer_report(message, line, event) : std::nullopt;
  event.inferred = !(event.change == NodeChange());
  event.type = event.inferred ? event_type_for(message, event.change) : "log";
  event.from_member = event.inferred || event.module.find("raft") != std::string::npos;
  if (event.from_member) {
    update_node_state(event);
  }
}

void HclogParser::update_node_state(StoredEvent& event) {
  if (nodes_.size() >= nodes_max && !nodes_.contains(event.node)) {
    return;
  }
  NodeState& state = nodes_[event.node];
  NodeChange& change = event.change;
  if (event.type == "node.start") {
    // The log line does not include the restored state. Supply the last known one, because
    // consumers reset a node's state when it starts.
    change.role = "follower";
    change.term = change.term.value_or(state.term);
    change.commit_index = state.commit_index;
    change.applied_index = state.applied_index;
    change.last_index = state.last_index;
  }
  state.term = change.empty_state ? 0 : std::max(state.term, change.term.value_or(0));
  state.commit_index = change.commit_index.value_or(state.commit_index);
  state.applied_index = change.applied_index.value_or(state.applied_index);
  state.last_index = std::max(change.last_index.value_or(state.last_index), state.commit_index);
  if (change.commit_index) {
    change.last_index = state.last_index;
  }
  event.term = state.term;
}

// Recognizes a vote from a peer, successful replication to a peer, and the socket errors that mean
// that the peer is down. Any other failure to reach a peer may be a network problem while the peer
// is healthy.
std::optional<PeerReport> HclogParser::infer_peer_report(Message message,
                                                         const json::object& line,
                                                         const StoredEvent& event) const {
  const auto report = [&](PeerReport::Kind kind, std::string node) -> std::optional<PeerReport> {
    if (node.empty() || node == event.node) {
      return std::nullopt;
    }
    return PeerReport{kind, std::move(node)};
  };
  if (message == Message::vote_granted) {
    return report(PeerReport::Kind::granted_vote, names_.node_for_id(get_string(line, "from")));
  }
  if (message == Message::pipelining) {
    return report(PeerReport::Kind::is_follower, names_.find_peer(line));
  }
  const std::string_view error = get_string(line, "error");
  if (error.ends_with("connection refused") || error.ends_with("no route to host")) {
    return report(PeerReport::Kind::not_listening, names_.find_peer(line));
  }
  return std::nullopt;
}

void HclogParser::infer(Message message, const json::object& line, StoredEvent& event) const {
  NodeChange& change = event.change;
  change.stopped = message == Message::exited;
  change.started = message == Message::started || message == Message::initializing_raft ||
                   message == Message::initial_configuration;
  if (!is_raft_module(event.module)) {
    return;
  }
  if (const json::object* state = find_object(line, "raft-state")) {
    parse_raft_state(*state, event);
    change.empty_state =
        message == Message::initial_state && change.term == 0U && change.last_index == 0U;
    return;
  }
  infer_election(message, line, event);
  infer_log(message, line, event);
  infer_request(message, line, event);
}

void HclogParser::infer_election(Message message,
                                 const json::object& line,
                                 StoredEvent& event) const {
  NodeChange& change = event.change;
  switch (message) {
    case Message::entering_follower: {
      const std::string_view id = get_string(line, "leader-id");
      const std::string_view leader = get_string(line, "leader");
      const std::string_view address = leader.empty() ? get_string(line, "leader-address") : leader;
      change.role = "follower";
      change.leader = id.empty() ? names_.node_for_address(address) : names_.node_for_id(id);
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
      if (names_.node_for_id(get_string(line, "from")) == event.node) {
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
  change.term = get_uint(line, "term");
}

void HclogParser::infer_log(Message message, const json::object& line, StoredEvent& event) const {
  NodeChange& change = event.change;
  const bool is_snapshot =
      message == Message::snapshot_started || message == Message::snapshot_complete;
  if (is_snapshot || message == Message::snapshot_restored) {
    change.applied_index = get_uint(line, is_snapshot ? "index" : "last-index");
    change.commit_index = change.applied_index;
    change.is_lower_bound = change.applied_index.has_value();
  } else if (message == Message::clearing_log_suffix) {
    const std::uint64_t from = get_uint(line, "from").value_or(0);
    change.role = "follower";
    change.last_index = from > 0 ? std::optional(from - 1) : std::nullopt;
  }
}

void HclogParser::infer_request(Message message,
                                const json::object& line,
                                StoredEvent& event) const {
  const bool received = message == Message::append_entries_received;
  const bool sent = message == Message::append_entries_sent || message == Message::heartbeat_sent;
  const json::object* request = find_object(line, received ? "details" : "request");
  if ((!received && !sent) || request == nullptr) {
    return;
  }
  NodeChange& change = event.change;
  // Heartbeats of hashicorp/raft fill in the term but leave the indexes at 0.
  if (const auto term = get_uint(*request, "Term"); term && *term != 0) {
    change.term = term;
  }
  change.role = received ? "follower" : "leader";
  change.leader = received ? names_.node_for_address(get_string(*request, "Leader")) : event.node;
  // A leader may be sending old entries to a lagging follower, which must not lower its own last
  // index.
  const auto state = nodes_.find(event.node);
  const std::uint64_t known_last_index =
      received || state == nodes_.end() ? 0 : state->second.last_index;
  if (const std::uint64_t last = last_entry_index(*request);
      last != 0 && last >= known_last_index) {
    change.last_index = last;
  }
  if (const auto commit = get_uint(*request, "LeaderCommitIndex"); sent && commit && *commit != 0) {
    // hashicorp/raft passes entries to the state machine as soon as it commits them.
    change.commit_index = commit;
    change.applied_index = commit;
  }
}

}  // namespace graftd::viz::ingest
