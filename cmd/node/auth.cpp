#include "cmd/node/auth.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/clock.hpp"

namespace graftd {

void AuthFollower::refresh() {
  if (const Versioned* state = replica_.find(roster_key)) {
    service_.adopt(state->revision, state->value);
  }
}

void AuthFollower::on_tick(const StatusReport& status) {
  if (status.caught_up) {
    refresh();
    service_.note_caught_up();
  }
  warn_if_insecure(status.caught_up);
}

void AuthFollower::audit_rejected_peer(const std::string& from, const std::string& reason) {
  service_.audit({.from = from, .what = "a peer connection", .why = reason}, instant_now());
}

void AuthFollower::warn_if_insecure(bool caught_up) const {
  const bool requires_tls = service_.encryption() == Encryption::required;
  const bool auth_enabled = service_.in_force()->roster.closed;
  if (auth_enabled && !requires_tls) {
    log_lasting_warning("authentication can be bypassed through the peer port",
                        {{"hint", "start this node with -certs and without -insecure"}});
  } else if (!auth_enabled && requires_tls && caught_up) {
    log_lasting_warning(
        "authentication is disabled; every client with a certificate from the CA has full access",
        {{"hint", "enable it with `graftd client -certs DIR/admin token new admin -role admin`"}});
  }
}

event::LogLine log_audit_record(const Audit& record) {
  event::LogLine line{
      .level = record.allowed ? "info" : "warn",
      .module = "audit",
      .message = record.allowed ? "audit: request allowed" : "audit: request denied",
      .details = {{"who", record.who},
                  {"from", record.from},
                  {"what", record.what},
                  {"allowed", record.allowed ? "true" : "false"},
                  {"why", record.why}}};
  log_at(record.allowed ? LogLevel::info : LogLevel::warn,
         LogMessage{line.message,
                    {{"who", record.who},
                     {"from", record.from},
                     {"what", record.what},
                     {"why", record.why}}});
  return line;
}

}  // namespace graftd
