#include "cmd/node/serving/auth.hpp"

#include "cmd/cli/logging/log.hpp"
#include "core/kv/command.hpp"
#include "core/replica/auto_trace.hpp"
#include "net/loop/clock.hpp"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <variant>

namespace graftd::node {
namespace {

std::string peer_port_hint(const Options& options) {
  return fmt::format(
      "the peer port gives full access to the store; protect it with {}, {} and {}{}",
      options.name_of(Setting::peer_cert_file),
      options.name_of(Setting::peer_key_file),
      options.name_of(Setting::peer_trusted_ca_file),
      options.can_set(Setting::certs) ? ", or with -certs and without -insecure" : "");
}

void warn_about_plaintext_ports(const Options& options) {
  if (!options.client_uses_tls() || options.has_plain_client_listener) {
    const std::string hint = fmt::format(
        "keys, values and passwords can be read on the network; serve clients with {} and {}",
        options.name_of(Setting::cert_file),
        options.name_of(Setting::key_file));
    logging::log_warning("client traffic is not encrypted", {{"hint", hint}});
  }
  if (!options.peers_use_tls()) {
    logging::log_warning("peer traffic is not encrypted", {{"hint", peer_port_hint(options)}});
  }
}

void warn_about_unverified_tls(const Options& options) {
  if (options.client_tls.generated_days > 0) {
    const std::string hint = fmt::format(
        "an attacker on the network can impersonate this node; replace {} with {} and {}",
        options.name_of(Setting::auto_tls),
        options.name_of(Setting::cert_file),
        options.name_of(Setting::key_file));
    logging::log_warning("clients cannot verify the generated certificate", {{"hint", hint}});
  }
  if (!options.peer_tls.empty() && !options.authenticates_peers()) {
    logging::log_warning("peers are not authenticated", {{"hint", peer_port_hint(options)}});
  }
}

}  // namespace

// A change that lost its compare-and-swap is in the log too.
kv::AuthRecord last_logged_auth(const replica::RecoveredState& recovered) {
  kv::AuthRecord last = recovered.snapshot.state_machine.auth();
  for (const Entry& entry : recovered.entries) {
    const auto command =
        replica::changes_auth_state(entry) ? kv::decode_command(entry.payload) : std::nullopt;
    if (command && std::get<kv::SetAuth>(*command).record.revision == last.revision.next()) {
      last = std::get<kv::SetAuth>(*command).record;
    }
  }
  return last;
}

void AuthStateUpdater::start(const std::optional<kv::AuthRecord>& logged) {
  if (logged) {
    source_ = auth::AuthSource::own_log;
    revision_ = logged->revision;
    service_.update_state(source_, *logged);
  }
  // Otherwise the node listens on loopback only, or the operator has chosen -insecure.
  if (service_.rules().open_until_auth_enable ||
      options_.client_uses_tls() != options_.peers_use_tls()) {
    warn_about_plaintext_ports(options_);
  }
  warn_about_unverified_tls(options_);
}

void AuthStateUpdater::refresh() {
  const auth::AuthSource source =
      replica_.has_recovered() ? auth::AuthSource::cluster : auth::AuthSource::own_log;
  if (source_ == auth::AuthSource::none && source == auth::AuthSource::own_log) {
    return;  // A member that has lost its users passes through outdated ones while it catches up.
  }
  if (source_ != source || replica_.auth().revision > revision_) {
    source_ = source;
    revision_ = replica_.auth().revision;
    service_.update_state(source, replica_.auth());
    warn_if_insecure();
  }
}

void AuthStateUpdater::on_tick() {
  service_.on_tick();
  warn_if_insecure();
}

void AuthStateUpdater::audit_rejected_peer(const std::string& remote_address,
                                           const std::string& reason) {
  service_.audit({.kind = auth::AuditKind::rejected_peer,
                  .remote_address = remote_address,
                  .action = "a peer connection",
                  .denial_reason = reason},
                 net::instant_now());
}

void AuthStateUpdater::warn_if_insecure() const {
  const bool requires_tls = service_.tls_mode() == auth::TlsMode::required;
  const bool auth_enabled = service_.current_state()->state.auth_enabled;
  if (auth_enabled) {
    if (!options_.authenticates_peers()) {
      logging::log_persistent_warning(
          logging::explained("authentication can be bypassed through the peer port",
                             {{"hint", peer_port_hint(options_)}}));
    }
    return;
  }
  const bool is_open = service_.rules().open_until_auth_enable;
  if (!replica_.has_recovered() || !(requires_tls || is_open)) {
    return;
  }
  const char* hint =
      !is_open ? "enable it with `graftd client -certs DIR/admin token new admin -role admin`"
               : "enable it with `etcdctl user add root` and `etcdctl auth enable`";
  if (requires_tls && (!is_open || options_.requires_client_certificate())) {
    logging::log_persistent_warning(logging::explained(
        "authentication is disabled; every client with a certificate from the CA has full access",
        {{"hint", hint}}));
  } else {
    logging::log_persistent_warning(logging::explained(
        "authentication is disabled; every client that can connect has full access",
        {{"hint", hint}}));
  }
}

event::LogLine log_audit_record(const auth::AuditRecord& record) {
  const bool is_allowed = record.is_allowed();
  const std::string count = record.count > 1 ? std::to_string(record.count) : "";
  const char* level = is_allowed ? "info" : "warn";
  const char* message = is_allowed ? "audit: request allowed" : "audit: request denied";
  event::LogLine line{.level = level,
                      .module = "audit",
                      .message = message,
                      .fields = {{"who", record.user},
                                 {"from", record.remote_address},
                                 {"what", record.action},
                                 {"allowed", is_allowed ? "true" : "false"},
                                 {"why", record.denial_reason},
                                 {"count", std::to_string(record.count)}}};
  logging::log_at(is_allowed ? logging::Level::info : logging::Level::warn,
                  logging::explained(line.message,
                                     {{"who", record.user},
                                      {"from", record.remote_address},
                                      {"what", record.action},
                                      {"why", record.denial_reason},
                                      {"count", count}}));
  return line;
}

}  // namespace graftd::node
