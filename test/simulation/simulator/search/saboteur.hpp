#pragma once

#include "test/simulation/simulator/search/disk_saboteur.hpp"

namespace graftd::sim {

// Scrubs the nodes, damages the state of one of them at a time, and checks the rules of
// core/integrity. A DiskSaboteur damages all nodes meanwhile. In a run without damage, this class
// checks that no node raises an alarm.
//
// A node that has applied an entry wrongly gives wrong answers until that is found. Its clients get
// none instead, so that their history is checked against the majority.
class Saboteur {
 public:
  // Installs the filters of `cluster`, which must outlive this object.
  explicit Saboteur(CheckedCluster& cluster);

  void start(bool causes_damage);

  void stop() { causes_damage_ = false; }

  // Returns false if `fault` would destroy another copy of the state while one is damaged.
  bool admits(FaultKind fault);

  // Runs the cluster until the damage is gone. Throws InvariantViolation if it stays.
  void await_repair();

 private:
  void poll();
  bool has_damaged(const Node& node) const;
  bool is_minority(const Node& node) const;
  void damage(Node& node);
  bool is_repaired(Node& node);
  bool is_undecidable() const;
  void on_event(Node& node, const event::Event& event);
  bool filter_message(Node& node, const raft::Message& message);
  void filter_response(Node& node, replica::ClientResponse& response);

  CheckedCluster& cluster_;
  DiskSaboteur disks_{cluster_};
  Rng rng_;
  bool causes_damage_ = false;
  Node* victim_ = nullptr;
  std::set<NodeId> past_victims_;
  Duration next_damage_{};
  Index diverged_after_;
  std::map<Index, Digest> later_hashes_;  // Of the diverged node.
  // The last request before the diverged node has durably learned that it is outvoted.
  std::optional<std::uint64_t> outvoted_after_;
  bool knows_dispute_ = false;  // The diverged node has reported one, in any of its processes.
  std::set<Index> withheld_snapshots_;
  // The term and ID of each transfer whose snapshot was taken from a state without damage.
  std::set<std::pair<Term, std::uint64_t>> intact_transfers_;
};

}  // namespace graftd::sim
