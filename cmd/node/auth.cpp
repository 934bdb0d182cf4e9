#include "cmd/node/auth.hpp"

#include "cmd/logging/log.hpp"
#include "cmd/node/clock.hpp"

namespace graftd::node {

void AuthStateUpdater::refresh() {
  if (const kv::VersionedValue* state = replica_.find(kv::auth_state_key)) {
    service_.update_state(state->mod_revision, state->value);
  }
}

void AuthStateUpdater::on_tick(const kv::StatusResponse& status) {
  if (status.caught_up) {
    refresh();
    service_.mark_caught_up();
  }
  warn_if_insecure(status.caught_up);
}

void AuthStateUpdater::audit_rejected_peer(const std::string& remote_address,
                                           const std::string& reason) {
  service_.audit(
      {.remote_address = remote_address, .action = "a peer connection", .denial_reason = reason},
      instant_now());
}

void AuthStateUpdater::warn_if_insecure(bool caught_up) const {
  const bool requires_tls = service_.tls_mode() == auth::TlsMode::required;
  const bool auth_enabled = service_.current_state()->state.auth_enabled;
  if (auth_enabled && !requires_tls) {
    logging::log_persistent_warning(
        "authentication can be bypassed through the peer port",
        {{"hint", "start this node with -certs and without -insecure"}});
  } else if (!auth_enabled && requires_tls && caught_up) {
    logging::log_persistent_warning(
        "authentication is disabled; every client with a certificate from the CA has full access",
        {{"hint", "enable it with `graftd client -certs DIR/admin token new admin -role admin`"}});
  }
}

event::LogLine log_audit_record(const auth::AuditRecord& record) {
  event::LogLine line{
      .level = record.allowed ? "info" : "warn",
      .module = "audit",
      .message = record.allowed ? "audit: request allowed" : "audit: request denied",
      .fields = {{"who", record.user},
                 {"from", record.remote_address},
                 {"what", record.action},
                 {"allowed", record.allowed ? "true" : "false"},
                 {"why", record.denial_reason}}};
  logging::log_at(record.allowed ? logging::Level::info : logging::Level::warn,
                  logging::Message{line.message,
                                   {{"who", record.user},
                                    {"from", record.remote_address},
                                    {"what", record.action},
                                    {"why", record.denial_reason}}});
  return line;
}

}  // namespace graftd::node
