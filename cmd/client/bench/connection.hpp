#pragma once

#include "core/base/types.hpp"
#include "core/text/host_port.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"
#include "net/http/socket.hpp"
#include "net/sockets/connector.hpp"
#include "net/sockets/dns_resolver.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::bench {

// A server to benchmark, with its resolved addresses.
struct Target {
  std::shared_ptr<const addrinfo> addresses;
  std::string host_header;  // "host:port", for the HTTP Host header.
  HostPort endpoint;
};

// Resolves each endpoint to a Target, keeping the order. Blocks during the
// lookups. Throws std::runtime_error if a name cannot be resolved.
std::vector<Target> resolve_targets(const std::vector<HostPort>& endpoints);

// Why a request received no response.
enum class TransportError : std::uint8_t {
  refused,  // The connect or the TLS handshake failed.
  timed_out,
  broken,  // A read or a write failed.
};

using TransportResult = std::expected<void, TransportError>;

// Returns the label under which `error` is counted, such as "timed out".
std::string_view label_of(TransportError error);

// An asynchronous HTTP keep-alive connection with at most one request in flight. It connects on
// demand, with TLS if the process has certificates, and switches to the next target after a
// transport failure. Use it only on the event loop's thread, and do not move it while a request is
// in flight.
//
// The load generator does not use the blocking http::Client, which would need a thread for each
// connection and calls poll(2) at least twice for each request. That CPU time would be taken from
// the server under test. This class has no HTTP code of its own: Beast reads the response.
class Connection {
 public:
  // Called when a request finishes. The result is a success if a response with any status arrived.
  using CompletionHandler = std::function<void(TransportResult result)>;

  // Creates the connection on `loop` without connecting yet. The first request goes to
  // targets[first_target % targets.size()]. `targets` must not be empty and must outlive this
  // object. `timeout` applies to each request and is enforced by check_deadline().
  Connection(boost::asio::io_context& loop,
             const std::vector<Target>& targets,
             std::size_t first_target,
             Duration timeout,
             CompletionHandler on_complete);

  // Returns the Host header value of the server that the next request goes to.
  const std::string& host() const { return targets_[target_index_].host_header; }

  // Returns the buffer in which the caller places the complete HTTP request for send(). Do not
  // modify it while a request is in flight.
  std::string& request() { return request_; }

  // Starts sending the contents of request(), connecting first if necessary. The completion handler
  // runs when the request finishes. Requires: no request is in flight.
  void send();

  // Aborts the request in flight if it has exceeded the timeout at `now`; the request then
  // completes with TransportError::timed_out. The owner must call this periodically, which is
  // cheaper than a timer per request.
  void check_deadline(std::chrono::steady_clock::time_point now);

  // Returns the HTTP status of the last response. Requires: the last request received a response.
  unsigned status() const { return parser_->get().result_int(); }

  // Returns true if the last response has the header that graftd nodes add, and false if it came
  // from a proxy or another server. Requires: the last request received a response.
  bool is_from_node() const {
    return parser_->get().find(http::served_by_header) != parser_->get().end();
  }

  // Returns the body of the last response. Requires: the last request received a response.
  const std::string& body() const { return parser_->get().body(); }

 private:
  void connect();
  void handshake();
  void write();
  void read();
  void on_response();
  // Closes the socket, advances to the next target and reports the failure.
  void fail(const boost::system::error_code& ec, TransportError error);

  const std::vector<Target>& targets_;
  std::size_t target_index_;
  Duration timeout_;
  CompletionHandler on_complete_;
  std::shared_ptr<tls::Certificates> certificates_;
  net::Connector connector_;
  http::Socket socket_;
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::time_point::max();
  bool connected_ = false;
  bool timed_out_ = false;  // check_deadline() has closed the socket.
  std::string request_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::string_body>> parser_;
};

}  // namespace graftd::bench
