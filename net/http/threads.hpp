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

namespace graftd::http {

// What people who watch a server want to know: now, and since its start.
struct ServerStats {
  std::size_t connections = 0;
  std::size_t in_flight_requests = 0;
  std::size_t in_flight_bytes = 0;
  std::uint64_t rejections = 0;                     // for want of room
  std::vector<net::Histogram::Snapshot> latencies;  // see HttpTimes
};

// HTTP servers on one port, each on a thread of its own, with limits in common; or, with no such
// threads, one server on the caller's loop. Who has a connection keeps it. All threads wait at the
// same listening socket, so that one that is busy leaves new connections to the others.
class ServerPool {
 public:
  // The handler of the server on `own`: called there and by no other thread.
  using HandlerFactory = std::function<Handler(boost::asio::io_context& server_loop)>;

  ServerPool(boost::asio::io_context& loop,
             const ServerOptions& options,
             std::size_t threads,
             const HandlerFactory& make_handler);
  // Ends all connections at once.
  ~ServerPool();
  ServerPool(const ServerPool&) = delete;
  ServerPool& operator=(const ServerPool&) = delete;

  // Who takes what the server on `own` is sent in HTTP/2.
  void on_http2(
      const std::function<std::function<std::shared_ptr<UpgradedConnection>(ConnectionHandoff)>(
          boost::asio::io_context& server_loop)>& make_handler);

  // As HttpServer's; before start().
  void listen(const std::string& host, std::uint16_t port);
  std::uint16_t port() const;

  // From any thread.
  ServerStats stats() const;

  // Lets the threads run: no handler is called before.
  void start();

  // As HttpServer's, from the loop.
  void stop(Duration grace, std::function<void()> done);

 private:
  struct Shard;

  boost::asio::io_context& loop_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::size_t draining_count_ = 0;
  std::function<void()> on_drained_;
};

// What other threads want done by the one that runs an io_context: in the order in which each of
// them has put it, and with one wake-up for all that came since the last one. It bounds nothing:
// who puts work into it must not have more than so much under way.
//
// Outlives the run of its io_context.
class Mailbox {
 public:
  using Task = std::function<void()>;

  explicit Mailbox(boost::asio::io_context& owner);
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  void post(Task task);

 private:
  void run_pending();

  boost::asio::io_context& owner_;
  std::mutex mutex_;
  std::vector<Task> pending_;
  std::vector<Task> spare_;  // of the owner's thread alone
};

}  // namespace graftd::http
