#pragma once

#include "cmd/node/background_task.hpp"
#include "cmd/node/options.hpp"
#include "core/configuration.hpp"
#include "core/host_port.hpp"
#include "core/replica/effects.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/json/object.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

// The HTTP requests with which a node discovers a cluster, joins it, and detects its own removal.

namespace graftd::node {

// A cluster as one of its members reports it. A node needs this before it can join: the cluster ID
// for its data directory, and the members whose connections to accept.
struct ClusterInfo {
  ClusterId cluster;
  Configuration members;
  std::uint64_t keys = 0;  // The number of keys on the member that responded.
};

// Why finding or joining a cluster failed.
struct JoinError {
  // True if the failure is permanent because the cluster rejected the node. False if no member
  // could be reached or could respond in time.
  bool rejected = false;
  std::string message;          // For the operator.
  bool is_member = false;       // The node was already added and only has to catch up.
  bool wrong_cluster = false;   // The address belongs to a node of another cluster.
  bool node_responded = false;  // A graftd node responded but could not serve the request.
  bool has_hint = false;        // `message` already says what to do, as for TLS errors.
};

// The result of a successful join request.
struct Joined {
  HostPort via;  // The client address of the member that accepted the request.
};

// Receives the ID and addresses of a member that responded during a join, as a configuration with
// that one member.
using MemberSeenCallback = std::function<void(const Configuration& configuration)>;

// Returns the record of this node as the first voter of a cluster.
Member make_own_member(const Options& options, StorageId storage_id);
// Returns the request that adds this node to a cluster, or records its addresses and quota.
kv::JoinRequest make_own_join_request(const Options& options, StorageId storage_id);

// Returns the endpoints as a comma-separated list: "127.0.0.1:11000, 127.0.0.1:11001".
std::string format_endpoints(const std::vector<HostPort>& endpoints);

// Returns the JSON body of GET /v1/status from `endpoint`, or nullopt if no graftd node responds
// successfully. `query` is empty or begins with '?'. Works without a leader. Blocks, with timeouts
// of 300 ms.
std::optional<boost::json::object> fetch_status(const HostPort& endpoint,
                                                const std::string& query = "");
// Returns the cluster ID, node ID and storage ID (which identifies the data directory) of the node
// at the client address `endpoint`, or nullopt if none responds. The other fields of the result are
// empty. Blocks, with timeouts of 300 ms.
std::optional<raft::Identity> fetch_identity(const HostPort& endpoint);
// Returns the cluster ID of the node at the client address `endpoint`, or nullopt if none responds.
// Blocks, with timeouts of 300 ms.
std::optional<ClusterId> fetch_cluster_id(const HostPort& endpoint);

// Returns the ID and members of the cluster at the client addresses `endpoints`, which must have a
// leader. Tries the endpoints in turn, with backoff, until one succeeds, `timeout` expires or
// `canceled` is true, and then returns the last error. A zero timeout tries each endpoint once.
// Blocks, so do not call it on an event loop.
std::variant<ClusterInfo, JoinError> find_cluster(const std::vector<HostPort>& endpoints,
                                                  Duration timeout,
                                                  const std::atomic<bool>& canceled);

// Asks the members at `options.join` to add this node, or to record its current addresses. Retries
// until one accepts, the cluster rejects the node, `options.join_timeout` expires or `canceled` is
// true. Once the node has been added, the timeout does not apply, because catching up can take
// long. Blocks, so do not call it on an event loop.
//
// With `was_member`, the node only reports its addresses: it is rejected if it was removed, and an
// address of another cluster is an error but not a rejection. `on_member_seen` runs on the calling
// thread for each member that responds.
std::variant<Joined, JoinError> request_join(const Options& options,
                                             const raft::Identity& identity,
                                             bool was_member,
                                             const MemberSeenCallback& on_member_seen,
                                             const std::atomic<bool>& canceled);

// Detects that this node was removed from its cluster, so that it can exit instead of campaigning
// forever. The removal normally shows in the local log. A node that was partitioned, down or
// deposed at the time never learns of it through Raft (failure cases M2 and V13,
// docs/internals/reliability.md), so after two ticks without a leader the detector asks the known
// members over HTTP or, with Options::initial_cluster, on their peer ports. Use it only on the
// event loop's thread; the queries run in the background.
class RemovalDetector {
 public:
  // Called on the event loop, at most once, with a message that explains the removal to the
  // operator.
  using RemovedCallback = std::function<void(const std::string& message)>;

  // `identity` is this node's. `on_removed` runs on `loop`, at most once, when a removal is
  // detected. `options` must outlive this object.
  RemovalDetector(boost::asio::io_context& loop,
                  const Options& options,
                  raft::Identity identity,
                  RemovedCallback on_removed);
  RemovalDetector(const RemovalDetector&) = delete;
  RemovalDetector& operator=(const RemovalDetector&) = delete;

  // Sets the members to query, and records whether this node is among them. Call it at every
  // configuration change, because a membership may last less than one tick.
  void set_members(const Configuration& members);

  // Checks whether this node was removed from the cluster, and if so calls `on_removed`. After two
  // calls without a leader, also asks the other members in the background. Call it about once a
  // second. `is_committed` says whether the replica's latest configuration is committed.
  void on_tick(const kv::StatusResponse& status, bool is_committed);

  // Call this when a handshake with `peer` was rejected. With Options::initial_cluster, the
  // detector then checks whether a member was restarted with --force-new-cluster. As in etcd, that
  // removes all other members, which would otherwise keep accepting writes as a second cluster.
  void on_link_rejected(const NodeId& peer);

 private:
  void query_members();
  void look_for_forced_cluster();
  void report_removal(const std::string& evidence);

  const Options& options_;
  raft::Identity identity_;
  RemovedCallback on_removed_;
  // The latest configuration and, until that is committed, the members of the previous one.
  Configuration members_;
  bool was_member_ = false;
  bool reported_ = false;
  int ticks_without_leader_ = 0;
  int confirmations_ = 0;  // Consecutive queries that did not list this node.
  int forced_cluster_checks_left_ = 0;
  BackgroundTask query_;
  BackgroundTask forced_cluster_query_;
};

}  // namespace graftd::node
