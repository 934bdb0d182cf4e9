#include "cmd/vizor/certs.hpp"

#include "cmd/cli/environment.hpp"
#include "cmd/logging/log.hpp"
#include "net/tls/certificates.hpp"

namespace graftd::vizor {

void apply_credentials(const cli::CredentialFlags& flags,
                       bool allows_plaintext,
                       viz::server::Options& options) {
  if (!flags.certs.empty()) {
    options.certificates = std::make_shared<tls::Certificates>(tls::CertificatesOptions{
        .directory = flags.certs,
        .is_server = true,
        .allows_plaintext = allows_plaintext,
        .log_info = logging::detail_logger(logging::Level::info, "TLS certificate status"),
        .log_warning = logging::detail_logger(logging::Level::warn, "TLS certificate problem")});
    options.store_access.trusted_cas = std::make_shared<tls::Certificates>(
        tls::CertificatesOptions{.directory = flags.certs, .ca_only = true});
  }
  cli::set_process_credentials(
      {options.certificates, cli::resolve_token(flags, cli::process_environment("GRAFTD_TOKEN"))});
}

}  // namespace graftd::vizor
