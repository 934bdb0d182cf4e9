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
//              another node |           |   or the store has keys                         |
//              bootstrapped v           v                                                 v
//                    +--------+     +--------------+  another cluster lists this    +---------+
//                    | joined |     | bootstrapped |------------------------------->| leaving |
//                    +--------+     +--------------+  node, which is alone and      +---------+
//                                       |             has accepted no writes              ^
//      another cluster lists this node, |                                                 |
//      which has accepted writes or is  v                          the leader confirms    |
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

// A cluster that this node could join.
struct OtherCluster {
  ClusterId cluster;
  std::vector<HostPort> endpoints;  // Client addresses at which the cluster responds.
  std::size_t members = 0;          // 0 if unknown.
};

// What the data directory records about the bootstrap of its cluster.
struct BootstrapRecord {
  bool awaiting_quorum = false;    // The quorum marker file exists.
  bool bootstrapped_here = false;  // This node created the cluster, in this run or an earlier one.
  // These two matter only if this node created the cluster.
  bool had_other_members = false;
  bool accepted_writes = false;
};

class BootstrapMachine {
 public:
  enum class State : std::uint8_t {
    awaiting_quorum,  // Rejects clients and searches -peers for a better cluster.
    joined,           // Serves clients. Another node created the cluster.
    bootstrapped,     // Serves clients. This node created the cluster, possibly as a duplicate.
    leaving,          // Rejects clients and stops in order to join destination().
    conflict,         // Exits, because both this cluster and another one claim the node.
  };

  // The first four actions block. The caller may skip one while another is running, because the
  // machine returns it again for the next such input.
  enum class Action : std::uint8_t {
    remove_quorum_marker,  // Delete the marker file, then call on_quorum_marker_removed().
    search_peers,          // Query -peers; call on_better_cluster() if there is one.
    verify_claim,          // Query the claiming cluster; call on_claim_verified() if it agrees.
    verify_divergence,     // Query the leader; call on_divergence_verified() if it agrees.
    leave,                 // Stop, empty the data directory and join destination().
    exit,                  // Stop and keep the data directory.
    none,
  };

  // What a client request needs from the cluster.
  enum class Access : std::uint8_t { local, linearizable_read, write };

  // The local replica's view of its cluster at the time of an input.
  struct View {
    std::size_t members = 0;  // In the latest configuration; 0 before the node has received one.
    bool committed = true;    // Whether that configuration is committed.
    // These two are read only in the state awaiting_quorum.
    std::size_t voters = 0;
    bool has_keys = false;
  };

  // `peers` is the number of addresses in -peers, including this node's; 0 without that flag.
  BootstrapMachine(ClusterId cluster, std::size_t peers, const BootstrapRecord& record);

  State state() const { return state_; }

  // Returns the cluster to join in the state leaving, otherwise nullopt. After a divergence, this
  // is the node's own cluster.
  const std::optional<OtherCluster>& destination() const { return destination_; }

  // Returns false if on_request() would accept every request without effect, as it does during
  // almost all of a node's life. The caller can then skip that call.
  bool inspects_requests() const {
    return state_ == State::awaiting_quorum || state_ == State::leaving ||
           (state_ == State::bootstrapped && history_ == History::empty);
  }

  // A client request has arrived. Returns the error for the client, or nullopt to accept it.
  std::optional<kv::Error> on_request(Access access, const View& view);

  // The set of members, including those that are being removed, has changed.
  void on_members_changed(std::size_t members);

  // About one second has passed.
  Action on_tick(const View& view);

  void on_quorum_marker_removed() { has_quorum_marker_ = false; }

  // The search that began when this cluster had `members_at_search` members has found `better`.
  Action on_better_cluster(const OtherCluster& better,
                           std::size_t members_at_search,
                           const View& view);

  // A peer from `cluster` has dialed this node, and so claims it as a member. Anyone can do that.
  Action on_claim(const ClusterId& cluster, const View& view) const;
  // The leader of `other` has confirmed that this node is one of its members.
  Action on_claim_verified(const OtherCluster& other, const View& view);

  // Reports, about once a second, whether Raft considers the local log diverged.
  Action on_divergence_sample(bool diverged, bool has_leader);
  // The leader of `own`, this node's cluster, has confirmed that it lacks an entry committed here.
  Action on_divergence_verified(const OtherCluster& own_cluster);

 private:
  // What a cluster that this node bootstrapped has done since. The value only increases.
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
