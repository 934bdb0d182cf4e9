#pragma once

#include "net/auth/auth_context.hpp"
#include "net/auth/callbacks.hpp"
#include "net/auth/key_access.hpp"

#include <memory>
#include <utility>

namespace graftd::auth {

// One request of an authenticated client, from the check of its keys to its response. An allowed
// request carries a kv::AuthGuard, and goes around this loop until the replica accepts that guard:
//
//   authorize() -> send() -> on_response() -> respond()
//        ^                        |
//        |                        | the guard is stale
//        |                        v
//        +-- reauthenticate() <- retry()
//
// The loop also ends with a denial, a failed read of the auth state, or the deadline. In each case
// `done` is called exactly once.
//
// Not thread-safe. Must be owned by a shared_ptr; the callback that it waits for keeps it alive.
class Submission : public std::enable_shared_from_this<Submission> {
 public:
  // `send_to_replica` must outlive this object.
  Submission(const SendFunction& send_to_replica,
             std::shared_ptr<AuthContext> context,
             kv::Request&& request,
             Instant deadline,
             RequestOrigin&& origin,
             ResponseCallback&& done)
      : send_to_replica_(send_to_replica),
        context_(std::move(context)),
        request_(std::move(request)),
        deadline_(deadline),
        origin_(std::move(origin)),
        done_(std::move(done)) {}

  // Enters the loop. `done` never runs before this call returns. Call it once.
  void start();

 private:
  void authorize();
  void on_denied(const kv::Error& denial);
  void send();
  void on_response(const replica::ClientResponse& response);
  void retry();
  void reauthenticate();
  void respond(const replica::ClientResponse& response);

  kv::AuthGuard make_guard() const;

  const SendFunction& send_to_replica_;
  const std::shared_ptr<AuthContext> context_;
  kv::Request request_;
  Instant deadline_;
  const RequestOrigin origin_;
  ResponseCallback done_;
  KeyAccess access_;        // The keys and leases of request_.
  Revision auth_revision_;  // The revision of the auth state that allowed the request.
};

}  // namespace graftd::auth
