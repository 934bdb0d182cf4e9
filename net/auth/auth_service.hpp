#pragma once

#include "net/auth/auth_state.hpp"
#include "net/client_budget.hpp"
#include "net/peer_identity.hpp"
#include "net/worker.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace graftd::auth {

// An entry of the audit log: a denied request or an administrative action. It never contains a
// password or a token secret.
struct AuditRecord {
  std::string user;            // Empty if the client was not identified.
  std::string remote_address;  // "ip:port"
  std::string action;          // For example "PUT /v1/kv/a".
  bool allowed = false;
  std::string denial_reason{};  // Empty if the action was allowed.
};

// One revision of the cluster's users, roles and tokens, with each user's effective permissions
// precomputed. A node authorizes requests against the newest one that it knows.
struct ActiveAuthState {
  // The mod revision of kv::auth_state_key, or 0 if no auth state has been stored.
  Revision revision{};
  AuthState state{};
  std::map<std::string, Permissions, std::less<>> permissions{};  // By user name.

  // Returns the trust in a client that has proved to be `user`. While authentication is enabled, a
  // name that is not a user stays anonymous.
  net::Trust trust_of(std::string_view user) const;
  // Returns the trust in the owner of a verified certificate. Members rank as administrators.
  net::Trust trust_of(const net::PeerIdentity& certificate) const;
};

// Whether a node uses TLS: `disabled` if it has no certificates, `optional` if it has certificates
// but also accepts plaintext (-insecure), and `required` otherwise.
enum class TlsMode : std::uint8_t { disabled, optional, required };

// The authentication resources that all threads of a node share: the current auth state, the worker
// thread for slow password hashes, and the audit log. Thread-safe, except for
// set_change_callback().
class AuthService {
 public:
  // Maximum number of queued hash jobs per priority. A request that needs one more gets `busy`.
  static constexpr std::size_t queued_hashes_max = 32;
  // Maximum number of denials written to the audit log per second. Further denials are only
  // counted, and the count is logged with the first record after that second.
  static constexpr std::size_t denials_per_second_max = 200;

  // Creates the service with an empty auth state. `audit_sink` receives the audit records on the
  // thread that calls audit(), so it must be thread-safe.
  AuthService(TlsMode tls_mode, std::function<void(const AuditRecord&)> audit_sink);
  AuthService(const AuthService&) = delete;
  AuthService& operator=(const AuthService&) = delete;

  // Returns whether TLS is disabled, optional or required on this node.
  TlsMode tls_mode() const { return tls_mode_; }

  // Returns true if clients must present a certificate or a token: TLS is required or
  // authentication is enabled. Takes no lock.
  bool requires_credentials() const { return tls_mode_ == TlsMode::required || is_auth_enabled_; }

  // Calls ClientAccount::identify() for the owner of a verified `certificate`, and returns true.
  // Returns false instead if authentication is enabled and the owner is neither a user nor a
  // member. Call it on the connection's thread, for example after the TLS handshake.
  bool identify(net::ClientAccount& account, const net::PeerIdentity& certificate) const;

  // Decodes `encoded`, the value of kv::auth_state_key with the mod revision `revision`, makes it
  // the current auth state and runs the change callback. Does nothing unless `revision` is newer
  // than the current one.
  void update_state(Revision revision, std::string_view encoded);

  // Sets the callback that runs after each change of the auth state, on the thread that called
  // update_state(). Call this before other threads use the service.
  void set_change_callback(std::function<void()> callback) { on_change_ = std::move(callback); }

  // Returns the revision of the current auth state, or 0 if none is known. Takes no lock.
  Revision revision() const { return {revision_.load()}; }

  // Returns an immutable snapshot of the current auth state; never null.
  std::shared_ptr<const ActiveAuthState> current_state() const;

  // Records that this node has caught up with a leader since it started. A node starts with the
  // auth state of its last snapshot, which may be outdated. Once it has caught up, its auth state
  // is at least as new as it was before the restart.
  void mark_caught_up() { has_caught_up_ = true; }

  // Returns true once this node has caught up with a leader since it started (see
  // mark_caught_up()). Until then its users, roles and tokens may be older than they were before
  // the restart.
  bool has_caught_up() const { return has_caught_up_; }

  // The queue for a hash job. `token` jobs (verifying tokens, hashing new secrets) run before
  // `password` jobs (logins), because any client can attempt logins and must not delay the others.
  enum class HashPriority : std::uint8_t { token, password };

  // Queues `job` to run on the hash worker thread. Returns false, and never runs the job, if the
  // queue for `priority` is full or the worker has been stopped.
  bool submit_hash_job(HashPriority priority, std::function<void()> job);
  // Stops the hash worker thread: waits for the running job and never runs the queued ones. Call it
  // before destroying an Authorizer, because the jobs refer to it.
  void stop_hash_worker();

  // Writes `record` to the audit log. Denials are rate-limited: beyond denials_per_second_max in
  // one second, they are only counted, and the count is logged with a later record. `now` is the
  // current monotonic time.
  void audit(const AuditRecord& record, Instant now);

 private:
  const TlsMode tls_mode_;
  const std::function<void(const AuditRecord&)> audit_sink_;
  std::function<void()> on_change_ = [] {};
  std::atomic<std::uint64_t> revision_ = 0;
  std::atomic<bool> has_caught_up_ = false;
  std::atomic<bool> is_auth_enabled_ = false;

  mutable std::mutex mutex_;
  std::shared_ptr<const ActiveAuthState> current_state_ = std::make_shared<ActiveAuthState>();
  Instant audit_window_start_{};
  std::size_t denials_in_window_ = 0;  // Includes the dropped denials.

  net::Worker hash_worker_{{.thread_name = "graftd-secrets", .max_queued = queued_hashes_max}};
};

}  // namespace graftd::auth
