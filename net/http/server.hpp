#pragma once

#include "core/base/types.hpp"
#include "core/cluster/service_state.hpp"
#include "net/clients/client_budget.hpp"
#include "net/http/latency_metrics.hpp"
#include "net/http/message.hpp"
#include "net/http/origin_check.hpp"
#include "net/http/rejection_log.hpp"
#include "net/sockets/listener.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

// The HTTP layer: an HTTP/1.1 server for the node's client API and for vizor, and clients for the
// command-line tools and background threads. It knows nothing about Raft or keys, and routing is
// left to the handler.
//
// The server is exposed to untrusted clients, so it is strict and bounded:
//  * It rejects every request that a proxy might frame differently (request smuggling). Boost.Beast
//    checks the grammar, and header_parser.hpp and chunked_decoder.hpp add the remaining rules.
//  * It rejects browser requests from other sites (origin_check.hpp).
//  * Everything that a connection holds is charged to its net::ClientAccount, and reads and writes
//    have timeouts (ServerOptions). Under contention the largest consumer is slowed, receives 429
//    or is closed; see net/clients/client_budget.hpp.
//  * A client is authenticated before its body is read, and an anonymous one may send only a few
//    KiB. Anonymous connections are evicted in the order of their age, whatever they are doing.
//
// A Server runs on one Asio event loop and needs no locks. Each connection is a Session, which
// handles one request at a time and at most one per iteration of the loop: it reads the header,
// calls the Authenticator, reads the whole body, calls the Handler, and
// writes the Response. A response may be complete, streamed in chunks with backpressure, or
// deferred for a long poll. One periodic sweep checks the deadlines of all sessions, so there is no
// timer per connection. A connection can leave its Session to become a WebSocket, or an HTTP/2
// connection for net/http2, which passes ordinary requests back to the same Handler.
//
// Main files:
//   message.hpp           Request, Response and the JSON error format
//   server.hpp            Server and its options
//   threads.hpp           ServerPool: several servers and threads on one port, with shared limits
//   session.hpp           the per-connection state machine (internal, like server_state.hpp)
//   websocket.hpp         server-side WebSockets
//   protocol_upgrade.hpp  the handoff to HTTP/2
//   http2_request.hpp     an ordinary request on an HTTP/2 stream
//   client.hpp            a blocking client, with optional TLS
//   unix_get.hpp          an asynchronous GET over a Unix socket, for the Docker API
//
// Not supported: compression, streamed request bodies, and concurrent execution of pipelined
// requests.

namespace graftd::tls {
class Certificates;
}

namespace boost::asio {
class io_context;
}

namespace graftd::http {

class Exchange;
class WebSocket;
class UpgradedConnection;
struct ConnectionHandoff;

// The limits for each WebSocket connection of a Server.
struct WebSocketOptions {
  // Maximum size of an incoming message. A larger one closes the connection with code 1009.
  std::size_t message_bytes_max = 64 << 10;
  // Maximum number of bytes queued for a slow reader. Beyond it, WebSocket::send_text() fails.
  std::size_t buffered_bytes_max = 4 << 20;
  // The connection is closed if nothing is received for this long. The server sends a ping after
  // half of this time, so the timeout also detects a client that has stopped reading.
  Duration idle_timeout = std::chrono::seconds(30);
};

// Describes, for the audit log, a client that failed the TLS handshake or the origin check.
struct RejectedClient {
  std::string remote;   // The client's "ip:port".
  std::string subject;  // What was rejected, such as "a connection" or "a request".
  std::string reason;   // A clause for a log message, in which "it" refers to the client.
};

// The limits, timeouts, TLS settings and hooks of a Server.
struct ServerOptions {
  // The limits on what clients hold: connections, requests, streams and memory. Servers that are
  // given the same budget share these limits. If null, the server creates one with the defaults.
  std::shared_ptr<net::ClientBudget> budget;

