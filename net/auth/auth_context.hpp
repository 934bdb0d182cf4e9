#pragma once

#include "net/auth/authorizer.hpp"
#include "net/auth/client_identity.hpp"
#include "net/auth/key_access.hpp"
#include "net/auth/required_permission.hpp"
#include "net/clients/request_meter.hpp"

#include <functional>
#include <memory>
#include <string>

// Authentication and role-based authorization, shared by the HTTP API and the etcd API.
//
// Users, roles and tokens form the auth state. It is stored as one kv::AuthRecord beside the keys,
// and Raft replicates it. Each member authorizes requests against the copy that it
// has applied, which normally costs no round trip to the leader.
//
// That copy can be out of date. Three rules cover this:
//   * An allowed request carries a kv::AuthGuard with the revision of the auth state that
//     allowed it. The replica rejects a stale guard, and the request is authorized again.
//   * Before a member rejects an unknown token or denies an identified user, it reads the auth
//     state through the leader once, because the token or the permission may be new.
//   * Until a member has recovered, it has only the users in its own log (AuthSource). They
//     authorize the routes that describe the member itself, and all other requests wait.
//
// Passwords are stored only as bcrypt hashes, and token secrets as SHA-256 hashes. bcrypt is slow,
// so it runs on a worker thread that clients share fairly. Denials and administrative actions are
// written to the audit log.
//
// A login token that is in use is extended in the background. Its expiry is checked only when a
// request is authenticated, so open streams outlive it. Expired login tokens stay in the auth state
// while streams use them, so a stream whose token is missing has been revoked.
//
// Main types and files:
//   AuthContext           One per HTTP request or etcd RPC: checks and audits access.
//   ClientIdentity        Who the client of that request is.
//   Submission            One of its replica requests, which is repeated if its guard is stale.
//   Authorizer            One per server thread: caches, and the path to the replica.
//   AuthService           One per node: the current auth state, hash worker and audit log.
//   AccessRules           The decisions in which graftd's and etcd's rules differ.
//   AuditLog              Limits the rate and size of audit records.
//   HashQueue             The worker threads for password hashes, with a FairQueue in front.
//   AuthState             The replicated users, roles and tokens, and their encoding.
//   RequiredPermission    The permission that an HTTP route or etcd method requires.
//   key_access.hpp        The keys and leases that a request uses, and whether grants cover them.
//   auth_edits.hpp        Synchronous changes to a copy of an AuthState.
//   auth_operations.hpp   Login, and reading and updating the replicated auth state.
//
// This module does not verify certificates (see net/tls) or parse protocol messages (see net/rest
// and net/etcd).

namespace graftd::auth {

// Decides what the client of one HTTP request or etcd RPC may do, and audits the decisions. Both
// APIs use this class, so a permission means the same in each.
//
// Access is checked in two steps: authenticate() identifies the client and checks the permission
// that the route requires, then authorize_and_send() checks the keys and leases of each request.
//
// While authentication is disabled, a node that requires TLS serves only clients with a
// certificate, and other nodes serve every client. AccessRules can change both rules.
//
// Not thread-safe: use it only on its Authorizer's thread. Must be owned by a shared_ptr.
class AuthContext : public std::enable_shared_from_this<AuthContext> {
 public:
  // Creates the context for a request to a route that needs `required_permission`. `action`
  // describes the request in the audit log, for example "PUT /v1/kv/a". `authorizer` must outlive
  // this object.
  AuthContext(Authorizer& authorizer,
              Credentials credentials,
              RequiredPermission required_permission,
              std::string action);

  // Authenticates the client by its token or certificate, and also authorizes the route: the client
  // must have required_permission(). Key access is checked later, by authorize_and_send(), so call
  // this first.
  //
  // `done` receives success, `unauthenticated` or `forbidden` on denial, or another error, such as
  // `busy` or `quorum_timeout`, if the check could not be made. Denials and allowed administrative
  // requests are written to the audit log. `done` runs before this call returns unless the leader
  // must be queried, or the node is starting, for which it waits up to `timeout`.
  void authenticate(OutcomeCallback done, Duration timeout = Authorizer::startup_timeout);

  // Authorizes `request` for this client and passes it to the replica. `done` runs later with the
  // response; a denied request gets a kv::Error and has no effect. Requires:
  // authenticate() has succeeded.
  void authorize_and_send(kv::Request&& request,
                          Instant deadline,
                          RequestOrigin&& origin,
                          ResponseCallback&& done);

  // For a route that needs no credentials: passes true to `done` if the client would be allowed on
  // a route that requires a user. It may query the leader about a new token.
  void check_optional_credentials(std::function<void(bool is_user)> done);

  // Returns a new context for the same client and action that requires another permission. Call
  // authenticate() on it first.
  std::shared_ptr<AuthContext> requiring(RequiredPermission required) const;

