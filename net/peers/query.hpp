#pragma once

#include "core/base/types.hpp"
#include "core/text/host_port.hpp"

#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

// A query is a connection to the peer port that carries one request and one response instead of a
// handshake. It serves a node that is not a member, or does not know whether it still is one. The
// sender needs the same certificate as for a handshake. This module does not interpret the bodies.

namespace graftd::tls {
class Certificates;
}

namespace graftd::peers {

// The first and only frame that the dialer of a query sends.
struct Query {
  NodeId sender;
  std::string body;
};

// Sends the response to a query. Call it at most once, on the event loop thread. It does nothing
// after Limits::handshake_timeout.
using QueryResponder = std::function<void(std::string_view body)>;
// Receives a query from an authenticated sender.
using QueryHandler = std::function<void(const Query&, const QueryResponder&)>;

// Why send_query() has received no response.
struct QueryError {
  std::string message;
  bool connected = false;  // Some server accepted the connection.
};

// Decodes the untrusted payload of a frame. Returns nullopt if it is not a query in a supported
// version of the peer protocol.
std::optional<Query> decode_query(std::string_view payload);

// Sends `query` to the peer port at `address` and returns the body of the response. Blocks for at
// most `timeout`. `certificates` is null without TLS. Thread-safe.
std::expected<std::string, QueryError> send_query(
    const HostPort& address,
    const std::shared_ptr<tls::Certificates>& certificates,
    const Query& query,
    Duration timeout);

}  // namespace graftd::peers
