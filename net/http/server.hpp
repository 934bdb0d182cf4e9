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

namespace boost::asio {
class io_context;
}

namespace graftd {

class Certificates;
class WebSocket;
class HttpTenant;
struct HttpTakeover;

struct WebSocketOptions {
  // A longer message ends the connection (code 1009).
  std::size_t message_bytes_max = 64 << 10;
  // What send_text may pile up behind a slow reader; at the limit it refuses.
  std::size_t buffered_bytes_max = 4 << 20;
  // A ping goes out after half of this without a byte from the other side; at the end of it the
  // connection is closed. A reader that has stopped reading is found out the same way.
  Duration idle_timeout = std::chrono::seconds(30);
};

struct TurnedAway {
  std::string remote;
  std::string what;  // "a connection", "a request"
  std::string why;   // a part of a sentence, in which "it" is the other end
};

struct HttpServerOptions {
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
  std::size_t refused_bytes_max = 64 << 20;
  // Another limit for some paths; nothing: the limit above. 0: the path takes no body, and POST and
  // PUT to it need no Content-Length.
  std::function<std::optional<std::size_t>(const std::string& path)> body_bytes_max_of;
  // WebSockets count. The next one takes the place of the one that has asked nothing for longest,
  // if that is a while; else it is told 429 and closed.
  std::size_t connections_max = 16'384;
  Duration gives_way_after = std::chrono::seconds(1);
  // From the end of the header until the answer is written: 429 beyond.
  std::size_t in_flight_requests_max = 4096;
  // Bodies received and answers not written yet, over all connections: 429 beyond.
  std::size_t in_flight_bytes_max = 256 << 20;
  // Of answers that clients do not take, over all connections. Beyond it, who has taken nothing for
  // longest is cut off.
  std::size_t untaken_bytes_max = 64 << 20;

  // What is answered although others are told 429: health checks and administration, so that a
  // crowd hides neither. Empty: nothing is.
  std::function<bool(const std::string& path)> goes_first;
  // Beyond connections_max, for one request each that goes first. At this limit the oldest that has
  // not sent a whole request makes room.
  std::size_t connections_reserved = 64;
  // Beyond in_flight_bytes_max, for the bodies of requests that go first.
  std::size_t bytes_reserved = 4 << 20;
  // Told that clients are refused, at most once a minute; from any thread that serves.
  std::function<void(const std::string& sentence)> say;

  // From the first byte (of a new connection: from the start) to the end of the header: 408.
  Duration header_timeout = std::chrono::seconds(5);
  // From the first byte to the end of the body: 408.
  Duration request_timeout = std::chrono::seconds(10);
  // Without a byte of a body that has begun: 408. It holds memory that others want.
  Duration body_pause_max = std::chrono::seconds(5);
  // Between requests: the connection is closed.
  Duration idle_timeout = std::chrono::seconds(60);
  // For the client to take a whole answer: the connection is closed.
  Duration write_timeout = std::chrono::seconds(30);
  // After an accept that failed for want of descriptors or memory.
  Duration accept_backoff = std::chrono::milliseconds(100);

  // The highest HttpResponse::route of the handler; answers are counted and timed for each.
  std::size_t routes = 0;

  // Part of every answer, refusals included.
  HttpHeaders answer_headers;

  // Asked before a handler and before an upgrade: 403 or 421.
  GuardOptions guard;
  // Asked next, before the body is read: a refusal, or nothing. Empty: everybody is let in.
  std::function<std::optional<HttpResponse>(const HttpRequest& head)> admit;

  WebSocketOptions websocket;

  // Null: no TLS. The handshake is within header_timeout.
  std::shared_ptr<Certificates> certificates;
  bool requires_client_certificate = false;  // a TLS handshake without one fails

  // For an audit: of those that the guard or TLS has refused, of whom no handler learns. Not of who
  // only hangs up. From any thread that serves; may be empty.
  std::function<void(const TurnedAway&)> on_turned_away;
};

// What counts towards the limits. Servers on one port have it in common; each of them may go over
// a limit by one request when several look at once.
struct HttpLoad {
  std::atomic<std::size_t> connections = 0;
  std::atomic<std::size_t> in_flight_requests = 0;
  std::atomic<std::size_t> in_flight_bytes = 0;
  std::atomic<std::size_t> untaken_bytes = 0;
  Refusals refusals;
};

// Called once, from the loop thread, at once or later. When all copies are gone and none was
// called, the client gets a 500; a second call does nothing, nor does one after the connection has
// ended.
using HttpRespond = std::function<void(HttpResponse)>;
// Gets only whole requests that keep the rules of HTTP and of the options.
using HttpHandler = std::function<void(HttpRequest, HttpRespond)>;

// HTTP/1.1 (and 1.0) on the caller's io_context, which one thread runs; all calls come from that
// thread, or before it runs. Answers leave in the order of the requests: the next request of a
// connection is read when the answer to the one before is written.
//
// What it refuses by itself, and how, is the table in test/net/http/header_parser_test.cpp. A body
// has a Content-Length or comes in chunks, and both together are answered 400; any other
// Transfer-Encoding is answered 501.
class HttpServer {
 public:
  struct State;

  HttpServer(boost::asio::io_context& loop,
             HttpServerOptions options,
             HttpHandler handler,
             std::shared_ptr<HttpLoad> load = std::make_shared<HttpLoad>());
  // Ends all connections at once.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // GET upgrades to this path.
  void on_websocket(std::string path, std::function<void(std::unique_ptr<WebSocket>)> handler);

  // Connections that begin as HTTP/2 does (RFC 9113 §3.4), without an upgrade, go to `take`.
  void on_http2(std::function<std::shared_ptr<HttpTenant>(HttpTakeover)> take);

  // Port 0 takes a free one. Throws std::runtime_error that says where, why and what to do.
  // Resolves names, so it may block; call it before the loop runs.
  void listen(const std::string& host, std::uint16_t port);
  // At the socket at which `first` listens: whichever of them is free takes a connection. Throws
  // std::runtime_error.
  void listen_beside(const HttpServer& first);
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
  std::uint64_t refusals() const;

  // Of this server alone; any thread may read them.
  const HttpTimes& times() const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace graftd