  // Sets the callback that ends a long-lived request, such as a watch, when the client loses
  // required_permission(), for example because its token is revoked. The callback runs at most
  // once, with the denial. Replaces any earlier callback.
  void on_access_revoked(std::function<void(const kv::Error&)> callback);

  // Checks that the client identified by authenticate() has required_permission(), according to
  // this member's current users, roles and tokens. Does not write to the audit log.
  AuthOutcome require_route_access();
  // Checks that the client of an open watch may read the keys in `range`, according to this
  // member's current users, roles and tokens. Writes a denial to the audit log.
  AuthOutcome require_watch_access(const kv::KeyRange& range);
  // Writes the denial of this request to the audit log and returns `error` unchanged.
  kv::Error audit_denial(kv::Error error);
  // Like audit_denial(), but for a login, so that other denials cannot hide the record.
  kv::Error audit_failed_login(kv::Error error);
  // Writes `action` to the audit log as an allowed action of this client.
  void audit_allowed(std::string action);

  // Returns the Authorizer of the thread that serves this request.
  Authorizer& authorizer() { return authorizer_; }

  // Returns the account of the client's connection, or null if the node makes the request itself.
  const std::shared_ptr<net::ClientAccount>& account() const {
    return identity_.credentials().account;
  }

  // Returns the meter of the request, to which this context reports its client, keys and stages.
  net::RequestMeter& meter() const { return *meter_; }

  // Returns true if the client may see all keys and other clients: it is an administrator, or
  // authentication is disabled. Requires: authenticate() has succeeded on a route that needs a
  // permission.
  bool sees_everything() {
    return authorizer_.current_state().source == AuthSource::cluster &&
           key_restrictions() == nullptr;
  }

  // Returns the permission that the request's HTTP route or etcd method requires.
  RequiredPermission required_permission() const { return required_; }

  // Returns who the client is, as far as authenticate() has established it.
  ClientIdentity& identity() { return identity_; }

  const ClientIdentity& identity() const { return identity_; }

  // Returns the client's user name, which is empty if the client has not been identified.
  const std::string& user() const { return identity_.user(); }

  // ---- The decisions that a Submission needs ----

  // Returns true if authenticate() has succeeded.
  bool is_authenticated() const { return is_authenticated_; }

  // Records `access` in the meter, checks the route's permission again, and then the user's grants.
  AuthOutcome require_key_access(const KeyAccess& access);
  // Returns true if the caller should reload the users and roles through the leader and check
  // again, instead of reporting `denial`. Only a `forbidden` error qualifies. Returning true uses
  // up this context's only such refresh, so all later calls return false.
  bool claim_refresh_before_denial(const kv::Error& denial);
  // Repeats authenticate() for a client whose token was unknown, because a newer auth state may be
  // the first that contains the token. Succeeds at once for any other client. Requires:
  // is_authenticated().
  void authenticate_unknown_token(const OutcomeCallback& done);

  // Returns true if this client's requests are audited even when they are allowed.
  bool audits_allowed_requests() const {
    return is_administrative(required_) && authorizer_.service().audits_allowed_requests();
  }

  // Returns true for a member certificate, without a token, on an observe route.
  bool is_member_request() const;
  // Returns the permissions that limit which keys the user may access. Null means full access:
  // authentication is disabled or the user is an administrator. An unknown user gets empty
  // permissions, which allow no key. The pointer is valid until the next call of
  // Authorizer::current_state().
  const Permissions* key_restrictions();

 private:
  friend class OpenStreams;

  // Returns the least source of the users with which this route may be authorized.
  AuthSource required_source() const;
  // Continues authenticate(), and reads the leader's auth state first if the token may be new.
  void refresh_and_authenticate(OutcomeCallback done);
  // Sets the user from the verified token or the certificate, and authorizes the route.
  void finish_authentication(const OutcomeCallback& done);
  // Records the client in the meter, where its requests also find their author.
  void name_client();
  void audit(AuditKind kind, std::string action, std::string denial_reason = {});

  // Checks that the identified user exists and has the route's permission.
  AuthOutcome require_user_access(const ActiveAuthState& active) const;
  // Runs the on_access_revoked() callback if the route is no longer allowed.
  void reauthorize();

  Authorizer& authorizer_;
  ClientIdentity identity_;
  const RequiredPermission required_;
  const std::shared_ptr<net::RequestMeter> meter_;  // Its method is the action of the audit log.
  bool is_authenticated_ = false;                   // authenticate() has succeeded.
  bool has_refreshed_ = false;  // The auth state has been refreshed before a denial.
  std::function<void(const kv::Error&)> on_access_revoked_;
};

}  // namespace graftd::auth
