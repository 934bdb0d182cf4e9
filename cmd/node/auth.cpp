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
  service_.on_tick();
  warn_if_insecure(status.caught_up);
}

void AuthStateUpdater::audit_rejected_peer(const std::string& remote_address,
                                           const std::string& reason) {
  service_.audit({.kind = auth::AuditKind::rejected_peer,
                  .remote_address = remote_address,
                  .action = "a peer connection",
                  .denial_reason = reason},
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
  const bool is_allowed = record.is_allowed();
  const std::string count = record.count > 1 ? std::to_string(record.count) : "";
  event::LogLine line{.level = is_allowed ? "info" : "warn",
                      .module = "audit",
                      .message = is_allowed ? "audit: request allowed" : "audit: request denied",
                      .fields = {{"who", record.user},
                                 {"from", record.remote_address},
                                 {"what", record.action},
                                 {"allowed", is_allowed ? "true" : "false"},
                                 {"why", record.denial_reason},
                                 {"count", std::to_string(record.count)}}};
  logging::log_at(is_allowed ? logging::Level::info : logging::Level::warn,
                  logging::Message{line.message,
                                   {{"who", record.user},
                                    {"from", record.remote_address},
                                    {"what", record.action},
                                    {"why", record.denial_reason},
                                    {"count", count}}});
  return line;
}

}  // namespace graftd::node
