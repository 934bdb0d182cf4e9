#pragma once

#include "core/auth/auth_state.hpp"
#include "core/hash/bcrypt.hpp"
#include "core/kv/auth_record.hpp"
#include "net/auth/access_rules.hpp"
#include "net/auth/audit_log.hpp"
#include "net/auth/hash_queue.hpp"
#include "net/clients/client_budget.hpp"
#include "net/clients/peer_identity.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace graftd::auth {

// Where a node has its users, roles and tokens from, in the order of a start.
enum class AuthSource : std::uint8_t {
  none,     // The node is loading its data or has lost it. What needs a permission gets a 503.
  own_log,  // The node is recovering. Users may have changed while it was down.
  cluster,  // The node has recovered, and follows the cluster's changes.
};

// The effective permissions of all users, by name.
using UserPermissions = std::map<std::string, Permissions, std::less<>>;

// One revision of the cluster's users, roles and tokens, with each user's effective permissions
// precomputed. A node authorizes requests against the newest one that it knows.
struct ActiveAuthState {
  AuthSource source = AuthSource::none;
  // The kv::AuthRecord::revision, or 0 if no auth state has been stored. It is also 0 unless the
  // source is the cluster, so that the replica accepts no guard from an unconfirmed state.
  Revision revision{};
  AuthState state{.auth_enabled = true};
  // Shared with the previous revision if only tokens have changed. Never null.
  std::shared_ptr<const UserPermissions> permissions = std::make_shared<UserPermissions>();

  // Returns the permissions of `user`, or null if there is no such user.
  const Permissions* permissions_of(std::string_view user) const;

  // Returns the trust in a client that has proved to be `user`. While authentication is enabled, a
  // name that is not a user stays anonymous.
  net::Trust trust_of(std::string_view user) const;
  // Returns the trust in the owner of a verified certificate. Members rank as administrators.
  net::Trust trust_of(const net::PeerIdentity& certificate) const;
};

// Whether a node uses TLS: `disabled` if it has no certificates, `optional` if it has certificates
// but also accepts plaintext (-insecure), and `required` otherwise.
enum class TlsMode : std::uint8_t { disabled, optional, required };

// The settings of a node that determine which clients it admits.
struct AccessPolicy {
  TlsMode tls_mode = TlsMode::disabled;  // The mode of the client port.
  AccessRules rules{};
  // If false, a client certificate only admits the connection, and the client must log in.
  bool certificates_name_users = true;
  Duration login_ttl = login_ttl_default;
  int bcrypt_cost = bcrypt_cost_default;  // For new passwords.
  std::size_t hash_threads = 1;           // The most passwords that are hashed at a time.
};

// The authentication resources that all threads of a node share: the current auth state, the worker
// threads for slow password hashes, and the audit log. Thread-safe, except for
// set_change_callback() and set_tick_callback().
class AuthService {
 public:
  // A node issues new login tokens for one user at most at this rate, after an initial burst. Each
  // one replicates the whole auth state.
  static constexpr Duration new_login_interval = std::chrono::seconds(1);
  static constexpr std::int64_t new_login_burst = 64;

  // Creates the service with the source AuthSource::none. `audit_sink` receives the audit records
  // on the thread that calls audit(), so it must be thread-safe.
  AuthService(AccessPolicy policy, std::function<void(const AuditRecord&)> audit_sink);
  AuthService(const AuthService&) = delete;
  AuthService& operator=(const AuthService&) = delete;

  // Returns whether TLS is disabled, optional or required on this node.
  TlsMode tls_mode() const { return policy_.tls_mode; }

  // Returns how long a login token is valid after it was issued or last extended.
  Duration login_ttl() const { return policy_.login_ttl; }

  int bcrypt_cost() const { return policy_.bcrypt_cost; }

  const AccessRules& rules() const { return policy_.rules; }

  // Returns true if the name in the verified `certificate` identifies the client.
  bool accepts_name_in(const net::PeerIdentity& certificate) const {
    return policy_.certificates_name_users || certificate.is_member;
  }

  // Returns true if every client that can connect has full access while authentication is disabled.
  bool starts_open() const {
    return rules().open_until_auth_enable || tls_mode() != TlsMode::required;
  }

  // Returns true if clients must present a certificate or a token. Takes no lock.
  bool requires_credentials() const { return !starts_open() || is_auth_enabled_; }

  // Returns true if allowed administrative requests are worth an audit record. They are not on a
  // node that has neither TLS nor users, unless a client could create users there.
  bool audits_allowed_requests() const {
    return rules().open_until_auth_enable || tls_mode() != TlsMode::disabled ||
           current_state()->revision != Revision{};
  }

  // Calls ClientAccount::identify() for the owner of a verified `certificate`, unless
  // authentication is enabled and the certificate names neither a user nor a member. Call it on the
  // connection's thread, for example after the TLS handshake.
  void identify(net::ClientAccount& account, const net::PeerIdentity& certificate) const;

  // Decodes `record`, makes it the current auth state and runs the change callback. Does nothing
  // if `source` precedes the current one, or if the cluster's state is not newer than the current.
  void update_state(AuthSource source, const kv::AuthRecord& record);

  // Sets the callback that runs after each change of the auth state, on the thread that called
  // update_state(). Call this before other threads use the service.
  void set_change_callback(std::function<void()> callback) { on_change_ = std::move(callback); }

  // Sets the callback that on_tick() runs while authentication is enabled. Call this before other
  // threads use the service.
  void set_tick_callback(std::function<void()> callback) { on_tick_ = std::move(callback); }

  // Flushes the audit log and runs the tick callback. Call it about once a second.
  void on_tick();

  // Returns a number that grows with each change of current_state(). Takes no lock.
  std::uint64_t generation() const { return generation_; }

  // Returns an immutable snapshot of the current auth state; never null.
  std::shared_ptr<const ActiveAuthState> current_state() const;

  // Returns the queue for password hashes. Stop it before destroying an Authorizer, because the
  // jobs refer to it.
  HashQueue& hash_queue() { return hash_queue_; }

  // Writes `record` to the audit log, or aggregates it (see AuditLog). `now` is the current
  // monotonic time.
  void audit(AuditRecord record, Instant now) { audit_log_.write(std::move(record), now); }

  // Writes the aggregated audit records. Call it before the process exits.
  void flush_audit_log() { audit_log_.flush(); }

  // Returns the token ("ID.SECRET") that this node hands to several logins of `user`, or an empty
  // string. The token may have expired or been revoked.
  std::string shared_login_token(const std::string& user) const;
  void set_shared_login_token(const std::string& user, std::string bearer_token);

  // Counts a new login token for `user` and returns true, or returns false if that would exceed the
  // rate that new_login_interval and new_login_burst allow.
  bool try_count_new_login(const std::string& user, Instant now);

 private:
  struct Logins {
    std::string shared_token;
    Instant burst_restored_at{};  // When the full new_login_burst is available again.
  };

  const AccessPolicy policy_;
  AuditLog audit_log_;
  std::function<void()> on_change_ = [] {};
  std::function<void()> on_tick_ = [] {};
  std::atomic<std::uint64_t> generation_ = 0;
  std::atomic<bool> is_auth_enabled_ = true;

  mutable std::mutex mutex_;
  std::shared_ptr<const ActiveAuthState> current_state_ = std::make_shared<ActiveAuthState>();
  std::map<std::string, Logins> logins_;  // By user name.

  HashQueue hash_queue_{policy_.hash_threads};
};

}  // namespace graftd::auth
