#pragma once

#include "cmd/node/options.hpp"
#include "core/event/event.hpp"
#include "core/replica/replica.hpp"
#include "net/auth/auth_service.hpp"

#include <cstdint>
#include <string>

namespace graftd::node {

// How the users in a starting node's snapshot relate to those that the node had before.
enum class RecoveredUsers : std::uint8_t {
  none,      // The node is joining and has neither a snapshot nor a log.
  outdated,  // Log entries after the snapshot change the users and leave authentication disabled.
  outdated_with_auth,  // Authentication is enabled in at least one such entry.
  complete,            // The snapshot contains the last change.
};

// Examines the snapshot position and the log entries of `recovered`.
RecoveredUsers classify_recovered_users(const replica::RecoveredState& recovered);

// Keeps the auth service (net/auth) up to date with the replicated users, roles and tokens, and
// warns the operator about insecure settings. Use it only on the loop's thread.
class AuthStateUpdater {
 public:
  // Prepares to copy the auth state of `replica` to `service`. All arguments must outlive this
  // object.
  AuthStateUpdater(auth::AuthService& service,
                   const replica::Replica& replica,
                   const Options& options)
      : service_(service), replica_(replica), options_(options) {}

  // Writes the audit records that are still being aggregated.
  ~AuthStateUpdater() { service_.flush_audit_log(); }

  // Passes the recovered auth state to the service. Under etcd's access rules, a node with complete
  // `users` then serves serializable reads without a quorum, as etcd does.
  void start(RecoveredUsers users);

  // Copies the replica's applied auth state to the auth service, and marks the service as caught up
  // once the replica has recovered. Call it before client responses are sent, so that an auth
  // change is in effect by the time it is acknowledged.
  void refresh();

  // Runs AuthService::on_tick(), and logs a warning if the store is open or a port is unencrypted.
  // Call it about once a second.
  void on_tick();

  // Writes an audit record for a peer connection from `remote_address` whose handshake was rejected
  // for `reason`.
  void audit_rejected_peer(const std::string& remote_address, const std::string& reason);

 private:
  void warn_if_insecure() const;

  auth::AuthService& service_;
  const replica::Replica& replica_;
  const Options& options_;
};

// Writes `record` to the log and returns it as an event for the event stream. Thread-safe.
event::LogLine log_audit_record(const auth::AuditRecord& record);

}  // namespace graftd::node
