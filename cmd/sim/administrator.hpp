#pragma once

#include "cmd/sim/cluster.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace graftd::sim {

// Simulates an operator who changes the membership, replaces disks and stops nodes. Requests go to
// arbitrary nodes, and joins are retried until they succeed. The methods only start an operation,
// which proceeds as the scheduler runs. They do nothing if the operation is impossible or unsafe at
// the moment.
//
// The cluster can safely lose a voter's data if all members store the same committed configuration
// with at least three voters, no join or removal is in progress or has just ended, and no member is
// still recovering from a disk rollback.
class Administrator {
 public:
  // `cluster` must outlive this object.
  explicit Administrator(Cluster& cluster);

  // If Plan::starts_with_one_node is set, starts the other initial voters and joins them to the
  // cluster. Otherwise does nothing.
  void grow_cluster();
  // Joins a random node that is not a member, if there is one. Half of the time the node is wiped
  // first; otherwise it keeps any data from an earlier membership.
  void add_member();
  // Requests the removal of a random member. Does nothing while a join is in progress or if only
  // one member is left. If the outcome is unknown, the node is joined again.
  void remove_member();
  // Crashes a random member, gives it an empty disk and joins it again under the same node ID. Does
  // nothing if losing a voter's data is unsafe: with fewer than three voters, or during a
  // membership change (see the class comment).
  void wipe_member();
  // Crashes a random member, corrupts its files and checks that recovery either fails or returns
  // the complete data; the check needs the production storage code (see Storage). Then gives the
  // node an empty disk and joins it again. Does nothing if wipe_member() would do nothing.
  void corrupt_member_disk();
  // Crashes a random member and restarts it on the copy of its disk that was made before its last
  // start. Does nothing if wipe_member() would do nothing, or if the other members could not detect
  // the rollback (see Cluster::can_roll_back_disk()).
  void roll_back_member_disk();
  // Crashes one member or all of them and joins them again with different Raft addresses: either
  // unused ones or each other's. Does nothing while a join is in progress.
  void change_addresses();
  // Sends a join request for a second node that has the ID of a random member but a different data
  // directory. The cluster may accept the request if that member is unreachable. Unless the request
  // is rejected, the member is therefore wiped and joined again. Does nothing if wipe_member()
  // would do nothing.
  void join_duplicate_id();
  // Sends a leadership transfer request to a random running node. The request usually names a
  // random node as the target; otherwise the leader chooses one. The outcome is ignored.
  void transfer_leadership();
  // Shuts a node down cleanly, as SIGTERM does: a leader transfers leadership first, then the node
  // emits NodeStop and exits. Does nothing if the node is down, paused or already shutting down.
  void stop_member(std::size_t node_index);

  // Returns true if the node's latest stop_member() shutdown was for the process `generation`, a
  // value of Node::generation(), which changes at every start and crash.
  bool is_shutdown_requested(std::size_t node_index, std::uint64_t generation) const;
  // Returns true if stop_member() has passed the final NodeStop event to the node's process
  // `generation`, a value of Node::generation(). A stalled disk can still hold the event back. Only
  // the latest such process of each node is remembered.
  bool has_emitted_stop(std::size_t node_index, std::uint64_t generation) const;

  // Returns the simulated time at which the last request of transfer_leadership() ended, the
  // current time while one is pending, or a negative time if there has been none.
  Duration last_transfer_time() const {
    return pending_transfers_ > 0 ? cluster_.scheduler.now() : last_transfer_;
  }

  // Makes all later join attempts contact the members (and the nodes that are joining or leaving)
  // in round-robin order, as `graftd node -join` does with its list of addresses. By default a join
  // contacts a random running node, which may have been removed and know no leader.
  void join_through_members() { joins_through_members_ = true; }

  // Returns true if no join is in progress.
  bool is_idle() const;

 private:
  // A node's membership as tracked by the administrator, which can differ from the cluster's
  // configuration.
  enum class Membership : std::uint8_t { outside, joining, member, leaving };

  // Starts the node if it is down and sends join requests for it until one succeeds.
  void join(std::size_t node_index);
  void try_join(std::size_t node_index);
  Node* pick_contact(std::size_t joining);
  std::vector<std::size_t> nodes_in_state(Membership membership) const;
  bool is_safe_to_wipe() const;
  std::optional<std::size_t> crash_random_member();
  void replace_disk(std::size_t node_index);
  bool are_addresses_known() const;
  void finish_shutdown(std::size_t node_index, std::uint64_t generation);

  Cluster& cluster_;
  std::vector<Membership> memberships_;
  Duration last_removal_{-std::chrono::hours(1)};
  bool joins_through_members_ = false;
  bool queries_addresses_ = false;  // Whether joining nodes first query the other nodes' addresses.
  std::size_t next_contact_ = 0;
  std::size_t pending_transfers_ = 0;  // Transfer requests without a response yet.
  Duration last_transfer_{-std::chrono::hours(1)};
  std::map<std::size_t, std::uint64_t> shutdown_requested_;  // Node index -> generation.
  std::map<std::size_t, std::uint64_t> stop_emitted_;        // Node index -> generation.
};

}  // namespace graftd::sim
