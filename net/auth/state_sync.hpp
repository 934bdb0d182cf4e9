#pragma once

#include "net/auth/auth_service.hpp"
#include "net/auth/callbacks.hpp"
#include "net/auth/fair_queue.hpp"

#include <cstddef>

namespace graftd::auth {

// Reads the replicated auth state (users, roles and tokens) into the AuthService, and writes it.
// Not thread-safe.
class StateSync {
 public:
  // How long try_refresh() waits for the leader to confirm the auth state.
  static constexpr Duration refresh_timeout = std::chrono::seconds(1);
  // Maximum number of try_refresh() calls that wait for the next read.
  static constexpr std::size_t waiting_refreshes_max = 4096;

  // The arguments must outlive this object.
  StateSync(AuthService& service, const Callbacks& callbacks)
      : service_(service), callbacks_(callbacks) {}

  // Brings this node's state, including the users, roles and tokens, up to date with a linearizable
  // read, which waits until the node has recovered. `done` receives success, or an error such as
  // `quorum_timeout` if the read fails or does not finish by `deadline`.
  void refresh(Instant deadline, OutcomeCallback done);
  // Brings this node's copy of the users, roles and tokens up to date with a linearizable read.
  // Unlike refresh(), it runs one read at a time, and all calls that arrive during a read
  // share the next one, so unauthenticated clients may trigger it. `done` receives success, an
  // error after at most twice refresh_timeout, or `busy` if too many calls are waiting and
  // `requester` has the most.
  void try_refresh(const Requester& requester, OutcomeCallback done);

  // Replaces the auth state `before` with `after` by compare-and-swap. `done`
  // receives the replica's response: a kv::AppliedResponse, or `auth_changed` if another update
  // came first. After a success, `after` is in effect on this node before `done` runs.
  void write(const ActiveAuthState& before,
             const AuthState& after,
             Instant deadline,
             ResponseCallback done);

 private:
  // Starts one read for all waiting try_refresh() calls, unless one is in flight.
  void start_shared_refresh();

  AuthService& service_;
  const Callbacks& callbacks_;
  FairQueue<OutcomeCallback> waiting_refreshes_{waiting_refreshes_max};
  bool is_refreshing_ = false;
};

}  // namespace graftd::auth
