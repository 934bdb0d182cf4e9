#pragma once

// Decides whether a running node stays in its cluster, and whether it may serve clients yet.
//
// A node that starts with an empty data directory cannot know whether it is the first node of a new
// cluster or a member that lost its disk. If it bootstraps wrongly, there are two clusters.
// open_store() avoids that where it can (bootstrap.hpp). This machine handles the cases that show
// only after the node has started:
//
// * With -peers, the first node must be ready before the others start. The new cluster therefore
//   rejects writes and linearizable reads until a majority of -peers are voters in it. Until then,
//   each of its nodes can leave for a better cluster that it finds among -peers.
// * A node that bootstrapped may be dialed by another cluster that lists it as a member. It returns
//   to that cluster if it has nothing to lose. Otherwise it exits and the operator decides.
// * Any member may have committed entries that its cluster lost, because the disks of a majority
//   were rolled back (core/raft/incarnations.cpp). It then rejoins with an empty log.
//
//                        +-----------------+    a better cluster exists among -peers
//                        | awaiting_quorum |----------------------------------------------+
//                        +-----------------+                                              |
//                           |           |   a majority of -peers are voters,              |
//              another node |           |   or the store has data                         |
//              bootstrapped v           v                                                 v
//                    +--------+     +--------------+  another cluster lists this    +---------+
//                    | joined |     | bootstrapped |------------------------------->| leaving |
//                    +--------+     +--------------+  node, which was always alone  +---------+
//                                       |             and has accepted no writes          ^
//      another cluster lists this node, |                                                 |
//      which may hold writes or is      v                          the leader confirms    |
//      in the newer, smaller cluster  +----------+                 that the log diverged  |
//                                     | conflict |                 (from awaiting_quorum, +
//                                     +----------+                 joined, bootstrapped)
//
// A node starts in awaiting_quorum if its data directory has the quorum marker file, and otherwise
// in joined or bootstrapped. The states leaving and conflict are final.
//
// The machine performs no I/O and reads no clock. Its inputs are the on_*() methods, and
// BootstrapDriver executes the actions that they return. Not thread-safe.

#include "core/host_port.hpp"
#include "core/kv/request.hpp"
#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace graftd::node {

// A running cluster that this node could join after it has emptied its data directory.
struct OtherCluster {
  ClusterId cluster;
  // Where the cluster responds: peer addresses with Options::initial_cluster, else client
  // addresses.
  std::vector<HostPort> endpoints;
  std::size_t members = 0;  // 0 if unknown.
};

// The facts that the data directory records about the bootstrap of its cluster.
struct BootstrapRecord {
  // A marker file shows that this new cluster still waits for a majority of -peers to join.
  bool awaiting_quorum = false;
  bool bootstrapped_here = false;  // This node created the cluster, in this run or an earlier one.
  // Whether the cluster ever had a second member. Matters only if bootstrapped_here is set.
  bool had_other_members = false;
  // Whether the log contains a write. Matters only if bootstrapped_here is set.
  bool accepted_writes = false;
};

// The state machine that decides whether a running node may serve clients, must leave for another
// cluster, or must exit because it bootstrapped a duplicate cluster. It performs no I/O: the caller
// executes the Action that each input returns. The diagram is at the top of this file. Not
// thread-safe.
class BootstrapMachine {
 public:
  // Whether the node serves clients and stays in its cluster. `leaving` and `conflict` are final.
  enum class State : std::uint8_t {
    awaiting_quorum,  // Rejects clients and searches -peers for a better cluster.
    joined,           // Serves clients. Another node created the cluster.
    bootstrapped,     // Serves clients. This node created the cluster, possibly as a duplicate.
    leaving,          // Rejects clients and stops in order to join destination().
    conflict,         // Exits, because both this cluster and another one claim the node.
  };

  // The step that the caller must execute after an input. The first four actions block. The caller
  // may skip one while another is running, because the machine returns it again for the next such
  // input.
  enum class Action : std::uint8_t {
    remove_quorum_marker,  // Delete the marker file, then call on_quorum_marker_removed().
    search_peers,          // Query -peers; call on_better_cluster() if there is one.
    verify_claim,          // Query the claiming cluster; call on_claim_verified() if it agrees.
    verify_divergence,     // Query the leader; call on_divergence_verified() if it agrees.
    leave,                 // Stop, empty the data directory and join destination().
    exit,                  // Stop and keep the data directory.
    none,
  };

  // The kind of access that a client request needs. `local` requests are never rejected by this
  // machine.
  enum class Access : std::uint8_t { local, linearizable_read, write };

  // The local replica's view of its cluster at the time of an input.
  struct View {
    std::size_t members = 0;  // In the latest configuration; 0 before the node has received one.
    bool committed = true;    // Whether that configuration is committed.
    // The number of voters in that configuration. Read only in the state awaiting_quorum.
    std::size_t voters = 0;
    // Whether the store contains keys or users. Read only in the state awaiting_quorum.
    bool has_data = false;
    // Whether the configuration itself shows that the wait is over (formation.hpp).
    bool is_established = false;
  };

