#pragma once

#include "net/loop/mailbox.hpp"
#include "net/peers/network.hpp"

#include <boost/asio/io_context.hpp>

#include <atomic>
#include <cstddef>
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
// than Limits::queue_bytes_max wait for either thread, further messages are dropped. on_drop may
// get a message without its body.
//
// Use it only on the owner's thread. That loop must not run again after this object is destroyed.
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

  // Like Network::send(). Does not wait for the network's thread, which gets the message with the
  // next flush(), or else once the owner's loop has run the handlers that are ready.
  void send(raft::Message message);

  // Passes the messages that were sent so far to the network's thread.
  void flush() { to_network_.flush(); }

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
  Callbacks make_network_callbacks();
  void run_on_network(net::Mailbox::Task task);
  // Queues `task`, which holds about `bytes` of memory, unless twice the limit is queued.
  template <class Task>
  void offer_to_owner(std::size_t bytes, Task task);

  const Callbacks callbacks_;
  const std::size_t queue_bytes_max_;
  const bool has_thread_;
  bool is_closed_ = false;
  raft::PeerIncarnations peer_incarnations_;  // Belongs to the network's thread.
  boost::asio::io_context loop_{1};           // Unused without a thread, as are the mailboxes.
  net::Mailbox owner_mailbox_;
  net::Mailbox network_mailbox_{loop_};
  net::Outbox to_owner_{loop_, owner_mailbox_};
  net::Outbox to_network_;
  std::atomic<std::size_t> bytes_to_owner_ = 0;
  std::atomic<std::size_t> bytes_to_network_ = 0;
  Network network_;
  std::thread thread_;
};

}  // namespace graftd::peers
