#include "cmd/vizor/certs.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "net/auth/password_hash.hpp"
#include "net/tls/certificates.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace graftd::vizor {

void resolve_client_certs(cli::CredentialFlags& flags, bool is_insecure) {
  const auto has_file = [&](const std::string& name) {
    std::error_code ignored;  // apply_credentials() reports a missing file.
    return !flags.certs.empty() && std::filesystem::exists(flags.certs + "/" + name, ignored);
  };
  const bool has_certificate = has_file("tls.crt");
  if (has_certificate) {
    const std::optional<tls::CertificateInfo> own =
        tls::Certificates({.directory = flags.certs}).own_certificate();
    if (!own || own->subject.kind != tls::Subject::Kind::client) {
      return;
    }
  } else if (!has_file("ca.crt") || has_file("tls.key")) {
    return;
  }
  if (is_insecure || has_file("vizor-tokens")) {
    throw cli::UsageError(
        fmt::format("-certs: {} is a client's directory, which implies no login, so it cannot be "
                    "used with -insecure or a file vizor-tokens; give a server's directory",
                    flags.certs));
  }
  flags.cacert = flags.certs + "/ca.crt";
  if (has_certificate) {
    flags.cert = flags.certs + "/tls.crt";
    flags.key = flags.certs + "/tls.key";
  }
  flags.certs.clear();
}

void apply_credentials(const cli::CredentialFlags& flags,
                       bool allows_plaintext,
                       viz::server::Options& options) {
  viz::sources::ClusterOptions& cluster = options.cluster;
  if (!flags.certs.empty()) {
    options.certificates = std::make_shared<tls::Certificates>(tls::CertificatesOptions{
        .directory = flags.certs,
        .is_server = true,
        .allows_plaintext = allows_plaintext,
        .log_info = logging::detail_logger(logging::Level::info, "TLS certificate status"),
        .log_warning = [](const std::string& detail) {
          logging::log_persistent_warning("TLS certificate problem", {{"detail", detail}});
        }});
  }
  if (flags.uses_tls()) {
    cluster.trusted_cas = std::make_shared<tls::Certificates>(tls::CertificatesOptions{
        .directory = flags.certs, .files = {.ca = flags.cacert}, .ca_only = true});
  }
  cluster.own = {.certificates = options.certificates
                                     ? options.certificates
                                     : cli::load_client_certificates(flags, "graftd vizor"),
                 .token = cli::resolve_token(flags, cli::process_environment("GRAFTD_TOKEN")),
                 .allows_plaintext = allows_plaintext && options.certificates != nullptr};
  cluster.user = flags.user;
  cluster.password = flags.password;
  cli::set_process_credentials(cluster.own, cluster.nodes);
  if (!(flags.certs + flags.cert + cluster.user + cluster.own.token + options.archive).empty()) {
    options.startup_token = net::random_secret();
  }
}

}  // namespace graftd::vizor
