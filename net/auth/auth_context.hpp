#pragma once

#include "net/auth/authorizer.hpp"
#include "net/auth/key_access.hpp"
#include "net/auth/required_permission.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/peer_identity.hpp"
#include "net/clients/request_meter.hpp"

#include <functional>
#include <memory>
#include <string>
#include <string_view>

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
//   AuthContext           One per HTTP request or etcd RPC: identifies the client, checks access.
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

// The credentials that a client presented with a request, and the client's address.
struct Credentials {
  std::string remote_address{};  // "ip:port"
  // The identity in the verified TLS client certificate, or null if the client presented none.
  std::shared_ptr<const net::PeerIdentity> certificate{};
  // "Bearer ID.SECRET" (RFC 6750 §2.1), or "ID.SECRET" as etcd clients send it. Empty if absent.
  // Not verified yet.
  std::string authorization{};
  // The resources of the client's connection, or null if the node makes the request itself.
  std::shared_ptr<net::ClientAccount> account{};
  std::shared_ptr<net::RequestMeter> meter{};  // Of the request; may be null.
  bool may_be_relayed = true;                  // The certificate may be that of an HTTP proxy.
};

// Authenticates and authorizes one HTTP request or etcd RPC, including every replica request made
// on its behalf. Both APIs use this class, so a permission means the same in each.
//
// Access is checked in two steps: authenticate() identifies the client and checks the permission
// that the route requires, then authorize_and_send() checks the keys and leases of each request.
//
// A token identifies the user; without a token, the name in the certificate does. While
// authentication is disabled, a node that requires TLS serves only clients with a certificate, and
// other nodes serve every client. AccessRules can change both rules.
//
// This member's auth state may be out of date. An allowed request therefore carries an AuthGuard,
// and is authorized again if the guard turns out to be stale. Before an identified user is denied,
// the auth state is read through the leader, at most once per context.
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
  // `done` receives nullopt on success, `unauthenticated` or `forbidden` on denial, or another
  // error, such as `busy` or `quorum_timeout`, if the check could not be made. Denials and allowed
  // administrative requests are written to the audit log. `done` runs before this call returns
  // unless the leader must be queried, or the node is starting, for which it waits up to `timeout`.
  void authenticate(AuthCallback done, Duration timeout = Authorizer::startup_timeout);

  // Authorizes `request` for this client and passes it to the replica. `done` runs later with the
  // response; a denied request gets a kv::Error and has no effect. A lease that the request grants
  // without an ID gets a random one. Requires: authenticate() has succeeded.
  void authorize_and_send(kv::Request&& request,
                          Instant deadline,
                          RequestOrigin&& origin,
                          ResponseCallback&& done);

  // For a route that needs no credentials: passes true to `done` if the client would be allowed on
  // a route that requires a user. Unlike is_trusted(), it may query the leader about a new token.
  void check_optional_credentials(std::function<void(bool is_user)> done);

  // Returns a new context for the same client and action that requires another permission. Call
  // authenticate() on it first.
  std::shared_ptr<AuthContext> requiring(RequiredPermission required) const;

  // Sets the callback that ends a long-lived request, such as a watch, when the client loses
  // required_permission(), for example because its token is revoked. The callback runs at most
  // once, with the denial. Replaces any earlier callback.
  void on_access_revoked(std::function<void(const kv::Error&)> callback);

  // Checks that the client identified by authenticate() has required_permission(), according to
  // this member's current users, roles and tokens. Returns nullopt if access is allowed, otherwise
  // the error. Does not write to the audit log.
  AuthResult authorize_route();
  // Checks that the client of an open watch may read the keys in `range`, according to this
  // member's current users, roles and tokens. Returns nullopt, or the denial after auditing it.
  AuthResult authorize_watch(const kv::KeyRange& range);
  // Writes the denial of this request to the audit log and returns `error` unchanged. If
  // `error.message` has the form "REASON; ADVICE", only REASON is logged. The message is split at
  // its last "; ", and is logged whole if it has none.
  kv::Error audit_denial(kv::Error error);
  // Like audit_denial(), but for a login, so that other denials cannot hide the record.
  kv::Error audit_failed_login(kv::Error error);
  // Writes `action` to the audit log as an allowed action of this client.
  void audit_allowed(std::string action);

  // Returns the Authorizer of the thread that serves this request.
  Authorizer& authorizer() { return authorizer_; }

  // Returns the account of the client's connection, or null if the node makes the request itself.
  const std::shared_ptr<net::ClientAccount>& account() const { return credentials_.account; }

  // Returns the meter of the request, to which this context reports its client, keys and stages.
  net::RequestMeter& meter() const { return *meter_; }

  // Returns true if the client may see all keys and other clients: it is an administrator, or
  // authentication is disabled. Requires: authenticate() has succeeded on a route that needs a
  // permission.
  bool sees_everything() {
    return authorizer_.current_state().source == AuthSource::cluster &&
           key_restrictions() == nullptr;
  }

  // Returns the client's user, address and connection, by which queues are shared.
  Requester requester() const;

  // Returns the permission that the request's HTTP route or etcd method requires.
  RequiredPermission required_permission() const { return required_; }

  // Returns true if the client presented a verified TLS certificate whose name counts.
  bool has_certificate() const {
    return credentials_.certificate != nullptr &&
           authorizer_.service().accepts_name_in(*credentials_.certificate) &&
           (!credentials_.may_be_relayed ||
            authorizer_.service().rules().certificates_always_name_users);
  }

  // Returns true if the client presented a verified certificate that was issued to a user, not to a
  // cluster member or another server.
  bool has_client_certificate() const {
    return has_certificate() && !credentials_.certificate->is_member &&
           !credentials_.certificate->is_server;
  }

  // Returns the user name from the verified token, the certificate or set_user(). Empty if the
  // client has not been identified.
  const std::string& user() const { return user_; }

  // Returns the ID part of the client's "ID.SECRET" token, even if the token has not been verified.
  // Returns an empty string if the token is absent or malformed.
  const std::string& token_id() const { return token_id_; }

  // Returns true if the client sent an authorization value, valid or not.
  bool has_token() const { return !credentials_.authorization.empty(); }

  // Sets the user name without verifying it. Login calls this before it checks the password, so
  // that the audit log names the user of a failed attempt.
  void set_user(std::string user) { user_ = std::move(user); }

  // Records that the client has proved the password of the user that was passed to set_user().
  void on_logged_in();

  // Returns true if the client has proved to be a user or a member, or if the node requires no
  // credentials. Routes that need no credentials use it to decide how much they reveal.
  bool is_trusted() const { return is_trusted_; }

 private:
  friend class Authorizer;

  // A replica request that is being authorized or is waiting for its response.
  struct PendingRequest {
    kv::Request request;
    Instant deadline;
    RequestOrigin origin;
    ResponseCallback done;
    Revision auth_revision{};  // The revision of the auth state that allowed the request.
  };

  // Returns the least source of the users with which this route may be authorized.
  AuthSource required_source() const;
  // Continues authenticate(), and reads the leader's auth state first if the token may be new.
  void refresh_and_authenticate(AuthCallback done);
  // Returns true if the caller should reload the users and roles through the leader and check
  // again, instead of reporting `denial`. Only a `forbidden` error qualifies. Returning true uses
  // up this context's only such refresh, so all later calls return false.
  bool claim_refresh_before_denial(const kv::Error& denial);
  // Sets the user from the verified token or the certificate, and authorizes the route.
  void finish_authentication(const AuthCallback& done);
  // Attributes the client's connection to user(), unless `trust` is anonymous.
  void identify_account(net::Trust trust);
  // Records the client in the meter, where its requests also find their author.
  void name_client();
  // Records in the meter what kind of request `access` belongs to, and its keys.
  void describe_access(const KeyAccess& access);
  // Returns null if the token ID is unknown. Checks neither the secret nor the expiry.
  const AccessToken* find_token();
  // Returns true if the token that identified the client has not been revoked since. An expired
  // login token still counts, but a token to which an administrator gave a lifetime does not.
  bool is_token_still_accepted();
  // Passes the token that identified the client, if any, to Authorizer::record_token_use().
  void record_token_use(WallInstant now);
  // Writes a record about this client to the audit log. `denial` is as for audit_denial().
  void audit(AuditKind kind, std::string action, const std::string& denial = {});
  // Returns true for a member certificate, without a token, on an observe route.
  bool is_member_request() const;
  // Returns the permissions that limit which keys the user may access. Null means full access:
  // authentication is disabled or the user is an administrator. An unknown user gets empty
  // permissions, which allow no key. The pointer is valid until the next call of
  // Authorizer::current_state().
  const Permissions* key_restrictions();
  // Checks that the identified user exists and has the route's permission.
  AuthResult authorize_user(const ActiveAuthState& active) const;
  // Checks the route's permission again, and then the user's grants for `access`.
  AuthResult authorize_keys(const KeyAccess& access);
  // Runs the on_access_revoked() callback if the route is no longer allowed.
  void reauthorize();
  // Authorizes the request and passes it to forward(), or responds with the denial.
  void authorize(PendingRequest&& pending);
  // Calls authorize() again with a newer auth state, after the replica has rejected a stale guard.
  void resubmit(PendingRequest&& pending);
  // Builds the guard that the replica checks. If the request uses leases, the guard lists the key
  // ranges that the user may access, because only the replica knows the keys of a lease.
  kv::AuthGuard make_guard(const PendingRequest& pending, const KeyAccess& access);
  // Attaches the guard and passes the authorized request to the replica.
  void forward(PendingRequest&& pending, KeyAccess access);
  // Delivers the replica's response, or retries the request if its guard was stale.
  void on_response(PendingRequest&& pending,
                   const KeyAccess& access,
                   const replica::ClientResponse& response);

  Authorizer& authorizer_;
  const Credentials credentials_;
  const RequiredPermission required_;
  const std::shared_ptr<net::RequestMeter> meter_;  // Its method is the action of the audit log.
  std::string token_id_;
  std::string_view token_secret_;  // Points into credentials_.authorization.
  std::string user_;
  bool is_authenticated_ = false;  // authenticate() has succeeded.
  bool is_trusted_ = false;
  bool has_refreshed_ = false;  // The auth state has been refreshed before a denial.
  std::function<void(const kv::Error&)> on_access_revoked_;
};

}  // namespace graftd::auth
