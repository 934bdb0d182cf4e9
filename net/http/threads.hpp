#pragma once

#include "net/http/server.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

// Multithreaded serving: a pool of servers on one port.

namespace graftd::http {

// A snapshot of the metrics of a ServerPool, summed over its servers.
struct ServerStats {
  std::size_t connections = 0;  // Currently open.
  std::size_t in_flight_requests = 0;
  std::size_t in_flight_bytes = 0;  // The bodies of the requests in flight.
  // Total number of connections and requests rejected for lack of capacity.
  std::uint64_t rejections = 0;
  // Response latencies since the start, indexed by LatencyMetrics::index_of().
  std::vector<net::Histogram::Snapshot> latencies;
};

// A group of HTTP servers that share one port and one set of limits, each with its own thread and
// event loop. All threads accept from the same listening socket, so a busy thread leaves new
// connections to the others. A connection stays on the thread that accepted it. Except for stats(),
// call the methods on the thread of the loop that was passed to the constructor.
class ServerPool {
 public:
  // Creates the request handler for the server that runs on `server_loop`. The returned handler is
  // called only on that loop's thread.
  using HandlerFactory = std::function<Handler(boost::asio::io_context& server_loop)>;

  // Creates `threads` servers and calls `make_handler` once for each, on the calling thread. If
  // `threads` is 0, creates a single server that runs on `loop`. Call listen() and then start() to
  // begin serving.
  ServerPool(boost::asio::io_context& loop,
             const ServerOptions& options,
             std::size_t threads,
             const HandlerFactory& make_handler);
  // Stops the threads and closes all connections immediately.
  ~ServerPool();
  ServerPool(const ServerPool&) = delete;
  ServerPool& operator=(const ServerPool&) = delete;

  // Calls `make_authenticator` once per server, with that server's loop, to create the function
  // that authenticates its requests. Call it before start().
  void set_authenticator(
      const std::function<Authenticator(boost::asio::io_context& server_loop)>& make_authenticator);

  // Enables HTTP/2. Calls `make_handler` once per server, with that server's loop, to create the
  // function that takes over its HTTP/2 connections. Call it before start().
  void on_http2(
      const std::function<std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)>(
          boost::asio::io_context& server_loop)>& make_handler);

  // Calls Server::set_grpc_policy() on the thread of each server.
  void set_grpc_policy(ConnectionPolicy policy);

  // Makes all servers accept connections from `socket` too. Throws std::runtime_error on failure.
  // Call it before start().
  void share_listener(const net::ListeningSocket& socket);
  // Listens on a TCP address; port 0 picks a free port.
  void listen(const std::string& host, std::uint16_t port);
  // Returns the port of the first address. Requires: listen() has succeeded.
  std::uint16_t port() const;

  // Returns the current metrics, summed over all servers. Thread-safe.
  ServerStats stats() const;

  // Starts the server threads, which handle no request before this call. Does nothing if the pool
  // has no threads of its own.
  void start();

  // Shuts down all servers gracefully, giving requests in flight up to `grace` to finish. Calls
  // `done` once, on the constructor's loop, after the last connection has closed.
  void stop(Duration grace, std::function<void()> done);

 private:
  struct Shard;

  boost::asio::io_context& loop_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::size_t draining_count_ = 0;
  std::function<void()> on_drained_;
};

}  // namespace graftd::http
