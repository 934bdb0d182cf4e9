#pragma once

#include "viz/eventlog/faults.hpp"
#include "viz/ingest/event.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::eventlog {

enum class Liveness : std::uint8_t {
  up,
  silent,   // no event for a while: nobody knows
  stopped,  // it said so
};

struct NodeState {
  std::string cluster_id;
  std::string role = "unknown";
  std::string leader;
  std::string vote;
  std::string http_address;  // where it takes requests; empty when its start was not seen
  std::string raft_address;  // where it hears the others; the same
  std::uint64_t term = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t last_index = 0;
  std::uint64_t incarnation = 0;
  bool stopped = false;
  bool inferred = false;
  std::int64_t last_seen_us = 0;
  // The place of the last event that was taken: an older one does not change the state.
  std::uint64_t seq = 0;
  std::int64_t time_ns = 0;
};

struct Violation {
  std::string invariant;
  std::string message;
  std::uint64_t event_number = 0;  // of the event that shows it
};

struct Counters {
  std::uint64_t events = 0;
  std::uint64_t duplicates = 0;
  std::uint64_t malformed = 0;
  std::uint64_t gaps = 0;
  std::uint64_t late = 0;
  std::uint64_t rejected = 0;
};

// The state of the cluster after a prefix of the stream: a function of the events and nothing else.
// Only who is silent depends on the time it is looked at.
class ClusterView {
 public:
  // A healthy node reports at least once a second. Log lines come when there is something to say: a
  // healthy Consul may write none for hours, so of a node that has nothing else silence says
  // nothing.
  static constexpr std::int64_t silence_timeout_us = 1'500'000;
  // The next ones are counted and left out.
  static constexpr std::size_t nodes_max = 16;
  static constexpr std::size_t violations_max = 16;
  // Terms whose leader is remembered: the highest ones.
  static constexpr std::size_t terms_max = 1024;

  void apply(const ingest::StoredEvent& event);
  void set_ingest_counters(std::uint64_t duplicates,
                           std::uint64_t malformed,
                           std::uint64_t rejected);

  const std::map<std::string, NodeState>& nodes() const { return nodes_; }

  std::vector<ingest::FaultChange> faults() const { return faults_.active(); }

  const std::vector<Violation>& violations() const { return violations_; }

  const Counters& counters() const { return counters_; }

  // Who votes; all nodes that reported when no configuration was seen.
  std::vector<std::string> voters() const;

  // How far the nodes' clocks are ahead of vizor's: that of the node in the middle, since one that
  // is wrong must not make all others look silent. What an event took to come counts too.
  std::int64_t median_clock_offset_us() const;

 private:
  void apply_to_node(const ingest::StoredEvent& event);
  bool evict_silent_node(std::int64_t now_us);
  void switch_cluster(const std::string& cluster_id, std::int64_t now_us);
  void apply_change(NodeState& node, const ingest::StoredEvent& event);
  void record_leader(const ingest::StoredEvent& event);
  void update_members(const ingest::MemberList& members);
  void evict_removed_nodes(std::int64_t now_us);
  void add_violation(const std::string& invariant, const std::string& message);
  ingest::FaultChange resolve_addresses(ingest::FaultChange fault) const;

  std::map<std::string, NodeState> nodes_;
  std::vector<std::string> voters_;
  ingest::MemberList members_;     // by the latest entry that was told of
  std::set<std::string> removed_;  // were members, and are no more
  FaultTracker faults_;
  std::map<std::uint64_t, std::string> leader_by_term_;  // of a term
  std::vector<Violation> violations_;
  Counters counters_;
  std::string cluster_id_;
};

Liveness liveness_of(const NodeState& node, std::int64_t now_us);
// Over all nodes; 0 when there is none.
std::uint64_t max_over_nodes(const ClusterView& view, std::uint64_t NodeState::*field);

}  // namespace graftd::viz::eventlog