  // `cluster` is the node's own cluster, and `record` selects the initial state. `peers` is the
  // number of addresses in -peers, including this node's; 0 without that flag.
  BootstrapMachine(ClusterId cluster, std::size_t peers, const BootstrapRecord& record);

  // Returns the current state, which determines whether the node serves clients and stays in its
  // cluster.
  State state() const { return state_; }

  // Returns the cluster to join in the state `leaving`, otherwise nullopt. This is the node's own
  // cluster if the node must rejoin because it has committed entries that the cluster has lost.
  const std::optional<OtherCluster>& destination() const { return destination_; }

  // Returns true if client requests must be passed to on_request(), because it may reject them or
  // must record the cluster's first write. While this is false, which is the usual case, the caller
  // can skip that call.
  bool inspects_requests() const {
    return state_ == State::awaiting_quorum || state_ == State::leaving ||
           (state_ == State::bootstrapped && history_ == History::empty);
  }

  // Decides whether a client request may reach the replica. Returns a `no_quorum` error for a write
  // or linearizable read while the cluster awaits its initial quorum or the node is leaving, and
  // otherwise nullopt. Remembers an accepted write, because the node can then not abandon its
  // cluster.
  std::optional<kv::Error> on_request(Access access, const View& view);

  // Reports the new number of members, including those being removed. The machine remembers whether
  // the cluster ever had more than one.
  void on_members_changed(std::size_t members);

  // Returns the next periodic action for a new cluster started with -peers. While the cluster
  // awaits its initial quorum, returns search_peers (look for another cluster to join) if the
  // configuration is known and committed. The wait ends once a majority of -peers are voters or the
  // store has data. It then returns remove_quorum_marker (delete the file that records the wait)
  // until on_quorum_marker_removed() is called. Otherwise returns none. Call it about once a
  // second.
  Action on_tick(const View& view);

  // Reports that the caller has deleted the awaiting-quorum marker file, so that on_tick() stops
  // returning remove_quorum_marker.
  void on_quorum_marker_removed() { has_quorum_marker_ = false; }

  // Reports that a search of -peers has found `better`, a cluster that this node should join
  // instead of its own new one. `members_at_search` is the size of the node's own cluster when the
  // search began. Returns leave if the node is still in the state awaiting_quorum and its
  // configuration is committed and still has that size; otherwise none.
  Action on_better_cluster(const OtherCluster& better,
                           std::size_t members_at_search,
                           const View& view);

  // Reports an unverified peer handshake in which another cluster, `cluster`, addresses this node
  // as its member. Returns verify_claim if this node may have created a duplicate of that cluster:
  // its state is `bootstrapped`, and it is alone or `cluster` is older than its own. Otherwise
  // returns none.
  Action on_claim(const ClusterId& cluster, const View& view) const;
  // Handles the confirmation, by the leader of cluster `other`, that this node is one of its
  // members. Returns none unless this node bootstrapped its own cluster, which may thus be a
  // duplicate. A node that is alone gets `leave` (join `other`) if it never had writes or other
  // members, and otherwise `exit` (stop and keep the data). A node with other members gets `exit`
  // if its cluster is both newer and smaller than `other`, and otherwise none.
  Action on_claim_verified(const OtherCluster& other, const View& view);

  // Reports, about once a second, whether Raft considers the local log diverged, that is, to
  // contain committed entries that the cluster has lost. Returns verify_divergence if two
  // consecutive samples say so and there is a leader; otherwise none.
  Action on_divergence_sample(bool diverged, bool has_leader);
  // Reports that the leader of `own_cluster` has confirmed that it lacks an entry committed here.
  // Returns leave, so that the node rejoins with an empty log. Returns none if the latest
  // on_divergence_sample() reported no divergence or the node is already stopping.
  Action on_divergence_verified(const OtherCluster& own_cluster);

 private:
  // The activity so far of a cluster that this node bootstrapped. The value only increases.
  enum class History : std::uint8_t { empty, other_members, writes };

  State serving_state() const { return bootstrapped_here_ ? State::bootstrapped : State::joined; }

  bool is_final() const { return state_ == State::leaving || state_ == State::conflict; }

  std::size_t quorum() const { return peers_ / 2 + 1; }

  // Leaves the state awaiting_quorum if `view` allows that.
  void check_quorum(const View& view);
  bool may_be_duplicate_of(const ClusterId& other, const View& view) const;
  Action leave_for(const OtherCluster& destination);

  const ClusterId cluster_;
  const std::size_t peers_;
  const bool bootstrapped_here_;
  State state_;
  History history_;
  bool has_quorum_marker_;
  bool diverged_ = false;  // At the latest sample.
  std::optional<OtherCluster> destination_;
};

}  // namespace graftd::node
