#pragma once

#include "net/clients/cpu_shares.hpp"
#include "net/http/protocol_upgrade.hpp"
#include "net/http/server.hpp"
#include "net/http/socket.hpp"
#include "net/http/websocket.hpp"

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace graftd::http {

class Session;

// The implementation of Server, shared with its connections. It outlives the Server as long as a
// connection has an asynchronous operation pending. Internal to net/http, and used only on the
// server's thread.
struct Server::State : std::enable_shared_from_this<State> {
  // One listening socket. Asio treats it as a TCP socket even if it is a Unix socket, which works
  // as long as its endpoints are not queried.
  struct Listener {
    net::ListenAddress address;
    Acceptor acceptor;
    Timer backoff_timer;  // Delays the next accept after a failure.
  };

  // Stores the arguments of the Server constructor. Does not listen yet.
  State(boost::asio::io_context& io,
        ServerOptions server_options,
        Handler request_handler,
        std::shared_ptr<RejectionLog> rejection_log);

  // Takes ownership of `descriptor`, a socket that listens on `address`, and starts accepting.
  void add_listener(const net::ListenAddress& address, int descriptor);
  // Stops accepting connections on all addresses.
  void close_listeners();
  // Starts an asynchronous accept that completes in on_accept().
  void accept_next(Listener& listener);
  // Starts a session for the accepted socket and accepts again, after a backoff if the process is
  // out of descriptors or memory.
  void on_accept(Listener& listener, boost::system::error_code ec, Socket::TcpSocket socket);
  // Starts sessions for some more connections that are already waiting. Never blocks.
  void accept_waiting(Listener& listener);
  // Creates and starts a Session for a new connection.
  void start_session(const net::ListenAddress& address, Socket::TcpSocket socket);
  // Implements Server::stop(): drains the connections for at most `grace`, then calls `done`.
  void stop(Duration grace, std::function<void()> done);
  // Implements Server::close(): stops accepting, cancels the timers and closes all connections.
  void close();
  // Immediately closes all HTTP/1.x, WebSocket and HTTP/2 connections.
  void close_connections();
  // Passes `connection` to http2_handler and keeps a weak reference to the result for shutdown.
  void hand_off_to_http2(ConnectionHandoff connection);
  // Returns the connections that were handed off to HTTP/2 and still exist.
  std::vector<std::shared_ptr<UpgradedConnection>> live_upgraded_connections();

  // Schedules sweep(), which closes timed-out connections, to run after sweep_interval. Does
  // nothing if it is already scheduled.
  void schedule_sweep();
  // Closes the HTTP/1.x connections that have timed out, with a 408 response if a request has
  // partly arrived. Schedules itself again while sessions remain.
  void sweep();

  // Drops the server's references to a session that has closed or switched protocols.
  void remove_session(const std::shared_ptr<Session>& session);
  // Completes a graceful shutdown: if stop() was called and no connections remain, posts the
  // callback that was passed to stop() to the event loop.
  void finish_if_drained();

  boost::asio::io_context& loop;
  net::CpuShares& cpu = boost::asio::use_service<net::CpuShares>(loop);
  const ServerOptions options;
  const std::shared_ptr<net::ClientBudget> budget;  // Never null.
  Handler handler;
  Authenticator authenticator;  // May be empty.
  std::map<std::string, std::function<void(std::unique_ptr<WebSocket>)>, std::less<>>
      websocket_handlers;

  UpgradeHandler http2_handler;
  ConnectionPolicy grpc_policy = ConnectionPolicy::accept;
  std::vector<std::weak_ptr<UpgradedConnection>> upgraded_connections;
  // Expired entries are removed when upgraded_connections reaches this size.
  std::size_t upgraded_prune_size = 0;

  std::list<Listener> listeners;  // Pending operations refer to the elements.
  Timer sweep_timer;
  Timer stop_timer;  // Expires at the end of stop()'s grace period.
  SteadyClock::duration sweep_interval;
  bool sweeping = false;  // True while sweep_timer is armed.

  std::set<std::shared_ptr<Session>> sessions;
  std::set<std::weak_ptr<WebSocket::Session>, std::owner_less<>> websocket_sessions;

  const std::shared_ptr<RejectionLog> rejections;
  LatencyMetrics latencies;
  LoopClock loop_clock;
  // One in this many reads of a new request measures how long the request waited in the kernel. The
  // others skip the measurement, because it costs a system call.
  static constexpr std::uint64_t sample_every = 16;
  std::uint64_t request_reads = 0;         // Counts the reads of new requests, for sampling.
  std::chrono::nanoseconds queue_delay{};  // The latest sample of the wait in the kernel.
  std::size_t connections = 0;             // Of this server only; `budget` has the total.
  std::size_t handling_sessions = 0;       // The sessions that wait for the handler's response.
  bool stopping = false;                   // stop() was called.
  bool closed = false;                     // close() was called.
  std::function<void()> on_drained;        // The callback passed to stop().
};

// Counts one connection as open for as long as this object exists. A Session holds it and passes it
// on when the connection switches to WebSocket or HTTP/2.
class ConnectionSlot {
 public:
  // Counts one more open connection of the server `state`, until this object is destroyed.
  ConnectionSlot(std::shared_ptr<Server::State> state, std::shared_ptr<net::ClientAccount> account);
  // Closes the account. If the server is stopping and this was its last connection, schedules the
  // callback that was passed to Server::stop().
  ~ConnectionSlot();
  ConnectionSlot(const ConnectionSlot&) = delete;
  ConnectionSlot& operator=(const ConnectionSlot&) = delete;

 private:
  std::shared_ptr<Server::State> state_;
  std::shared_ptr<net::ClientAccount> account_;
};

// The following functions are defined in websocket.cpp, so that the server does not depend on
// Beast's WebSocket stream.

// Performs the WebSocket handshake for the upgrade `request` on `socket`, and passes the new
// connection to `handler`. If the handshake is invalid, rejects it and closes the connection
// without calling `handler`. `slot` keeps the connection counted toward the server's limit.
void accept_websocket(const std::shared_ptr<Server::State>& state,
                      std::unique_ptr<ConnectionSlot> slot,
                      Socket socket,
                      const Request& request,
                      std::function<void(std::unique_ptr<WebSocket>)> handler);

// Closes a WebSocket gracefully, with a close frame (code 1001). Does nothing if `session` has
// expired.
void close_websocket(const std::weak_ptr<WebSocket::Session>& session);
// Closes a WebSocket's socket immediately, without a close frame. Does nothing if `session` has
// expired.
void abort_websocket(const std::weak_ptr<WebSocket::Session>& session);

}  // namespace graftd::http
