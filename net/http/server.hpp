#pragma once

#include "core/types.hpp"
#include "net/http/latency_metrics.hpp"
#include "net/http/message.hpp"
#include "net/http/origin_check.hpp"
#include "net/http/rejection_log.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace graftd::tls {
class Certificates;
}

namespace boost::asio {
class io_context;
}

namespace graftd::http {

class WebSocket;
class UpgradedConnection;
struct ConnectionHandoff;

struct WebSocketOptions {
  // A longer message ends the connection (code 1009).
  std::size_t message_bytes_max = 64 << 10;
  // What send_text may pile up behind a slow reader; at the limit it refuses.
  std::size_t buffered_bytes_max = 4 << 20;
  // A ping goes out after half of this without a byte from the other side; at the end of it the
  // connection is closed. A reader that has stopped reading is found out the same way.
  Duration idle_timeout = std::chrono::seconds(30);
};

struct RejectedClient {
  std::string remote;
  std::string subject;  // "a connection", "a request"
  std::string reason;   // a part of a sentence, in which "it" is the other end
};

struct ServerOptions {
  // Request line and headers with the blank line: 431 beyond. Bounds the read buffer as well.
  std::size_t header_bytes_max = 8 << 10;
  // 414 beyond.
  std::size_t target_bytes_max = 4 << 10;
  // 431 beyond.
  std::size_t headers_max = 100;
  // 413 beyond, as soon as a length or a chunk announces it.
  std::size_t body_bytes_max = 8 << 20;
  // What a client that was refused may still send: many read the answer only when they have sent
  // all. It is thrown away, for at most as long as a request may take; beyond, the connection ends.
  std::size_t discard_bytes_max = 64 << 20;
  // Another limit for some paths; nothing: the limit above. 0: the path takes no body, and POST and
  // PUT to it need no Content-Length.
  std::function<std::optional<std::size_t>(const std::string& path)> body_limit_for_path;
  // WebSockets count. The next one takes the place of the one that has asked nothing for longest,
  // if that is a while; else it is told 429 and closed.
  std::size_t connections_max = 16'384;
  Duration idle_eviction_after = std::chrono::seconds(1);
  // From the end of the header until the answer is written: 429 beyond.
  std::size_t in_flight_requests_max = 4096;
  // Bodies received and answers not written yet, over all connections: 429 beyond.
  std::size_t in_flight_bytes_max = 256 << 20;
  // Of answers that clients do not take, over all connections. Beyond it, who has taken nothing for
  // longest is cut off.
  std::size_t unsent_bytes_max = 64 << 20;

  // What is answered although others are told 429: health checks and administration, so that a
  // crowd hides neither. Empty: nothing is.
  std::function<bool(const std::string& path)> is_priority;
  // Beyond connections_max, for one request each that goes first. At this limit the oldest that has
  // not sent a whole request makes room.
  std::size_t connections_reserved = 64;
  // Beyond in_flight_bytes_max, for the bodies of requests that go first.
  std::size_t bytes_reserved = 4 << 20;
  // Told that clients are refused, at most once a minute; from any thread that serves.
  std::function<void(const std::string& message)> logger;

  // From the first byte (of a new connection: from the start) to the end of the header: 408.
  Duration header_timeout = std::chrono::seconds(5);
  // From the first byte to the end of the body: 408.
  Duration request_timeout = std::chrono::seconds(10);
  // Without a byte of a body that has begun: 408. It holds memory that others want.
  Duration body_idle_timeout = std::chrono::seconds(5);
  // Between requests: the connection is closed.
  Duration idle_timeout = std::chrono::seconds(60);
  // For the client to take a whole answer: the connection is closed.
  Duration write_timeout = std::chrono::seconds(30);
  // After an accept that failed for want of descriptors or memory.
  Duration accept_backoff = std::chrono::milliseconds(100);

  // The highest HttpResponse::route of the handler; answers are counted and timed for each.
  std::size_t routes = 0;

  // Part of every answer, refusals included.
  Headers response_headers;

  // Asked before a handler and before an upgrade: 403 or 421.
  OriginCheckOptions origin_check;
  // Asked next, before the body is read: a refusal, or nothing. Empty: everybody is let in.
  std::function<std::optional<Response>(const Request& request)> authenticate;

  WebSocketOptions websocket;

  // Null: no TLS. The handshake is within header_timeout.
  std::shared_ptr<tls::Certificates> certificates;
  bool requires_client_certificate = false;  // a TLS handshake without one fails

  // For an audit: of those that the guard or TLS has refused, of whom no handler learns. Not of who
  // only hangs up. From any thread that serves; may be empty.
  std::function<void(const RejectedClient&)> on_rejected;
};

// What counts towards the limits. Servers on one port have it in common; each of them may go over
// a limit by one request when several look at once.
struct Load {
  std::atomic<std::size_t> connections = 0;
  std::atomic<std::size_t> in_flight_requests = 0;
  std::atomic<std::size_t> in_flight_bytes = 0;
  std::atomic<std::size_t> unsent_bytes = 0;
  RejectionLog rejections;
};

// Called once, from the loop thread, at once or later. When all copies are gone and none was
// called, the client gets a 500; a second call does nothing, nor does one after the connection has
// ended.
using Responder = std::function<void(Response)>;
// Gets only whole requests that keep the rules of HTTP and of the options.
using Handler = std::function<void(Request, Responder)>;

// HTTP/1.1 (and 1.0) on the caller's io_context, which one thread runs; all calls come from that
// thread, or before it runs. Answers leave in the order of the requests: the next request of a
// connection is read when the answer to the one before is written.
//
// What it refuses by itself, and how, is the table in test/net/http/header_parser_test.cpp. A body
// has a Content-Length or comes in chunks, and both together are answered 400; any other
// Transfer-Encoding is answered 501.
class Server {
 public:
  struct State;

  Server(boost::asio::io_context& loop,
         ServerOptions options,
         Handler handler,
         std::shared_ptr<Load> load = std::make_shared<Load>());
  // Ends all connections at once.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // GET upgrades to this path.
  void on_websocket(std::string path, std::function<void(std::unique_ptr<WebSocket>)> handler);

  // Connections that begin as HTTP/2 does (RFC 9113 §3.4), without an upgrade, go to `take`.
  void on_http2(std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)> handler);

  // Port 0 takes a free one. Throws std::runtime_error that says where, why and what to do.
  // Resolves names, so it may block; call it before the loop runs.
  void listen(const std::string& host, std::uint16_t port);
  // At the socket at which `first` listens: whichever of them is free takes a connection. Throws
  // std::runtime_error.
  void share_listener(const Server& primary);
  // After listen.
  std::uint16_t port() const;

  // Takes no more connections, ends idle ones, lets requests under way finish for at most `grace`,
  // then ends the rest; `done` is called once, from the loop.
  void stop(Duration grace, std::function<void()> done);
  // At once; nothing is answered any more.
  void close();

  // Of all servers with the same load.
  std::size_t connections() const;
  std::size_t in_flight_requests() const;
  std::size_t in_flight_bytes() const;
  std::uint64_t rejections() const;

  // Of this server alone; any thread may read them.
  const LatencyMetrics& latencies() const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace graftd::http