  // Maximum size of the request line and headers, including the blank line; larger requests receive
  // 431. This is also the size limit of a connection's read buffer.
  std::size_t header_bytes_max = 8 << 10;
  // Maximum length of the request target (path and query); longer ones receive 414.
  std::size_t target_bytes_max = 4 << 10;
  // Maximum number of header fields; requests with more receive 431.
  std::size_t headers_max = 100;
  // Maximum size of a request body. The server responds with 413 as soon as Content-Length or a
  // chunk size exceeds it.
  std::size_t body_bytes_max = 8 << 20;
  // Maximum amount of input that the server reads and discards after rejecting a request, since
  // many clients read the response only after sending the whole body. Beyond this amount, or after
  // request_timeout, the connection is closed.
  std::size_t discard_bytes_max = 64 << 20;
  // The lower limits that replace the previous two for a client that is still net::Trust::anonymous
  // after the Authenticator has run.
  std::size_t anonymous_body_bytes_max = 4 << 10;
  std::size_t anonymous_discard_bytes_max = 256 << 10;
  // Optional. Returns the body size limit for `path`, or nullopt to use body_bytes_max. A limit of
  // 0 means that the path accepts no body, and POST and PUT to it need no Content-Length.
  std::function<std::optional<std::size_t>(const std::string& path)> body_limit_for_path;
  // What to do about a body that is too large, except on a priority path, for error messages.
  std::string body_size_advice{};

  // Optional. Returns true for paths that are never rejected with 429, so that
  // health checks and administration keep working under overload. Their bodies must be small.
  std::function<bool(const std::string& path)> is_priority;
  // Optional. Receives a log message, at most once a minute, when clients are rejected for lack of
  // capacity. Called on any server thread.
  std::function<void(const std::string& message)> logger;

  // Time allowed for a request header, from its first byte or, on a new connection, from the
  // accept, including the TLS handshake. An incomplete header receives 408. gRPC clients allow as
  // long for connecting, and Python's takes only one step of it every 5 s.
  Duration header_timeout = std::chrono::seconds(20);
  // Time allowed for a whole request, from its first byte to the end of its body. An incomplete
  // request receives 408.
  Duration request_timeout = std::chrono::seconds(60);
  // Longest pause allowed within a request body, which occupies memory that other requests need. A
  // stalled request receives 408.
  Duration body_idle_timeout = std::chrono::seconds(20);
  // A keep-alive connection is closed after this long without a request.
  Duration idle_timeout = std::chrono::seconds(60);
  // The connection is closed if writing one response, or one chunk of a stream, takes longer.
  Duration write_timeout = std::chrono::seconds(60);
  // Delay before the next accept after one failed for lack of file descriptors or memory.
  Duration accept_backoff = std::chrono::milliseconds(100);

  // The highest Response::route that the handler uses. Latency is recorded for each route.
  std::size_t routes = 0;

  // Headers added to every response, including the server's own error responses.
  Headers response_headers;

  // Settings for the CSRF and DNS rebinding check, which runs before the handler and before a
  // WebSocket upgrade, and rejects with 403 or 421.
  OriginCheckOptions origin_check;

  WebSocketOptions websocket;

  // The TLS certificates, or null to disable TLS. The handshake counts toward header_timeout.
  std::shared_ptr<tls::Certificates> certificates;
  // If true, the TLS handshake fails unless the client presents a certificate.
  bool requires_client_certificate = false;
  // Optional. Called after a TLS handshake in which the client presented a valid certificate, so
  // that the connection can leave the anonymous limits before its first request, for which it then
  // has idle_timeout. Called on any server thread.
  std::function<void(const net::PeerIdentity&, net::ClientAccount&)> on_client_certificate;

  // Optional audit hook for the clients that fail the TLS handshake or the origin check, which the
  // handler never sees. Not called for a client that merely disconnects. Called on any server
  // thread.
  std::function<void(const RejectedClient&)> on_rejected;
};

// Sends the response to one request. Call it once, on the server's thread, either inside the
// handler or later. If all copies are destroyed without a call, the client receives a 500. A second
// call, or a call after the connection has closed, has no effect.
using Responder = std::function<void(Response)>;
// Handles one request and answers it through the Responder. The server calls it on its own thread,
// and only with a complete request that is valid HTTP and within the limits of ServerOptions. If
// the handler throws a std::exception before responding, the client receives a 500.
using Handler = std::function<void(Request, Responder)>;

// Delivers the decision of an Authenticator about one request. Call one of the methods once, on the
// server's thread, either inside the Authenticator or later. If all copies are destroyed without a
// call, the client receives a 500.
class Admission {
 public:
  // Only the server calls this.
  explicit Admission(std::shared_ptr<Exchange> exchange) : exchange_(std::move(exchange)) {}

