#pragma once

#include "net/auth/auth_service.hpp"
#include "net/auth/callbacks.hpp"
#include "net/auth/hash_jobs.hpp"
#include "net/auth/open_streams.hpp"
#include "net/auth/secret_cache.hpp"
#include "net/auth/state_sync.hpp"
#include "net/auth/token_extender.hpp"
#include "net/auth/update_queue.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace graftd::auth {

class AuthContext;

// A token together with its plaintext secret, as it is returned to the client that requested it.
// The secret cannot be recovered from the auth state later.
struct IssuedToken {
  std::string id;
  std::string bearer_token;  // "ID.SECRET"
  AccessToken stored;        // The entry in AuthState::tokens.
};

// One server thread's only path to the replica. A client's request takes it through
// AuthContext::authorize_and_send(), and so never without an authorization decision. The requests
// that the node makes for itself each have a method here or in StateSync. The AuthContexts of the
// thread also find here the objects that they share.
//
// Not thread-safe: only its own thread may call it, and its `done` callbacks run on that thread.
// Call HashQueue::stop() before destroying it, because hash jobs refer to it.
class Authorizer {
 public:
  // How long a request without a timeout of its own waits for the node to recover.
  static constexpr Duration startup_timeout = std::chrono::seconds(5);

  // Creates the authorizer for one thread. `service` must outlive it.
  Authorizer(AuthService& service, Callbacks callbacks)
      : service_(service), callbacks_(std::move(callbacks)) {}

  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  // Returns the service that holds the node's users, roles, tokens and audit log for all threads.
  AuthService& service() { return service_; }

  // These call the Callbacks of the same names.
  Instant now() const { return callbacks_.now(); }

  WallInstant wall_now() const { return callbacks_.wall_now(); }

  void post(std::function<void()> task) const { callbacks_.post(std::move(task)); }

  // Returns the newest auth state that this node knows, without contacting the leader. The
  // reference is valid until the next call of this function.
  const ActiveAuthState& current_state();

  // Implements AuthContext::authorize_and_send() for `client`, by starting a Submission.
  void submit(std::shared_ptr<AuthContext> client,
              kv::Request&& request,
              Instant deadline,
              RequestOrigin&& origin,
              ResponseCallback&& done);

  // Reads changes for the watch feed, which serves all users and checks their permissions itself.
  void read_changes(kv::WatchRequest request, Duration timeout, ResponseCallback done) {
    callbacks_.send_to_replica(std::move(request), now() + timeout, {}, std::move(done));
  }

  // Loads values that the client of `account` has been allowed to read. The request waits for its
  // turn for as long as the client does.
  void load_values(std::vector<kv::Value> values,
                   std::shared_ptr<net::ClientAccount> account,
                   ResponseCallback done) {
    callbacks_.send_to_replica(
        kv::ValuesRequest{std::move(values)},
        now() + std::chrono::hours(1),
        {.op_id = {}, .account = std::move(account), .purpose = RequestPurpose::urgent_page},
        std::move(done));
  }

  // Passes `done` a response with this member's term and revisions and an empty member list, or an
  // error. It needs no leader, but fails until the node has loaded its data.
  void read_header(Instant deadline, ResponseCallback done);

  // Schedules `done` to run on this thread with `error` as the response. As with a response from
  // the replica, `done` never runs before this call returns.
  void post_error(kv::Error error, ResponseCallback done);

  // Records the use of tokens by open streams, and writes pending extensions. Call it about once a
  // second.
  void on_tick();

  // ---- What the AuthContexts of this thread share ----

  StateSync& state_sync() { return state_sync_; }

  UpdateQueue& updates() { return updates_; }

  SecretCache& secrets() { return secrets_; }

  HashJobs& hash_jobs() { return hash_jobs_; }

  TokenExtender& token_extender() { return token_extender_; }

  OpenStreams& streams() { return streams_; }

 private:
  AuthService& service_;
  const Callbacks callbacks_;
  std::shared_ptr<const ActiveAuthState> current_state_;
  std::uint64_t generation_ = 0;  // Of current_state_, or older.
  StateSync state_sync_{service_, callbacks_};
  SecretCache secrets_;
  HashJobs hash_jobs_{service_.hash_queue(), callbacks_};
  UpdateQueue updates_{callbacks_};
  TokenExtender token_extender_{service_, state_sync_, callbacks_};
  OpenStreams streams_;
};

}  // namespace graftd::auth
