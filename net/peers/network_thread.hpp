#pragma once

#include "net/peers/network.hpp"

#include <boost/asio/io_context.hpp>

#include <functional>
#include <future>
#include <memory>
#include <thread>
#include <type_traits>
#include <utility>

namespace graftd::peers {

// Runs a Network for the Raft thread, optionally on a thread of its own, which then does all
// encoding, checksums, TLS and system calls.
//
// The callbacks run on the owner's event loop, in the order in which the Network made them. If more
// than Limits::queue_bytes_max wait for either thread, further messages are dropped.
//
// Use it only on the owner's thread.
class NetworkThread {
 public:
  // Starts a thread if `has_thread`, and otherwise runs the Network on `owner_loop`, which must
  // outlive this object. All callbacks are required, except that `peer_incarnations` takes the
  // place of last_incarnation_of. The other arguments are those of Network.
  NetworkThread(boost::asio::io_context& owner_loop,
                bool has_thread,
                raft::Identity identity,
                raft::PeerIncarnations peer_incarnations,
                const Limits& limits,
                Callbacks callbacks,
                std::shared_ptr<tls::Certificates> certificates);
  // Calls close(), and joins the thread.
  ~NetworkThread();
  NetworkThread(const NetworkThread&) = delete;
  NetworkThread& operator=(const NetworkThread&) = delete;

  // Like Network::send(). Does not wait for the network's thread.
  void send(raft::Message message);

  // Replaces the incarnations that handshakes report to the peers.
  void set_peer_incarnations(raft::PeerIncarnations incarnations);

  // Calls `function(Network&)` on the network's thread, after the messages that were sent so far,
  // and waits for its result or exception. That thread never blocks, so the wait is short.
  template <class Function>
  auto call(const Function& function) {
    using Result = std::decay_t<std::invoke_result_t<Function, Network&>>;
    auto task = std::make_shared<std::packaged_task<Result()>>(
        [&] { return std::invoke(function, network_); });
    std::future<Result> result = task->get_future();
    run_on_network([task] { (*task)(); });
    return result.get();
  }

  // Like Network::close(). No callback runs afterward.
  void close();

 private:
  class Mailbox;

  Callbacks make_network_callbacks();
  void run_on_network(std::function<void()> task);

  const Callbacks callbacks_;
  raft::PeerIncarnations peer_incarnations_;  // Belongs to the network's thread.
  // Without a thread, these three are null, and calls are direct.
  const std::unique_ptr<boost::asio::io_context> loop_;
  const std::shared_ptr<Mailbox> to_owner_;
  const std::shared_ptr<Mailbox> to_network_;
  Network network_;
  std::thread thread_;
};

}  // namespace graftd::peers
