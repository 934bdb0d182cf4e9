#pragma once

#include "cmd/node/options/options.hpp"
#include "core/event/event.hpp"
#include "core/replica/replica.hpp"
#include "net/auth/auth_service.hpp"

#include <string>

namespace graftd::node {

// Returns the users, roles and tokens that `recovered` has if all its log entries are committed.
kv::AuthRecord last_logged_auth(const replica::RecoveredState& recovered);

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

  // Passes `logged`, the result of last_logged_auth(), to the service, and warns about the TLS
  // settings. With nullopt, the users are unknown, and the service allows nothing for now.
  void start(const std::optional<kv::AuthRecord>& logged);

  // Copies the replica's applied auth state to the auth service. Call it before client responses
  // are sent, so that an auth change is in effect by the time it is acknowledged.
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
  // What the service was given last.
  auth::AuthSource source_ = auth::AuthSource::none;
  Revision revision_;
};

// Writes `record` to the log and returns it as an event for the event stream. Thread-safe.
event::LogLine log_audit_record(const auth::AuditRecord& record);

}  // namespace graftd::node
