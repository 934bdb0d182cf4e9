#pragma once

#include "core/replica/effects.hpp"
#include "net/auth/auth_service.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::auth {

class AuthContext;

// Metadata that accompanies a client's request to the replica, for tracing, latency metrics and
// authorization.
struct RequestOrigin {
  std::string op_id;      // The client's trace ID (X-Graftd-Trace); may be empty.
  Instant received_at{};  // When the first byte arrived; 0 means now.
  // Set by AuthContext when it allows the request. Lets the replica reject the request if the users
  // and roles have changed since then.
  std::optional<kv::AuthGuard> guard{};
};

// Receives the response to a replica request, which may be an error. Called once per request.
using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

// The outcome of an authentication or authorization step: nullopt on success, otherwise the error
// for the client.
using AuthResult = std::optional<kv::Error>;
// Receives the outcome of an asynchronous auth step: nullopt on success, otherwise the error.
using AuthCallback = std::function<void(const AuthResult&)>;

// The functions through which an Authorizer reaches the clocks, the replica and its own thread.
struct Callbacks {
  std::function<Instant()> now;           // The monotonic clock, for deadlines.
  std::function<WallInstant()> wall_now;  // The wall clock, for token expiry.
  // Passes a request to the replica. The response callback must run later, on the Authorizer's
  // thread.
  std::function<void(kv::Request&&, Instant deadline, RequestOrigin&&, ResponseCallback&&)> submit;
  // Schedules a task on the Authorizer's thread. Must be callable from any thread.
  std::function<void(std::function<void()>)> post;
};

// A token together with its plaintext secret, as it is returned to the client that requested it.
// The secret cannot be recovered from the auth state later.
struct IssuedToken {
  std::string id;
  std::string bearer_token;  // "ID.SECRET"
  AccessToken stored;        // The entry in AuthState::tokens.
};

// The entry point through which one server thread submits client requests to the replica. It also
// holds what the AuthContexts of that thread share: a snapshot of the auth state, caches of
// verified secrets and login tokens, and the open streams.
//
// Not thread-safe: only its own thread may call it, and its `done` callbacks run on that thread.
// Call AuthService::stop_hash_worker() before destroying it, because hash jobs refer to it.
class Authorizer {
 public:
  // How long try_refresh_state() waits for the leader to confirm the auth state.
  static constexpr Duration refresh_timeout = std::chrono::seconds(1);
  // Maximum number of try_refresh_state() calls in flight. Further calls fail with `busy`.
  static constexpr std::size_t pending_refreshes_max = 256;

  // Creates the authorizer for one thread. `service` must outlive it.
  Authorizer(AuthService& service, Callbacks callbacks)
      : service_(service), callbacks_(std::move(callbacks)) {}

  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  // Returns the service that holds the node's users, roles, tokens and audit log for all threads.
  AuthService& service() { return service_; }

  // Returns the functions through which this object reads the clocks, submits requests to the
  // replica and posts tasks to its own thread.
  const Callbacks& callbacks() const { return callbacks_; }

  // Returns the newest auth state that this node knows, without contacting the leader. The
  // reference is valid until the next call of this function.
  const ActiveAuthState& current_state();

  // Returns true if every client is allowed, so that submit() needs no AuthContext. That is the
  // case while TLS is disabled and this node has never seen stored users, roles or tokens.
  bool can_skip_auth() const {
    return service_.tls_mode() == TlsMode::disabled && service_.revision() == Revision{};
  }

  // Authorizes `request` for the client of `auth_context` and passes it to the replica. `done` runs
  // later with the response; a denied request gets a kv::Error and has no effect.
  //
  // `auth_context` must have been authenticated. It may be null while can_skip_auth() is true,
  // which skips authorization. Only routes that require admin, such as backup, can access the key
  // that stores the auth state. A lease that the request grants without an ID gets a random one.
  void submit(AuthContext* auth_context,
              kv::Request&& request,
              Instant deadline,
              RequestOrigin&& origin,
              ResponseCallback&& done);
  // Schedules `done` to run on this thread with `error` as the response. As with a response from
  // the replica, `done` never runs before this call returns.
  void post_error(kv::Error error, ResponseCallback done);

  // ---- Refreshing the auth state ----

  // Brings this node's copy of the users, roles and tokens up to date with a linearizable read, and
  // then calls AuthService::mark_caught_up(). `done` receives nullopt on success, or an error such
  // as `no_quorum` if the read fails or does not finish by `deadline`.
  void refresh_state(Instant deadline, AuthCallback done);
  // Brings this node's copy of the users, roles and tokens up to date with a linearizable read.
  // Unlike refresh_state(), it limits time and concurrency, so unauthenticated clients may trigger
  // it. `done` receives nullopt on success, an error after at most refresh_timeout, or `busy` at
  // once if pending_refreshes_max calls are in flight.
  void try_refresh_state(AuthCallback done);

  // ---- Secrets ----

  // Returns whether `secret` matches the token hash `hash`, using only the cache of verified
  // secrets. Returns nullopt if nothing is cached for `hash`; call verify_secret() then.
  std::optional<bool> check_cached_secret(std::string_view secret, const std::string& hash) const;
  // Checks the token secret `secret` against `hash` on the hash worker thread, and caches a match.
  // `done` receives nullopt once the check has run, or `busy` if the hash queue is full. `done`
  // does not receive the verdict: call check_cached_secret(), which returns true after a match.
  void verify_secret(const std::string& secret, const std::string& hash, AuthCallback done);

  // Runs `job` on the hash worker thread, then calls `done` with nullopt on this thread. If the
  // queue is full, calls `done` at once with `busy` and does not run `job`.
  void run_hash_job(AuthService::HashPriority priority,
                    std::function<void()> job,
                    AuthCallback done);

  // Returns this thread's reusable login tokens, by user name. etcd clients log in on every
  // connection, so log_in() returns a cached token instead of writing a new one each time.
  std::map<std::string, IssuedToken>& login_token_cache() { return login_token_cache_; }

  // ---- Streams ----

  // Registers the context of a long-lived request, such as a watch, with reauthorize_streams().
  // Holds only a weak reference, so the context needs no deregistration.
  void register_stream(const std::shared_ptr<AuthContext>& auth_context);
  // Checks every registered stream against the current auth state, and runs the on_access_revoked()
  // callback of each one that is denied. Call it after each change of the auth state.
  void reauthorize_streams();

 private:
  AuthService& service_;
  const Callbacks callbacks_;
  std::shared_ptr<const ActiveAuthState> current_state_;
  std::size_t pending_refreshes_ = 0;

  // The verified secrets of existing tokens, by their hashes.
  std::map<std::string, std::string> verified_secrets_;
  // The callbacks that wait for a verification, by the concatenation of hash and secret.
  std::map<std::string, std::vector<AuthCallback>> pending_verifications_;
  std::map<std::uint64_t, AuthCallback> hash_job_callbacks_;  // By job ID.
  std::uint64_t last_job_id_ = 0;
  std::map<std::string, IssuedToken> login_token_cache_;

  std::vector<std::weak_ptr<AuthContext>> streams_;
  // The size of streams_ after expired entries were last removed.
  std::size_t streams_after_prune_ = 0;
};

}  // namespace graftd::auth
