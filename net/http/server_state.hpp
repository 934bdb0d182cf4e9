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

namespace graftd::http {

class Session;

// What the connections of a server share. It outlives the HttpServer for as long as a connection
// has an operation under way.
struct Server::State : std::enable_shared_from_this<State> {
  State(boost::asio::io_context& io,
        ServerOptions server_options,
        Handler request_handler,
        std::shared_ptr<Load> shared_load);

  void listen(const std::string& host, std::uint16_t port);
  void share_listener(State& primary);
  void accept_next();
  void on_accept(boost::system::error_code ec, Socket::TcpSocket socket);
  void start_session(Socket::TcpSocket socket);
  // Ends the connection that has asked nothing for longest. False: none is idle for long.
  bool evict_idle_session();
  bool acquire_reserved_slot();
  void evict_slowest_reader();
  void stop(Duration grace, std::function<void()> done);
  void close();
  void close_connections();
  void hand_off_to_http2(ConnectionHandoff connection);
  std::vector<std::shared_ptr<UpgradedConnection>> live_upgraded_connections();

  void schedule_sweep();
  void sweep();

  // A connection is about to end.
  void remove_session(const std::shared_ptr<Session>& session);
  void finish_if_drained();

  boost::asio::io_context& loop;
  const ServerOptions options;
  Handler handler;
  std::map<std::string, std::function<void(std::unique_ptr<WebSocket>)>, std::less<>>
      websocket_handlers;

  UpgradeHandler http2_handler;
  std::vector<std::weak_ptr<UpgradedConnection>> upgraded_connections;

  Acceptor acceptor;
  Timer accept_timer;
  Timer sweep_timer;
  Timer stop_timer;
  SteadyClock::duration sweep_interval;
  bool sweeping = false;

  std::set<std::shared_ptr<Session>> sessions;
  // Those of them that have a reserved place, oldest first.
  std::vector<std::shared_ptr<Session>> reserved_sessions;
  std::set<std::weak_ptr<WebSocket::Session>, std::owner_less<>> websocket_sessions;

  const std::shared_ptr<Load> load;
  LatencyMetrics latencies;
  LoopClock loop_clock;
  // How long requests wait in the kernel until the loop comes to them, by the last that was asked
  // for that. It costs a system call, so only some are.
  static constexpr std::uint64_t sample_every = 16;
  std::uint64_t request_reads = 0;
  std::chrono::nanoseconds queue_delay{};
  std::size_t connections = 0;  // of this server alone
  bool stopping = false;
  bool closed = false;
  std::function<void()> on_drained;
};

// One of HttpServerOptions::connections_max, held by a session or by the WebSocket it became.
class ConnectionSlot {
 public:
  explicit ConnectionSlot(std::shared_ptr<Server::State> state);
  ~ConnectionSlot();
  ConnectionSlot(const ConnectionSlot&) = delete;
  ConnectionSlot& operator=(const ConnectionSlot&) = delete;

 private:
  std::shared_ptr<Server::State> state_;
};

// The seam between HttpServer and WebSocket: the server does not see Beast's stream.

// Answers the upgrade in `request` and gives the connection to `handler`; a request that is no
// proper handshake is refused here.
void accept_websocket(const std::shared_ptr<Server::State>& state,
                      std::unique_ptr<ConnectionSlot> slot,
                      Socket socket,
                      const Request& request,
                      std::function<void(std::unique_ptr<WebSocket>)> handler);

// With goodbye.
void close_websocket(const std::weak_ptr<WebSocket::Session>& session);
// Without.
void abort_websocket(const std::weak_ptr<WebSocket::Session>& session);

}  // namespace graftd::http
