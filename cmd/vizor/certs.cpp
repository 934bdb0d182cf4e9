#include "cmd/vizor/certs.hpp"

#include "cmd/cli/environment.hpp"
#include "cmd/logging/log.hpp"
#include "net/tls/certificates.hpp"

namespace graftd {

void take_credentials(const CredentialWords& words,
                      bool tolerates_plain,
                      viz::VizorOptions& options) {
  if (!words.certs.empty()) {
    options.certificates = std::make_shared<Certificates>(
        CertificatesOptions{.folder = words.certs,
                            .serves = true,
                            .tolerates_plain = tolerates_plain,
                            .tell = detail_logger(LogLevel::info, "TLS certificate status"),
                            .warn = detail_logger(LogLevel::warn, "TLS certificate problem")});
  }
  if (options.beats) {
    options.beats->certificates = options.certificates;
  }
  use_credentials({options.certificates, token_of(words, process_environment("GRAFTD_TOKEN"))});
}

}  // namespace graftd
