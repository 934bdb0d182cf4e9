#pragma once

#include "viz/check/event.hpp"
#include "viz/timeline/observation.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::ingest {

// The members by one entry of the log.
struct MemberList {
  std::uint64_t index = 0;
  std::vector<std::string> names;
  std::vector<std::string> old_voters;
  bool operator==(const MemberList&) const = default;
};

// What one event says about the node it comes from. An empty leader or vote: none.
struct NodeChange {
  std::optional<std::string> role;  // follower, pre-candidate, candidate, leader, learner
  std::optional<std::string> leader;
  std::optional<std::string> vote;
  std::optional<std::uint64_t> term;
  std::optional<std::uint64_t> commit_index;
  std::optional<std::uint64_t> applied_index;
  std::optional<std::uint64_t> last_index;
  std::optional<std::string> http_address;  // where it takes requests: host:port
  std::optional<std::string> raft_address;  // where it hears the other nodes
  std::vector<std::string> voters;          // of the configuration in force; empty: not told
  std::optional<MemberList> members;
  bool started = false;
  bool stopped = false;
  // The node began with an empty log in term 0: terms that were seen before count no more.
  bool empty_state = false;
  // `commit` and `applied` may be further in truth.
  bool is_lower_bound = false;
  bool operator==(const NodeChange&) const = default;
};

struct FaultChange {
  bool begins = false;
  std::string id;
  std::string kind;
  std::string description;  // what it does, for people
  std::vector<std::string> nodes;
};

// What a log line of one node says of another one.
struct PeerReport {
  enum class Kind : std::uint8_t { granted_vote, is_follower, not_listening };
  Kind kind = Kind::not_listening;
  std::string node;
};

// Numbers that the emitter says it had to drop: from <= seq <= to.
struct DroppedRange {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
};

enum class Origin : std::uint8_t {
  native,  // a line of the event stream
  hclog,   // a structured log line of another program
  text,    // anything else
};

// One event as vizor keeps it on its way from the door to the record.
struct StoredEvent {
  Origin origin = Origin::text;
  std::string cluster_id;
  std::string node;
  // 0: the event brings none. Node, incarnation and number are the identity of a native event.
  std::uint64_t incarnation = 0;
  std::uint64_t seq = 0;
  // The place in the order between nodes: hybrid clock, or the time of a log line.
  std::int64_t time_ns = 0;
  std::uint32_t hlc_counter = 0;
  std::int64_t wall_us = 0;     // what a clock on the wall showed
  std::int64_t arrived_us = 0;  // at vizor, by vizor's clock
  std::string type;
  std::uint64_t term = 0;
  std::string level;  // trace, debug, info, warn, error, or unknown
  std::string module;
  std::string caller;       // file:line
  std::string message;      // of a log line
  std::string description;  // one sentence for people
  std::string json;         // the event as an object
  // Speaks of Raft, so its node is a member of the cluster.
  bool from_member = false;
  bool late = false;
  // `change` was read from text for people: it may be wrong.
  bool inferred = false;
  NodeChange change;
  std::optional<FaultChange> fault;
  std::optional<PeerReport> peer_report;
  std::optional<DroppedRange> dropped;
  // What the safety checker reads of it; it takes it when the event arrives.
  std::optional<check::Event> check_event;
  // What it says for the story, which takes it in the record's order. Of a log line nothing: what
  // is new in it depends on what was known before (viz/eventlog/log_observations.hpp).
  std::optional<timeline::Observation> observation;
};

// "node0/1/42", empty when the event has no number.
std::string event_id(const StoredEvent& event);

}  // namespace graftd::viz::ingest
