#include "net/peers/network_thread.hpp"

#include "net/peers/stream.hpp"
#include "net/thread.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>

#include <deque>
#include <mutex>
#include <string>

namespace graftd::peers {

// Passes tasks to an event loop, in order. Tasks that arrive together run in one handler, so that a
// burst of messages shares one log write or one socket write. Thread-safe.
class NetworkThread::Mailbox : public std::enable_shared_from_this<Mailbox> {
 public:
  Mailbox(boost::asio::io_context& loop, std::size_t bytes_max)
      : loop_(loop), bytes_max_(bytes_max) {}

  // Returns false if tasks that can be dropped should be.
  bool has_room() const {
    const std::lock_guard lock(mutex_);
    return bytes_ < bytes_max_;
  }

  // Queues `task`, which holds about `bytes` of memory. Does nothing after close().
  void push(std::function<void()> task, std::size_t bytes = 0) {
    const std::lock_guard lock(mutex_);
    if (!is_closed_) {
      tasks_.emplace_back(std::move(task), bytes + task_overhead_bytes);
      bytes_ += tasks_.back().second;
      if (!std::exchange(is_scheduled_, true)) {
        schedule();
      }
    }
  }

  // Discards the queued tasks.
  void close() {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    tasks_.clear();
  }

 private:
  static constexpr std::size_t task_overhead_bytes = 256;
  static constexpr int tasks_per_handler_max = 256;

  void schedule() {
    boost::asio::post(loop_, [self = shared_from_this()] { self->run(); });
  }

  void run() {
    for (int count = 0; count < tasks_per_handler_max; ++count) {
      std::unique_lock lock(mutex_);
      if (tasks_.empty()) {
        is_scheduled_ = false;
        return;
      }
      const auto [task, bytes] = std::move(tasks_.front());
      tasks_.pop_front();
      bytes_ -= bytes;
      lock.unlock();
      task();
    }
    schedule();
  }

  boost::asio::io_context& loop_;
  const std::size_t bytes_max_;
  mutable std::mutex mutex_;
  std::deque<std::pair<std::function<void()>, std::size_t>> tasks_;  // With their sizes.
  std::size_t bytes_ = 0;
  bool is_scheduled_ = false;
  bool is_closed_ = false;
};

NetworkThread::NetworkThread(boost::asio::io_context& owner_loop,
                             bool has_thread,
                             raft::Identity identity,
                             raft::PeerIncarnations peer_incarnations,
                             const Limits& limits,
                             Callbacks callbacks,
                             std::shared_ptr<tls::Certificates> certificates)
    : callbacks_(std::move(callbacks)),
      peer_incarnations_(std::move(peer_incarnations)),
      loop_(has_thread ? std::make_unique<boost::asio::io_context>(1) : nullptr),
      to_owner_(loop_ ? std::make_shared<Mailbox>(owner_loop, limits.queue_bytes_max) : nullptr),
      to_network_(loop_ ? std::make_shared<Mailbox>(*loop_, limits.queue_bytes_max) : nullptr),
      network_(loop_ ? *loop_ : owner_loop,
               std::move(identity),
               limits,
               make_network_callbacks(),
               std::move(certificates)) {
  if (loop_) {
    thread_ = net::start_background_thread("peers", [this] {
      const auto work = boost::asio::make_work_guard(*loop_);
      loop_->run();
    });
  }
}

NetworkThread::~NetworkThread() {
  close();
  if (loop_) {
    to_network_->close();
    loop_->stop();
    thread_.join();
  }
}

Callbacks NetworkThread::make_network_callbacks() {
  Callbacks result = callbacks_;
  result.last_incarnation_of = [this](const NodeId& peer, StorageId storage_id) {
    const auto known = peer_incarnations_.find(peer);
    return known != peer_incarnations_.end() && known->second.storage_id == storage_id
               ? std::optional(known->second.incarnation)
               : std::nullopt;
  };
  if (!loop_) {
    return result;
  }
  // Reports that anyone on the network can cause are dropped while the owner is behind.
  const auto relay = [this](const auto& callback, bool can_drop) {
    return [this, &callback, can_drop](const auto&... arguments) {
      if (!can_drop || to_owner_->has_room()) {
        to_owner_->push([&callback, arguments...] { callback(arguments...); });
      }
    };
  };
  result.on_link = relay(callbacks_.on_link, false);
  result.on_fault = relay(callbacks_.on_fault, false);
  result.on_handshake = relay(callbacks_.on_handshake, false);
  result.on_superseded = relay(callbacks_.on_superseded, false);
  result.on_unknown_dialer = relay(callbacks_.on_unknown_dialer, true);
  result.on_auth_failure = relay(callbacks_.on_auth_failure, true);
  result.on_drop = [this](const raft::Message& message, const std::string& reason) {
    if (to_owner_->has_room()) {
      to_owner_->push([this, message, reason] { callbacks_.on_drop(message, reason); },
                      approximate_message_bytes(message));
    }
  };
  result.on_message = [this](raft::ReceivedMessage received) {
    if (to_owner_->has_room()) {
      const std::size_t bytes = approximate_message_bytes(received.message);
      to_owner_->push(
          [this, received = std::move(received)]() mutable {
            callbacks_.on_message(std::move(received));
          },
          bytes);
    }
  };
  result.on_query = [this](const Query& query, const QueryResponder& respond) {
    // The owner can keep the responder for longer than this object exists.
    const QueryResponder relayed = [mailbox = to_network_, respond](std::string_view body) {
      mailbox->push([respond, text = std::string(body)] { respond(text); });
    };
    if (to_owner_->has_room()) {
      to_owner_->push([this, query, relayed] { callbacks_.on_query(query, relayed); },
                      query.body.size());
    }
  };
  return result;
}

void NetworkThread::run_on_network(std::function<void()> task) {
  loop_ ? to_network_->push(std::move(task)) : task();
}

void NetworkThread::send(raft::Message message) {
  if (!loop_) {
    return network_.send(std::move(message));
  }
  if (!to_network_->has_room()) {
    return callbacks_.on_drop(message, "queue-full");
  }
  const std::size_t bytes = approximate_message_bytes(message);
  to_network_->push(
      [this, message = std::move(message)]() mutable { network_.send(std::move(message)); }, bytes);
}

void NetworkThread::set_peer_incarnations(raft::PeerIncarnations incarnations) {
  run_on_network([this, copy = std::move(incarnations)] { peer_incarnations_ = copy; });
}

void NetworkThread::close() {
  call([](Network& network) { network.close(); });
  if (loop_) {
    to_owner_->close();
  }
}

}  // namespace graftd::peers
