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

// Of a request that a client sent.
struct RequestOrigin {
  std::string op_id;                     // its own id of the operation
  Instant received_at{};                 // when the first byte was there; 0: now
  std::optional<kv::AuthGuard> guard{};  // set by the visit
};

using ResponseCallback = std::function<void(const replica::ClientResponse&)>;

// Nothing: it may go on.
using AuthResult = std::optional<kv::Error>;
using AuthCallback = std::function<void(const AuthResult&)>;

struct Callbacks {
  std::function<Instant()> now;
  std::function<WallInstant()> wall_now;
  std::function<void(kv::Request&&, Instant deadline, RequestOrigin&&, ResponseCallback&&)>
      submit;                                       // the replica
  std::function<void(std::function<void()>)> post;  // from any thread, to that of the gate
};

// "ID.SECRET", as it is told once.
struct IssuedToken {
  std::string id;
  std::string bearer_token;
  AccessToken stored;
};

// What the visits of one thread have in common. Only that thread calls it, and is called back. It
// outlives the work of its warden.
class Authorizer {
 public:
  // How long search() waits for the leader.
  static constexpr Duration refresh_timeout = std::chrono::seconds(1);
  // Unknown tokens that are looked for at the leader at once. More are told to come again.
  static constexpr std::size_t pending_refreshes_max = 256;

  Authorizer(AuthService& service, Callbacks callbacks)
      : service_(service), callbacks_(std::move(callbacks)) {}

  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  AuthService& service() { return service_; }

  const Callbacks& callbacks() const { return callbacks_; }

  // Until the next call.
  const ActiveAuthState& current_state();

  // A node without certificates in a cluster without users: there is nothing to judge.
  bool can_skip_auth() const {
    return service_.tls_mode() == TlsMode::disabled && service_.revision() == Revision{};
  }

  // The replica, for a visit that was admitted; or for nobody (null), while it stands open. What is
  // not allowed is Refused, and not carried out. Only a visit that needs admin reaches the roster:
  // a backup has it.
  void submit(AuthContext* auth_context,
              kv::Request&& request,
              Instant deadline,
              RequestOrigin&& origin,
              ResponseCallback&& done);
  // Later, as the replica does.
  void post_error(kv::Error error, ResponseCallback done);

  // ---- whether the roster is the last one ----

  // Reads it by the leader; or tells why that cannot be.
  void refresh_state(Instant deadline, AuthCallback done);
  // The same for somebody who is not known, and may be in a roster that is on its way here.
  void try_refresh_state(AuthCallback done);

  // ---- secrets ----

  // Whether it is the one that a token's hash was made of. Nothing: not known without try_secret().
  std::optional<bool> check_cached_secret(std::string_view secret, const std::string& hash) const;
  // Then knows_secret() says yes if it is. Refused only when too many wait.
  void verify_secret(const std::string& secret, const std::string& hash, AuthCallback done);

  // `slow` on the warden's thread, then `done` on this one; refused when too many wait.
  void run_hash_job(AuthService::HashPriority priority,
                    std::function<void()> job,
                    AuthCallback done);

  // By user. Clients of etcd log in with each connection: they are given the same token again.
  std::map<std::string, IssuedToken>& login_token_cache() { return login_token_cache_; }

  // ---- streams ----

  // For as long as it lives, it is judged again by each new roster.
  void register_stream(const std::shared_ptr<AuthContext>& auth_context);
  void reauthorize_streams();

 private:
  AuthService& service_;
  const Callbacks callbacks_;
  std::shared_ptr<const ActiveAuthState> current_state_;
  std::size_t pending_refreshes_ = 0;

  std::map<std::string, std::string> verified_secrets_;  // of the roster's tokens, by their hashes
  std::map<std::string, std::vector<AuthCallback>> pending_verifications_;  // by hash and secret
  std::map<std::uint64_t, AuthCallback> hash_job_callbacks_;
  std::uint64_t last_job_id_ = 0;
  std::map<std::string, IssuedToken> login_token_cache_;

  std::vector<std::weak_ptr<AuthContext>> streams_;
  std::size_t streams_after_prune_ = 0;  // when those that have ended were last taken out
};

}  // namespace graftd::auth