  // Lets the server read the body and call the Handler, with `auth_context` in
  // Request::auth_context.
  void accept(std::shared_ptr<void> auth_context = nullptr) const;
  // Sends `response` without reading the body. The connection stays open only if the whole request
  // has already arrived.
  void reject(Response response) const;

 private:
  std::shared_ptr<Exchange> exchange_;
};

// Decides whether the server reads the body of `request`, of which only the header has been parsed.
// Runs after the origin check and before "100 Continue" or a WebSocket upgrade. `request` is valid
// until the function returns or uses `admission`, whichever happens first.
using Authenticator = std::function<void(const Request& request, const Admission& admission)>;

// An HTTP/1.1 and HTTP/1.0 server that runs on the caller's single-threaded io_context. Unless
// noted otherwise, call its methods on that thread or before the loop runs. Responses are sent in
// request order, because a connection's next request is processed only after the previous response
// has been written.
//
// The server rejects invalid requests without calling the handler; the table in
// test/net/http/header_parser_test.cpp lists the cases and their statuses. A body must have either
// a Content-Length or chunked encoding. A request with both, or with any other Transfer-Encoding,
// receives 400.
class Server {
 public:
  // The implementation, shared with the connections. Defined in server_state.hpp.
  struct State;

  // Creates a server that is not listening yet. Servers that are given the same `rejections` count
  // and log them together. `loop` must outlive the server.
  Server(boost::asio::io_context& loop,
         ServerOptions options,
         Handler handler,
         std::shared_ptr<RejectionLog> rejections = std::make_shared<RejectionLog>());
  // Closes all connections immediately.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Sets the function that authenticates each request. Without one, all requests are accepted.
  void set_authenticator(Authenticator authenticator);

  // Registers `path` as a WebSocket endpoint. `handler` receives ownership of each connection after
  // its handshake. Requests to `path` that are not WebSocket upgrades receive 426.
  void on_websocket(std::string path, std::function<void(std::unique_ptr<WebSocket>)> handler);

  // Registers `handler` to take over connections that begin with the HTTP/2 connection preface (RFC
  // 9113 §3.4), and makes the server prefer HTTP/2 in ALPN. An Upgrade header has no effect.
  void on_http2(std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)> handler);

  // Starts accepting connections on `address`, in addition to earlier addresses, and returns the
  // port that is bound. Throws std::runtime_error with a message for the operator on failure. May
  // block on a DNS lookup, so call it before the loop runs.
  std::uint16_t listen(const net::ListenAddress& address);
  // Listens on a TCP address. An empty host means all interfaces, and port 0 picks a free port.
  void listen(const std::string& host, std::uint16_t port);
  // Starts accepting connections from a duplicate of `socket`. Each connection goes to whichever
  // server accepts it first. Throws std::runtime_error on failure.
  void share_listener(const net::ListeningSocket& socket);
  // Sets what happens to the HTTP/2 connections of gRPC clients; see net/http2/connection.hpp.
  void set_grpc_policy(ConnectionPolicy policy);
  // Returns the port of the server's first address. Requires: the server is listening.
  std::uint16_t port() const;

  // Shuts down gracefully: stops accepting, closes idle connections and WebSockets, calls
  // Response::on_shutdown, and gives requests in flight up to `grace` to finish before closing
  // their connections. Calls `done` once, on the loop, after the last connection has closed.
  void stop(Duration grace, std::function<void()> done);
  // Stops accepting and closes all connections immediately, without answering pending requests.
  void close();

  // Returns the number of open connections of all servers that share the budget. Thread-safe.
  std::size_t connections() const;
  // Returns the number of requests that have been passed to a handler and not answered yet, on all
  // servers that share the budget. Thread-safe.
  std::size_t in_flight_requests() const;
  // Returns the total size of the bodies of those requests. Thread-safe.
  std::size_t in_flight_bytes() const;
  // Returns how many connections and requests were rejected for lack of capacity, summed over the
  // servers that share the RejectionLog. Thread-safe.
  std::uint64_t rejections() const;

  // Returns the latency histograms of this server alone. Any thread may take a snapshot of them.
  const LatencyMetrics& latencies() const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace graftd::http
