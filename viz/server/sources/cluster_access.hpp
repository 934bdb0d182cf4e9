#pragma once

#include "core/text/host_port.hpp"
#include "net/etcdclient/client.hpp"
#include "net/http/client.hpp"

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::sources {

// Where the members of a graftd cluster are, and vizor's own credentials for them.
struct ClusterOptions {
  std::vector<HostPort> nodes{};  // The client addresses that the operator has given.
  // Optional. Returns the client addresses to use if `nodes` is empty. It may block.
  std::function<std::vector<HostPort>()> find_local_nodes{};
  http::Credentials own{};
  std::string user{};  // If not empty, vizor logs in to obtain its token.
  std::string password{};
  // The CAs that verify the members, without vizor's certificate. Null disables TLS.
  std::shared_ptr<tls::Certificates> trusted_cas{};
};

// Whose authority a request to a member has.
struct Caller {
  bool is_vizor = false;  // The request uses vizor's certificate, and by default its token.
  std::string token{};    // A viewer's cluster token; may be empty.
};

// Sends requests to the members of a cluster over connections that it keeps open. An address comes
// from the operator or from a member, and never from an event, which could be forged. Thread-safe.
// The methods block, so do not call them on an event loop.
class ClusterAccess {
 public:
  // The response of a member, whatever its status, or why there is none.
  using Result = std::expected<http::Response, http::ClientError>;

  explicit ClusterAccess(ClusterOptions options) : options_(std::move(options)) {}

  // Returns the configured addresses, followed by those that discover() has found. For a
  // request that `has_credentials`, the latter require TLS.
  std::vector<HostPort> addresses(bool has_credentials = false) const;

  // Returns true if a node responds at `address`, and does not push its events to any vizor.
  bool has_node_without_vizor(const HostPort& address);
  // Adds `address` to the configured addresses.
  void attach(const HostPort& address);

  // What discover() has learned besides the addresses.
  struct Discovery {
    bool pushes = false;  // The member that was asked pushes its events to some vizor.
    std::map<std::string, std::string> left_out{};  // By member, why it gets no credentials.
  };

  // Asks a member for the client addresses of all members. An address counts only once the node
  // there reports that it is that member of this cluster, because behind a tunnel an advertised
  // address can lead elsewhere.
  Discovery discover();

  // Sends `request` once. A response that does not come from a graftd node is an error.
  Result call(const HostPort& address,
              http::Request request,
              const Caller& caller,
              Duration timeout);

  // Gets a `target` that needs no token. Unlike call(), it never logs in, so it needs no quorum.
  Result probe(const HostPort& address, std::string target, const Caller& caller, Duration timeout);

  // Returns the members and the credentials of `caller`, for calls to the etcd API.
  etcdclient::Options etcd_options(const Caller& caller) const;

 private:
  std::vector<HostPort> configured() const;
  bool is_member_at(const HostPort& address,
                    std::string_view name,
                    std::string_view cluster_id,
                    Discovery& discovery);
  Result send(const HostPort& address,
              const http::Request& request,
              bool is_vizor,
              Duration timeout);

  const ClusterOptions options_;
  mutable std::mutex mutex_;
  std::vector<HostPort> configured_ = options_.nodes;
  std::string cluster_id_;
  std::vector<HostPort> discovered_;
  // nullopt before the first login.
  std::optional<std::string> own_token_ =
      options_.user.empty() ? std::optional(options_.own.token) : std::nullopt;
  // The idle connections, by address and by whether they have vizor's certificate.
  std::multimap<std::pair<std::string, bool>, http::Client> idle_;
  // By address, until when viewers get the error of the latest handshake without a certificate.
  std::map<std::string, std::pair<std::chrono::steady_clock::time_point, http::ClientError>>
      refusals_;
};

// Returns true if the member has refused a connection because it had no client certificate.
bool lacks_certificate(const http::ClientError& error);

// Returns the message of the error in `result`, which is never empty, whether it is the transport's
// or the member's.
std::string error_text(const ClusterAccess::Result& result);

}  // namespace graftd::viz::sources
