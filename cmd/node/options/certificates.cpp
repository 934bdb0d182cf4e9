#include "cmd/node/options/certificates.hpp"

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/node/options/limits.hpp"
#include "net/tls/certificates.hpp"
#include "net/tls/protocol.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <stdexcept>
#include <vector>

namespace graftd::node {
namespace {

// The settings that both ports have.
struct PortSettings {
  Setting certificate;
  Setting key;
  Setting ca;
  Setting auto_tls;
};

constexpr PortSettings client_port{
    Setting::cert_file, Setting::key_file, Setting::trusted_ca_file, Setting::auto_tls};
constexpr PortSettings peer_port{Setting::peer_cert_file,
                                 Setting::peer_key_file,
                                 Setting::peer_trusted_ca_file,
                                 Setting::peer_auto_tls};

// Returns `value`, the value of a `setting` that restricts the certificates from the CAs in
// `ca_file`.
const std::string& checked_restriction(const std::string& value,
                                       Setting setting,
                                       const std::string& ca_file,
                                       Setting ca_setting,
                                       const Options& options) {
  if (!value.empty() && ca_file.empty()) {
    throw cli::UsageError(fmt::format("{} has no certificates to check without a CA; give {}",
                                      options.name_of(setting),
                                      options.name_of(ca_setting)));
  }
  if (!value.empty() && cli::split_list(value).empty()) {
    throw cli::UsageError(fmt::format("{}: \"{}\" contains no name; give one, or remove the flag",
                                      options.name_of(setting),
                                      value));
  }
  return value;
}

// Makes `port` use a generated certificate, unless it has files.
void generate_if_missing(const TlsFlags& flags, const Options& options, tls::Files& port) {
  if (port.certificate.empty() && port.key.empty()) {
    const std::uint64_t years =
        cli::parse_count(options.name_of(Setting::self_signed_cert_validity),
                         std::to_string(flags.self_signed_cert_validity),
                         validity_years_max);
    port.generated_days = 365 * static_cast<int>(years);
  }
}

tls::Files parse_client_flags(const TlsFlags& flags, const Options& options) {
  const auto restriction = [&](const std::string& value, Setting setting) {
    return checked_restriction(value, setting, flags.trusted_ca_file, client_port.ca, options);
  };
  tls::Files port{.certificate = flags.cert_file,
                  .key = flags.key_file,
                  .ca = flags.trusted_ca_file,
                  .crl = restriction(flags.client_crl_file, Setting::client_crl_file),
                  .allowed_hosts = cli::split_list(restriction(
                      flags.client_cert_allowed_hostname, Setting::client_cert_allowed_hostname))};
  if (flags.auto_tls) {
    generate_if_missing(flags, options, port);
  }
  return port;
}

tls::Files parse_peer_flags(const TlsFlags& flags, const Options& options) {
  const auto restriction = [&](const std::string& value, Setting setting) {
    return checked_restriction(value, setting, flags.peer_trusted_ca_file, peer_port.ca, options);
  };
  tls::Files port{.certificate = flags.peer_cert_file,
                  .key = flags.peer_key_file,
                  .client_certificate = flags.peer_client_cert_file,
                  .client_key = flags.peer_client_key_file,
                  .ca = flags.peer_trusted_ca_file,
                  .crl = restriction(flags.peer_crl_file, Setting::peer_crl_file),
                  .allowed_common_names = cli::split_list(
                      restriction(flags.peer_cert_allowed_cn, Setting::peer_cert_allowed_cn)),
                  .allowed_hosts = cli::split_list(restriction(
                      flags.peer_cert_allowed_hostname, Setting::peer_cert_allowed_hostname))};
  if (flags.peer_auto_tls) {
    generate_if_missing(flags, options, port);
  }
  return port;
}

tls::Protocol parse_protocol_flags(const TlsFlags& flags, const Options& options) {
  const std::string& min_name = options.name_of(Setting::tls_min_version);
  const std::string& max_name = options.name_of(Setting::tls_max_version);
  const std::string& suites_name = options.name_of(Setting::cipher_suites);
  tls::Protocol protocol;
  if (!flags.tls_min_version.empty()) {
    protocol.allows_tls12 = cli::parse_choice<bool>(
        min_name, flags.tls_min_version, {{"TLS1.2", true}, {"TLS1.3", false}});
  }
  if (!flags.tls_max_version.empty()) {
    protocol.allows_tls13 = cli::parse_choice<bool>(
        max_name, flags.tls_max_version, {{"TLS1.2", false}, {"TLS1.3", true}});
  }
  if (const std::vector<std::string> suites = cli::split_list(flags.cipher_suites);
      !suites.empty()) {
    if (!protocol.allows_tls12) {
      throw cli::UsageError(
          "cipher suites cannot be configured when only TLS1.3 is enabled; remove " + suites_name);
    }
    try {
      protocol.cipher_list = tls::make_cipher_list(suites);
    } catch (const std::invalid_argument& error) {
      throw cli::UsageError(fmt::format("{}: {}", suites_name, error.what()));
    }
    protocol.allows_tls12 = !protocol.cipher_list.empty();
  }
  if (!protocol.allows_tls12 && !protocol.allows_tls13) {
    throw cli::UsageError(fmt::format("{} is TLS1.2, but {} allows only TLS1.3; change one of them",
                                      max_name,
                                      protocol.cipher_list.empty() ? suites_name : min_name));
  }
  return protocol;
}

void validate_port_files(const tls::Files& port,
                         const PortSettings& settings,
                         const Options& options) {
  const auto incomplete = [&](Setting certificate, Setting key) {
    return cli::UsageError(fmt::format("TLS needs a certificate and its key; give both {} and {}",
                                       options.name_of(certificate),
                                       options.name_of(key)));
  };
  if (port.generated_days > 0) {
    if (port != tls::Files{.generated_days = port.generated_days}) {
      throw cli::UsageError(
          fmt::format("{} uses no files and verifies no certificates; give {} and {}, or remove "
                      "the port's other TLS flags, such as {}",
                      options.name_of(settings.auto_tls),
                      options.name_of(settings.certificate),
                      options.name_of(settings.key),
                      options.name_of(settings.ca)));
    }
  } else if (!port.empty() && (port.certificate.empty() || port.key.empty())) {
    throw incomplete(settings.certificate, settings.key);
  }
  // Only the peer port has the remaining settings.
  if (port.client_certificate.empty() != port.client_key.empty()) {
    throw incomplete(Setting::peer_client_cert_file, Setting::peer_client_key_file);
  }
  if (!port.allowed_common_names.empty() && !port.allowed_hosts.empty()) {
    throw cli::UsageError(fmt::format("{} and {} are mutually exclusive; remove one",
                                      options.name_of(Setting::peer_cert_allowed_cn),
                                      options.name_of(Setting::peer_cert_allowed_hostname)));
  }
}

}  // namespace

void parse_tls_flags(const TlsFlags& flags, Options& options) {
  options.client_tls = parse_client_flags(flags, options);
  options.peer_tls = parse_peer_flags(flags, options);
  options.tls_protocol = parse_protocol_flags(flags, options);
  options.checks_peer_address = !flags.peer_skip_client_san_verification;
}

void validate_tls_files(const Options& options) {
  if (!options.certs_directory.empty()) {
    if (!options.client_tls.empty() || !options.peer_tls.empty()) {
      throw cli::UsageError(
          "-certs sets up TLS on both ports; remove it, or the flags for separate files such as "
          "-cert-file");
    }
    if (!options.tls_protocol.allows_tls13) {
      throw cli::UsageError("peers with -certs require TLS 1.3; remove -tls-max-version");
    }
    return;
  }
  validate_port_files(options.client_tls, client_port, options);
  validate_port_files(options.peer_tls, peer_port, options);
  if (!options.client_tls.ca.empty()) {
    return;
  }
  if (options.client_cert_auth) {
    throw cli::UsageError(
        "-client-cert-auth requires TLS with a CA for clients; give -trusted-ca-file or -certs");
  }
  if (!options.client_tls.empty() && !options.policy.access.open_until_auth_enable) {
    throw cli::UsageError(
        "only a client with a certificate can create the first user; give -trusted-ca-file, or "
        "-access-rules etcd");
  }
  if (!options.client_tls.empty() && (!options.join.empty() || !options.peers.empty())) {
    throw cli::UsageError(
        "-join and -peers cannot verify the other members without a CA; give -trusted-ca-file");
  }
}

void load_certificates(Options& options) {
  tls::CertificatesOptions common{
      .is_server = true,
      .protocol = options.tls_protocol,
      .checks_peer_address = options.checks_peer_address,
      .log_info = logging::detail_logger(logging::Level::info, "TLS certificate status"),
      .log_warning = [](const std::string& detail) {
        logging::log_persistent_warning("TLS certificate problem", {{"detail", detail}});
      }};
  if (!options.certs_directory.empty()) {
    common.directory = options.certs_directory;
    common.member_id = options.id.text;
    common.allows_plaintext = options.insecure;
    options.certificates = std::make_shared<tls::Certificates>(common);
    options.peer_certificates = options.certificates;
  }
  if (!options.client_tls.empty()) {
    common.files = options.client_tls;
    options.certificates = std::make_shared<tls::Certificates>(common);
  }
  if (!options.peer_tls.empty()) {
    common.files = options.peer_tls;
    common.is_peer_port = true;
    options.peer_certificates = std::make_shared<tls::Certificates>(common);
  }
  if (options.certificates) {
    cli::set_process_credentials({options.certificates});
  }
}

void report_certificate_expiry(const Options& options, health::MemberReport& report) {
  const auto by_urgency = [now = std::time(nullptr)](const auto& a, const auto& b) {
    return tls::is_more_urgent(a, b, now);
  };
  std::optional<tls::Validity> own;
  std::optional<tls::Validity> ca;
  for (const tls::Certificates* port :
       {options.certificates.get(), options.peer_certificates.get()}) {
    if (port != nullptr) {
      own = std::min(own, port->own_validity(), by_urgency);
      ca = std::min(ca, port->ca_validity(), by_urgency);
    }
  }
  if (own) {
    report.cert_expires_us = own->not_after * 1'000'000;
    report.cert_overdue_us = own->overdue_at() * 1'000'000;
  }
  if (ca) {
    report.ca_expires_us = ca->not_after * 1'000'000;
    report.ca_overdue_us = ca->overdue_at() * 1'000'000;
  }
}

}  // namespace graftd::node
