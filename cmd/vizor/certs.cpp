#include "cmd/vizor/certs.hpp"

#include "cmd/cli/environment.hpp"
#include "cmd/cli/logging/log.hpp"
#include "net/auth/password_hash.hpp"
#include "net/tls/certificates.hpp"

namespace graftd::vizor {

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
