#pragma once

#include "cmd/node/log/operator_log.hpp"
#include "cmd/node/log/sd_notify.hpp"
#include "cmd/node/serving/callbacks.hpp"
#include "cmd/node/serving/client_server.hpp"
#include "core/replica/replica_loop.hpp"
#include "net/peers/network_thread.hpp"
#include "net/sinks/stream.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <optional>

namespace graftd::node {

// Stops a running node in order: lets the requests in progress finish, emits the last events,
// closes the peer connections and stops the event loop. Each wait has a time limit.
//
// The first stop decides the exit code, and overrides a restart. Use it only on the loop's thread.
class Shutdown {
 public:
  // The components to stop. They must outlive this object.
  struct Components {
    boost::asio::io_context& loop;
    ClientServer& client_server;
    replica::Loop& replica_loop;
    peers::NetworkThread& peers;
    sinks::EventStream& events;
    nodelog::OperatorLog& operator_log;
    nodelog::SystemdNotifier& systemd;
  };

  // Does not stop anything yet. stop_gracefully() uses `submit` to request a leadership transfer
  // from the replica, and waits for at most twice `election_timeout` for it.
  Shutdown(Components components, SubmitFunction submit, Duration election_timeout);

  // Stops with exit code 0. A leader first transfers its leadership, so that the other members
  // need not wait for an election timeout (thesis §3.10).
  void stop_gracefully();

  // Begins to stop the node with `exit_code`, without a leadership transfer. Returns immediately;
  // the event loop stops once the requests in progress have finished or timed out.
  void stop(int exit_code);

  // Begins to stop a node that will run again in this process, for example to join another cluster.
  // Unlike stop(), it does not notify systemd or log that the node is stopping. `reason` is that
  // of the `node.stop` event.
  void stop_for_restart(const char* reason = "asked");

  // Returns true once the node has begun to stop. It is still false during the leadership transfer
  // with which stop_gracefully() begins.
  bool in_progress() const { return state_ != State::running; }

  // Returns the code passed to the first stop(), or nullopt after only stop_for_restart().
  std::optional<int> exit_code() const {
    return state_ == State::restarting ? std::nullopt : std::optional(exit_code_);
  }

 private:
  enum class State : std::uint8_t { running, exiting, restarting };

  void drain(const char* reason);
  void finish();

  const Components components_;
  const SubmitFunction submit_;
  const Duration transfer_timeout_;
  boost::asio::steady_timer write_timer_;
  State state_ = State::running;
  int exit_code_ = 0;
};

}  // namespace graftd::node
