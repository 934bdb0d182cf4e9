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

namespace graftd::node {

// What a server that wants to join has to know before it can: which cluster it is, and whom it will
// hear from.
struct ClusterInfo {
  ClusterId cluster;
  Configuration members;
  std::uint64_t keys = 0;  // that the one who answered has
};

struct JoinError {
  bool rejected = false;  // the cluster said no; otherwise nobody could be reached, or in time
  std::string message;
  bool is_member = false;       // already, and only has to catch up
  bool wrong_cluster = false;   // another cluster is at that address
  bool node_responded = false;  // a node did, which cannot help now
  bool has_hint = false;        // the sentence, about certificates
};

struct Joined {
  HostPort via;
};

using MemberSeenCallback = std::function<void(const Configuration& configuration)>;

// "127.0.0.1:11000, 127.0.0.1:11001".
std::string format_endpoints(const std::vector<HostPort>& endpoints);

// What a node that answers there says of itself (GET /v1/status), if one does. No leader is needed
// for that.
std::optional<boost::json::object> fetch_status(const HostPort& endpoint,
                                                const std::string& query = "");
// Its cluster, name and directory.
std::optional<raft::Identity> fetch_identity(const HostPort& endpoint);
std::optional<ClusterId> fetch_cluster_id(const HostPort& endpoint);

// Both ask one endpoint after the other, and again, until somebody answers or the deadline has
// passed; they block, and belong on no loop. `stop` ends them early. A server that is a member by
// then asks on: how long it takes to catch up depends on how much there is.
std::variant<ClusterInfo, JoinError> find_cluster(const std::vector<HostPort>& endpoints,
                                                  Duration timeout,
                                                  const std::atomic<bool>& canceled);

// `was_member`: then it only tells where it is now, and is not let in again if it was removed. It
// stays in the cluster of its log, whoever answers at these addresses.
// `seen` is told where each member that answers is, on the thread that asks.
std::variant<Joined, JoinError> request_join(const Options& options,
                                             const raft::Identity& identity,
                                             bool was_member,
                                             const MemberSeenCallback& on_member_seen,
                                             const std::atomic<bool>& canceled);

// Finds out that this server is no member any more, so that it can say so and end instead of asking
// for votes that nobody gives it. The log tells, when the removal reached it. A server that was cut
// off, down or led no more at that time is never told by Raft (catalogue M2, V13): when it hears no
// leader for a while it asks the members it knows over HTTP. Lives on the loop, asks on a thread of
// its own.
class RemovalDetector {
 public:
  using RemovedCallback = std::function<void(const std::string& message)>;

  RemovalDetector(boost::asio::io_context& loop,
                  raft::Identity identity,
                  RemovedCallback on_removed);
  RemovalDetector(const RemovalDetector&) = delete;
  RemovalDetector& operator=(const RemovalDetector&) = delete;

  // At each change, because a server may be a member for less than a second.
  void set_members(const Configuration& members);

  // About once a second. `settled`: the configuration in force is committed.
  void on_tick(const kv::StatusResponse& status, bool is_committed);

 private:
  void query_members();
  void report_removal(const std::string& evidence);

  raft::Identity identity_;
  RemovedCallback on_removed_;
  Configuration members_;  // the members in force and, until these are committed, those before
  bool was_member_ = false;
  bool reported_ = false;
  int ticks_without_leader_ = 0;
  int confirmations_ = 0;  // in a row, that it is no member
  BackgroundTask query_;
};

}  // namespace graftd::node
