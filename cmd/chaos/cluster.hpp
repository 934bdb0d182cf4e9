#pragma once

#include "cmd/chaos/host.hpp"
#include "core/text/host_port.hpp"

#include <boost/json/object.hpp>

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <vector>

// Finds nodes by name. The cluster is usually broken when this runs, so nothing here needs a leader
// or a quorum, and a paused node is recognized without a request, which it would not answer.

namespace graftd::chaos {

// The default client address of a node, which is also the default of -endpoints.
inline const HostPort default_endpoint{"127.0.0.1", 11000};

// A node on which a command can act.
struct Node {
  std::string name;  // The node's ID or, if that is not known, its address as text.
  HostPort address;  // The client address.
  // The process, if a graftd node of this machine, and nothing else, listens at the address.
  std::optional<Listener> local{};

  bool is_paused() const { return local && local->is_stopped; }
};

// The Error for a node whose address refuses connections. Such a node has no faults.
class NodeDown : public Error {
 public:
  explicit NodeDown(const std::string& message) : Error(ExitCode::not_found, message) {}
};

// Returns the address if `text` selects a node by address, as HOST:PORT or node:HOST[:PORT] do.
// Returns nullopt for a name, which has no colon. Throws cli::UsageError for an invalid address.
std::optional<HostPort> parse_node_address(const std::string& text);

// Returns the JSON object in the body of `response`, or an empty object if there is none.
boost::json::object parse_body(const HttpResponse& response);
// Returns the message of a JSON error response, or the whole body if it has none.
std::string error_message(const HttpResponse& response);

// The members of the cluster at some endpoints. The endpoints are asked once, when a name is first
// needed. All methods then throw Error if none of them leads to a node, or if they lead to
// different clusters. Not thread-safe.
class Cluster {
 public:
  // `host` must outlive this object.
  Cluster(Host& host, std::vector<HostPort> endpoints);

  // Returns the node with this name or address. The name "leader" selects the current leader,
  // unless a member has that name. An address from the member list counts only if the node there
  // confirms its name and cluster, because behind a tunnel that address can lead elsewhere. Throws
  // Error if the name is unknown or the node cannot be reached.
  Node find(const std::string& name_or_address);

  // Returns the ID of the member that `name` selects, which may be down. Throws Error if there is
  // no such member.
  std::string resolve_name(const std::string& name);

  // Returns the sorted names of the known members.
  std::vector<std::string> names();

  // Returns names() if a node has sent its member list, or else why they may be incomplete.
  std::expected<std::vector<std::string>, std::string> all_names();

  // Makes the next lookup ask the endpoints again.
  void forget() { contacts_.clear(); }

 private:
  // The result of querying one client address.
  struct Contact {
    Node node;
    std::string cluster_id{};  // Empty if the node is paused or does not let the caller read it.
    std::uint64_t term = 0;
    std::string leader{};
  };

  struct ContactError {
    std::string message;
    bool is_refused = false;
  };

  Node node_at(const HostPort& address);
  std::expected<Contact, ContactError> contact(const HostPort& address);
  void discover();
  void add_contact(const Contact& found);
  void read_member_list(const HostPort& address);

  Host& host_;
  std::vector<HostPort> endpoints_;
  std::vector<Contact> contacts_;  // The nodes at the endpoints; empty before discover().
  std::string cluster_id_;
  std::map<std::string, std::string> advertised_;  // The member list: client addresses by name.
  std::string list_error_ = "the nodes at the endpoints are paused";
};

}  // namespace graftd::chaos
