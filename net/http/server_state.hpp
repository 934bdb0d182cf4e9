#pragma once

#include "net/http/protocol_upgrade.hpp"
#include "net/http/server.hpp"
#include "net/http/socket.hpp"
#include "net/http/websocket.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace graftd {

class HttpSession;

// What the connections of a server share. It outlives the HttpServer for as long as a connection
// has an operation under way.
struct HttpServer::State : std::enable_shared_from_this<State> {
  State(boost::asio::io_context& io,
        HttpServerOptions chosen,
        HttpHandler answerer,
        std::shared_ptr<HttpLoad> counted);

  void listen(const std::string& host, std::uint16_t port);
  void listen_beside(State& first);
  void accept_next();
  void on_accept(boost::system::error_code ec, HttpSocket::Plain socket);
  void welcome(HttpSocket::Plain socket);
  // Ends the connection that has asked nothing for longest. False: none is idle for long.
  bool end_an_idle_one();
  bool has_room_for_guest();
  void end_the_slowest_reader();
  void stop(Duration grace, std::function<void()> done);
  void close();
  void end_connections();
  void give_to_http2(HttpTakeover connection);
  std::vector<std::shared_ptr<HttpTenant>> living_tenants();

  void sweep_later();
  void sweep();

  // A connection is about to end.
  void forget(const std::shared_ptr<HttpSession>& session);
  void finish_if_drained();

  boost::asio::io_context& loop;
  const HttpServerOptions options;
  HttpHandler handler;
  std::map<std::string, std::function<void(std::unique_ptr<WebSocket>)>, std::less<>> websockets;

  HttpTake http2;
  std::vector<std::weak_ptr<HttpTenant>> tenants;

  HttpAcceptor acceptor;
  HttpTimer accept_timer;
  HttpTimer sweep_timer;
  HttpTimer stop_timer;
  HttpClock::duration sweep_interval;
  bool sweeping = false;

  std::set<std::shared_ptr<HttpSession>> sessions;
  // Those of them that have a reserved place, oldest first.
  std::vector<std::shared_ptr<HttpSession>> guests;
  std::set<std::weak_ptr<WebSocket::Session>, std::owner_less<>> websocket_sessions;

  const std::shared_ptr<HttpLoad> load;
  HttpTimes times;
  TurnClock turn;
  // How long requests wait in the kernel until the loop comes to them, by the last that was asked
  // for that. It costs a system call, so only some are.
  static constexpr std::uint64_t sample_every = 16;
  std::uint64_t awaited = 0;
  std::chrono::nanoseconds waited{};
  std::size_t connections = 0;  // of this server alone
  bool stopping = false;
  bool closed = false;
  std::function<void()> when_drained;
};

// One of HttpServerOptions::connections_max, held by a session or by the WebSocket it became.
class ConnectionSlot {
 public:
  explicit ConnectionSlot(std::shared_ptr<HttpServer::State> state);
  ~ConnectionSlot();
  ConnectionSlot(const ConnectionSlot&) = delete;
  ConnectionSlot& operator=(const ConnectionSlot&) = delete;

 private:
  std::shared_ptr<HttpServer::State> state_;
};

// The seam between HttpServer and WebSocket: the server does not see Beast's stream.

// Answers the upgrade in `request` and gives the connection to `handler`; a request that is no
// proper handshake is refused here.
void accept_websocket(const std::shared_ptr<HttpServer::State>& state,
                      std::unique_ptr<ConnectionSlot> slot,
                      HttpSocket socket,
                      const HttpRequest& request,
                      std::function<void(std::unique_ptr<WebSocket>)> handler);

// With goodbye.
void close_websocket(const std::weak_ptr<WebSocket::Session>& session);
// Without.
void end_websocket(const std::weak_ptr<WebSocket::Session>& session);

}  // namespace graftd
