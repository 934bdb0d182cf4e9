#pragma once

#include "cmd/node/bootstrap_machine.hpp"
#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "core/host_port.hpp"
#include "core/replica/effects.hpp"
#include "net/peers/network.hpp"
#include "store/data_directory.hpp"

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace graftd::node {

// The blocking queries and the marker files that keep a node from bootstrapping a second cluster.
// A member that lost its disk restarts with the same command line as a first node, so it has to
// look for an existing cluster. open_store() uses these functions before the node runs, and
// BootstrapDriver afterward. bootstrap_machine.hpp describes the states of a running node.

// ---- whom others call ----

// Members of other clusters that call this server: they dial the address of one that is away.
// Blocks for as long as a call from the same network needs to come, and listens on the peers' port.
std::vector<peers::ClusterMismatch> listen_for_claims(const Options& options);

// A call is a claim, and anybody can make it. These addresses of it answer as nodes of that
// cluster.
std::vector<HostPort> verify_claim_endpoints(const peers::ClusterMismatch& claim,
                                             const std::atomic<bool>& canceled);

// Nothing unless that cluster has a leader, who says that it has a member of this name.
std::optional<OtherCluster> confirm_claim(const peers::ClusterMismatch& claim,
                                          const NodeId& self,
                                          const std::atomic<bool>& canceled);

// Whether the leader says itself that it has not this entry, asked where the members know it.
// Whoever speaks on a link may be anybody.
bool leader_lacks_entry(const Position& entry, const NodeId& leader, const Configuration& members);

// In the directory of a founder. As long as nobody has joined it, it may be a member that lost its
// disk, however often it was started since.
constexpr const char* bootstrapped_marker = "bootstrapped";

// By the log of a founder, as far as that can tell: what it does not know counts as if it was so.
bool had_other_members(const replica::RecoveredState& recovered);
bool has_accepted_writes(const replica::RecoveredState& recovered);

// ---- -peers ----

// The addresses of -peers but our own. Throws CannotRun when ours is not among them.
std::vector<HostPort> other_peers(const Options& options);

// The same for every order of the list: the smallest, with graftd-2 before graftd-10.
const HostPort& select_bootstrap_node(const std::vector<HostPort>& peers);

// With -peers, the same on every node: the cluster that one of the others is in; nothing when there
// is none and this server is the one to found it. Waits for that one.
std::optional<std::vector<HostPort>> wait_for_bootstrap_node(const Options& options);

// A founder by -peers must be ready before the others are started, and cannot know whether they
// have a cluster already. So its cluster gathers: until a majority of -peers vote in it, it
// promises nothing to clients, and each of its servers can leave it for an older one. The directory
// says so, because a cluster that was made smaller later has promised a lot.
constexpr const char* awaiting_quorum_marker = "awaiting-quorum";
// In a directory whose stores are being deleted, because its node goes into another cluster.
constexpr const char* wiping_marker = "wiping";

// 1 without -peers.
std::size_t quorum_size(const std::vector<HostPort>& peers);

// The cluster of one of `others` for which a gathering one of so many members is to be left. Two
// that gather, because their lists differ, must not leave for each other.
std::optional<OtherCluster> find_better_cluster(const std::vector<HostPort>& others,
                                                const ClusterId& own_cluster,
                                                std::size_t own_members,
                                                const std::atomic<bool>& canceled);

// Empties the directory of a server that promised nothing; a crash on the way is made up for by the
// next start, which calls finish_leaving().
void wipe_data_directory(store::DataDirectory& directory);
void resume_wipe(store::DataDirectory& directory);

}  // namespace graftd::node
