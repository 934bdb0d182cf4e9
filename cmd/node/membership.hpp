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

namespace graftd {

// What a server that wants to join has to know before it can: which cluster it is, and whom it will
// hear from.
struct ClusterContact {
  ClusterId cluster;
  Configuration members;
  std::uint64_t keys = 0;  // that the one who answered has
};

struct JoinFailure {
  bool refused = false;  // the cluster said no; otherwise nobody could be reached, or in time
  std::string sentence;
  bool member = false;           // already, and only has to catch up
  bool elsewhere = false;        // another cluster is at that address
  bool answered = false;         // a node did, which cannot help now
  bool says_what_to_do = false;  // the sentence, about certificates
};

struct Joined {
  HostPort through;
};

using SeenMember = std::function<void(const Configuration& one)>;

// "127.0.0.1:11000, 127.0.0.1:11001".
std::string names_of(const std::vector<HostPort>& endpoints);

// What a node that answers there says of itself (GET /v1/status), if one does. No leader is needed
// for that.
std::optional<boost::json::object> status_at(const HostPort& endpoint,
                                             const std::string& query = "");
// Its cluster, name and directory.
std::optional<Identity> server_at(const HostPort& endpoint);
std::optional<ClusterId> cluster_at(const HostPort& endpoint);

// Both ask one endpoint after the other, and again, until somebody answers or the deadline has
// passed; they block, and belong on no loop. `stop` ends them early. A server that is a member by
// then asks on: how long it takes to catch up depends on how much there is.
std::variant<ClusterContact, JoinFailure> find_cluster(const std::vector<HostPort>& endpoints,
                                                       Duration timeout,
                                                       const std::atomic<bool>& stop);

// `was_member`: then it only tells where it is now, and is not let in again if it was removed. It
// stays in the cluster of its log, whoever answers at these addresses.
// `seen` is told where each member that answers is, on the thread that asks.
std::variant<Joined, JoinFailure> ask_to_join(const NodeOptions& options,
                                              const Identity& identity,
                                              bool was_member,
                                              const SeenMember& seen,
                                              const std::atomic<bool>& stop);

// Finds out that this server is no member any more, so that it can say so and end instead of asking
// for votes that nobody gives it. The log tells, when the removal reached it. A server that was cut
// off, down or led no more at that time is never told by Raft (catalogue M2, V13): when it hears no
// leader for a while it asks the members it knows over HTTP. Lives on the loop, asks on a thread of
// its own.
class RemovalWatch {
 public:
  using Removed = std::function<void(const std::string& sentence)>;

  RemovalWatch(boost::asio::io_context& loop, Identity identity, Removed removed);
  RemovalWatch(const RemovalWatch&) = delete;
  RemovalWatch& operator=(const RemovalWatch&) = delete;

  // At each change, because a server may be a member for less than a second.
  void follow(const Configuration& contacts);

  // About once a second. `settled`: the configuration in force is committed.
  void look(const StatusReport& status, bool settled);

 private:
  void ask();
  void tell(const std::string& how);

  Identity identity_;
  Removed removed_;
  Configuration contacts_;  // the members in force and, until these are committed, those before
  bool was_member_ = false;
  bool told_ = false;
  int looks_without_leader_ = 0;
  int answers_ = 0;  // in a row, that it is no member
  BackgroundTask query_;
};

}  // namespace graftd
