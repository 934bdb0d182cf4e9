#include "cmd/cli/credentials.hpp"

#include "cmd/cli/command.hpp"
#include "net/tls/certificates.hpp"
#include "net/url_userinfo.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <iostream>
#include <mutex>
#include <utility>

namespace graftd::cli {
namespace {

struct SharedCredentials {
  std::mutex mutex;
  http::Credentials current;
};

// The object is never destroyed, because other threads may still send requests during exit.
SharedCredentials& shared_credentials() {
  static auto* const shared = new SharedCredentials;
  return *shared;
}

// Strips trailing whitespace. Throws UsageError if the rest is empty or not printable ASCII.
std::string checked_token(const std::string& flag, std::string token) {
  token.erase(token.find_last_not_of(" \t\r\n") + 1);
  if (token.empty() || std::ranges::any_of(token, [](char c) { return c <= ' ' || c > '~'; })) {
    throw UsageError(flag + ": invalid token; expected the form ID.SECRET");
  }
  return token;
}

}  // namespace

void declare_credential_flags(Command& command, CredentialFlags& flags) {
  command.option("certs", flags.certs, certs_help)->type_name("DIR");
  command.option("token", flags.token, token_help)->type_name("TOKEN");
  command.option("token-file", flags.token_file, token_file_help)->type_name("FILE");
}

std::string resolve_token(const CredentialFlags& flags,
                          const std::optional<std::string>& env_token) {
  const std::string token = flags.token.empty() ? env_token.value_or("") : flags.token;
  if (flags.token_file.empty() || token != env_token.value_or("")) {
    return token.empty() ? "" : checked_token("-token", token);
  }
  const std::optional<std::string> text = tls::read_small_file(flags.token_file);
  if (!text) {
    // The message omits the path, which may be a token passed to the wrong flag.
    throw UsageError("-token-file: file not found");
  }
  return checked_token("-token-file", *text);
}

std::shared_ptr<tls::Certificates> load_client_certificates(const std::string& directory,
                                                            const std::string& log_prefix) {
  if (directory.empty()) {
    return nullptr;
  }
  return std::make_shared<tls::Certificates>(tls::CertificatesOptions{
      .directory = directory, .log_warning = [log_prefix](const std::string& warning) {
        std::cerr << fmt::format("{}: {}\n", log_prefix, warning);
      }});
}

void require_certs_for(std::string_view flag, std::string_view text, const std::string& directory) {
  if (directory.empty() && text.find("https://") != std::string_view::npos) {
    throw UsageError(
        std::string(flag) +
        ": https:// requires TLS; add -certs DIR, where DIR/ca.crt is the CA to trust");
  }
}

void set_process_credentials(http::Credentials credentials) {
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  if (credentials.certificates) {
    shared.current.certificates = std::move(credentials.certificates);
  }
  if (!credentials.token.empty()) {
    shared.current.token = std::move(credentials.token);
  }
}

http::Credentials process_credentials() {
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  return shared.current;
}

http::Client make_node_client(const HostPort& node, Duration connect_timeout) {
  http::Credentials credentials = process_credentials();
  credentials.allows_plaintext =
      credentials.certificates && credentials.certificates->allows_plaintext();
  return {node, connect_timeout, {}, std::move(credentials)};
}

http::Credentials credentials_for_vizor(std::string_view url) {
  return {
      .certificates = url.starts_with("https://") ? process_credentials().certificates : nullptr,
      .token = net::token_from_url(url)};
}

}  // namespace graftd::cli
