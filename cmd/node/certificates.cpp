#include "cmd/node/certificates.hpp"

#include "cmd/cli/credentials.hpp"
#include "cmd/cli/flag_values.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/logging/log.hpp"
#include "cmd/node/limits.hpp"
#include "net/tls/certificates.hpp"
#include "net/tls/protocol.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace graftd::node {
namespace {

// Parses the flags of one port. `prefix` is empty for the client port, or "peer-".
tls::Files parse_port_flags(const TlsFlags& flags,
                            const std::string& prefix,
                            const std::string& dashes) {
  tls::Files port{.certificate = flags.value_of(prefix + "cert-file"),
                  .key = flags.value_of(prefix + "key-file"),
                  .ca = flags.value_of(prefix + "trusted-ca-file")};
  const auto restriction = [&](const std::string& name) {
    std::string value = flags.value_of(name);
    if (!value.empty() && port.ca.empty()) {
      throw cli::UsageError(fmt::format(
          "{0}{1} has no certificates to check without a CA; give {0}{2}trusted-ca-file",
          dashes,
          name,
          prefix));
    }
    if (!value.empty() && cli::split_list(value).empty()) {
      throw cli::UsageError(fmt::format(
          "{}{}: \"{}\" contains no name; give one, or remove the flag", dashes, name, value));
    }
    return value;
  };
  const bool is_peer = !prefix.empty();
  port.crl = restriction(is_peer ? "peer-crl-file" : "client-crl-file");
  port.allowed_hosts = cli::split_list(
      restriction(is_peer ? "peer-cert-allowed-hostname" : "client-cert-allowed-hostname"));
  if (is_peer) {
    port.allowed_common_names = cli::split_list(restriction("peer-cert-allowed-cn"));
    port.client_certificate = flags.value_of("peer-client-cert-file");
    port.client_key = flags.value_of("peer-client-key-file");
  }
  if ((is_peer ? flags.peer_auto_tls : flags.auto_tls) && port.certificate.empty() &&
      port.key.empty()) {
    constexpr std::uint64_t years_max = 1000;
    const std::string years = flags.value_of("self-signed-cert-validity");
    port.generated_days =
        365 *
        static_cast<int>(years.empty()
                             ? 1
                             : parse_count(dashes + "self-signed-cert-validity", years, years_max));
  }
  return port;
}

tls::Protocol parse_protocol_flags(const TlsFlags& flags, const std::string& dashes) {
  tls::Protocol protocol;
  if (const std::string text = flags.value_of("tls-min-version"); !text.empty()) {
    protocol.allows_tls12 = cli::parse_choice<bool>(
        dashes + "tls-min-version", text, {{"TLS1.2", true}, {"TLS1.3", false}});
  }
  if (const std::string text = flags.value_of("tls-max-version"); !text.empty()) {
    protocol.allows_tls13 = cli::parse_choice<bool>(
        dashes + "tls-max-version", text, {{"TLS1.2", false}, {"TLS1.3", true}});
  }
  if (const std::vector<std::string> suites = cli::split_list(flags.value_of("cipher-suites"));
      !suites.empty()) {
    if (!protocol.allows_tls12) {
      throw cli::UsageError(fmt::format(
          "cipher suites cannot be configured when only TLS1.3 is enabled; remove {}cipher-suites",
          dashes));
    }
    try {
      protocol.cipher_list = tls::make_cipher_list(suites);
    } catch (const std::invalid_argument& error) {
      throw cli::UsageError(fmt::format("{}cipher-suites: {}", dashes, error.what()));
    }
    protocol.allows_tls12 = !protocol.cipher_list.empty();
  }
  if (!protocol.allows_tls12 && !protocol.allows_tls13) {
    throw cli::UsageError(fmt::format(
        "{0}tls-max-version is TLS1.2, but {0}{1} allows only TLS1.3; change one of them",
        dashes,
        protocol.cipher_list.empty() ? "cipher-suites" : "tls-min-version"));
  }
  return protocol;
}

// `prefix` is the beginning of the port's flags, such as "-" or "--peer-".
void validate_port_files(const tls::Files& port, std::string_view prefix) {
  if (port.generated_days > 0) {
    if (port != tls::Files{.generated_days = port.generated_days}) {
      throw cli::UsageError(fmt::format(
          "{0}auto-tls uses no files and verifies no certificates; give {0}cert-file and "
          "{0}key-file, or remove the port's other TLS flags, such as {0}trusted-ca-file",
          prefix));
    }
  } else if (!port.empty() && (port.certificate.empty() || port.key.empty())) {
    throw cli::UsageError(fmt::format(
        "TLS needs a certificate and its key; give both {0}cert-file and {0}key-file", prefix));
  }
  if (port.client_certificate.empty() != port.client_key.empty()) {
    throw cli::UsageError(fmt::format(
        "TLS needs a certificate and its key; give both {0}client-cert-file and {0}client-key-file",
        prefix));
  }
  if (!port.allowed_common_names.empty() && !port.allowed_hosts.empty()) {
    throw cli::UsageError(fmt::format(
        "{0}cert-allowed-cn and {0}cert-allowed-hostname are mutually exclusive; remove one",
        prefix));
  }
}

// Lowers `earliest_us` to `expiry`, which is in seconds and is ignored if it is 0.
void keep_earliest_expiry(std::optional<std::int64_t>& earliest_us, std::time_t expiry) {
  const std::int64_t expiry_us = expiry * 1'000'000;
  if (expiry != 0) {
    earliest_us = std::min(earliest_us.value_or(expiry_us), expiry_us);
  }
}

}  // namespace

void parse_tls_flags(const TlsFlags& flags, Options& options) {
  options.client_tls = parse_port_flags(flags, "", options.flag_dashes());
  options.peer_tls = parse_port_flags(flags, "peer-", options.flag_dashes());
  options.tls_protocol = parse_protocol_flags(flags, options.flag_dashes());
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
  const std::string dashes = options.flag_dashes();
  validate_port_files(options.client_tls, dashes);
  validate_port_files(options.peer_tls, dashes + "peer-");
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
      .log_warning = logging::detail_logger(logging::Level::warn, "TLS certificate problem")};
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

void report_certificate_expiry(const Options& options, viz::diagnosis::MemberReport& report) {
  for (const tls::Certificates* port :
       {options.certificates.get(), options.peer_certificates.get()}) {
    if (port != nullptr) {
      keep_earliest_expiry(report.cert_expires_us, port->own_expiry());
      keep_earliest_expiry(report.ca_expires_us, port->ca_expiry());
    }
  }
}

}  // namespace graftd::node
