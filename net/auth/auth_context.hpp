#pragma once

#include "net/auth/authorizer.hpp"
#include "net/auth/key_access.hpp"
#include "net/auth/required_permission.hpp"
#include "net/peer_identity.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::auth {

// Who calls, by their own word and that of their connection.
struct Credentials {
  std::string remote_address{};
  std::shared_ptr<const net::PeerIdentity> certificate{};
  std::string authorization{};  // "Bearer ID.SECRET", or without the first word as etcd has it
};

// One request or call, from who sent it to all that the replica is asked for it. It is judged
// twice: admit() by what its route needs, and Gate::ask() by the keys that it reaches. Both
// protocols come through here, so a right means the same in each.
//
// A token identifies the caller; without one, the name in the certificate does. Until the roster is
// closed, a node that requires TLS serves only callers with a certificate, and other nodes serve
// anyone.
//
// This member's roster may be out of date. An allowed request therefore carries an AuthGuard, and
// is authorized again if the guard turns out stale. Before a known user is denied, the roster is
// read from the leader once.
//
// On the thread of its gate, owned by a shared_ptr.
class AuthContext : public std::enable_shared_from_this<AuthContext> {
 public:
  // `what`: for the audit, as "PUT /v1/kv/a".
  AuthContext(Authorizer& authorizer,
              Credentials credentials,
              RequiredPermission required_permission,
              std::string action);

  // First of all. `done` is called at once, or when a secret was tried or the leader asked.
  void authenticate(AuthCallback done);

  // Of one that may last: told once, as soon as it would not be admitted any more. The last counts.
  void on_access_revoked(std::function<void(const kv::Error&)> callback);

  // By the roster that is in force now.
  AuthResult authorize_route();
  // Tells the audit, and returns it.
  kv::Error audit_denial(kv::Error error);
  void audit_allowed(std::string action);

  Authorizer& authorizer() { return authorizer_; }

  RequiredPermission required_permission() const { return required_; }

  bool has_certificate() const { return credentials_.certificate != nullptr; }

  // Returns true for a certificate that was issued to a client, not to a member or to vizor.
  bool has_client_certificate() const {
    return has_certificate() && !credentials_.certificate->is_member &&
           !credentials_.certificate->is_server;
  }

  // Empty: not known, or none.
  const std::string& user() const { return user_; }

  const std::string& token_id() const { return token_id_; }

  bool has_token() const { return !credentials_.authorization.empty(); }

  // Who has told the password.
  void set_user(std::string user) { user_ = std::move(user); }

 private:
  friend class Authorizer;

  struct PendingRequest {
    kv::Request request;
    Instant deadline;
    RequestOrigin origin;
    ResponseCallback done;
    Revision auth_revision{};  // the revision of the roster that allowed it
  };

  bool needs_fresh_auth_state();
  bool should_refresh_before_denial(const kv::Error& denial);
  void verify_token(const AuthCallback& done);
  void finish_authentication(const AuthCallback& done);
  const AccessToken* find_token();
  bool is_member_request() const;
  const Permissions* key_restrictions();
  AuthResult authorize_user(const ActiveAuthState& active) const;
  AuthResult authorize_keys(const KeyAccess& access);
  void reauthorize();
  void submit(PendingRequest&& pending);
  void resubmit(PendingRequest&& pending);
  kv::AuthGuard make_guard(const KeyAccess& access, Revision auth_revision);
  void forward(PendingRequest&& pending, KeyAccess access);
  void on_response(PendingRequest&& pending,
                   const KeyAccess& access,
                   const replica::ClientResponse& response);

  Authorizer& authorizer_;
  const Credentials credentials_;
  const RequiredPermission required_;
  const std::string action_;
  std::string token_id_;
  std::string_view token_secret_;  // in visitor_
  std::string user_;
  bool has_refreshed_ = false;  // the roster was read from the leader before a denial
  std::function<void(const kv::Error&)> on_access_revoked_;
};

}  // namespace graftd::auth
