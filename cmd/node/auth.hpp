#pragma once

#include "core/event/event.hpp"
#include "core/replica/replica.hpp"
#include "net/auth/auth_service.hpp"

#include <string>

namespace graftd {

// Keeps the auth service (net/auth) up to date with the replicated users, roles and tokens, and
// warns the operator about insecure settings. Use it only on the loop's thread.
class AuthFollower {
 public:
  // Both arguments must outlive this object.
  AuthFollower(Warden& service, const Replica& replica) : service_(service), replica_(replica) {}

  // Passes the applied auth state to the service. Call it before responses are sent, so that a
  // change is in effect by the time it is acknowledged.
  void refresh();

  // Call it about once a second.
  void on_tick(const StatusReport& status);

  // Audits a peer connection from the address `from` whose handshake was rejected.
  void audit_rejected_peer(const std::string& from, const std::string& reason);

 private:
  void warn_if_insecure(bool caught_up) const;

  Warden& service_;
  const Replica& replica_;
};

// Writes `record` to the log and returns it as an event for the event stream. Thread-safe.
event::LogLine log_audit_record(const Audit& record);

}  // namespace graftd
