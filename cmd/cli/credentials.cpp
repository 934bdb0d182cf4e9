#include "cmd/cli/credentials.hpp"

#include "cmd/cli/command.hpp"
#include "net/tls/certificates.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <iostream>
#include <mutex>
#include <utility>

namespace graftd {
namespace {

struct SharedCredentials {
  std::mutex mutex;
  HttpCredentials held;
};

// Never destroyed: threads may still call somebody while the process ends.
SharedCredentials& shared_credentials() {
  static auto* const shared = new SharedCredentials;
  return *shared;
}

std::string checked_token(const std::string& flag, std::string token) {
  token.erase(token.find_last_not_of(" \t\r\n") + 1);
  if (token.empty() || std::ranges::any_of(token, [](char c) { return c <= ' ' || c > '~'; })) {
    throw BadUsage(flag + ": invalid token; expected the form ID.SECRET");
  }
  return token;
}

}  // namespace

void declare_credentials(CliCommand& command, CredentialWords& words) {
  command.option("certs", words.certs, certs_help)->type_name("DIR");
  command.option("token", words.token, token_help)->type_name("TOKEN");
  command.option("token-file", words.token_file, token_file_help)->type_name("FILE");
}

std::string token_of(const CredentialWords& words, const std::optional<std::string>& inherited) {
  const std::string token = words.token.empty() ? inherited.value_or("") : words.token;
  if (words.token_file.empty() || token != inherited.value_or("")) {
    return token.empty() ? "" : checked_token("-token", token);
  }
  const std::optional<std::string> text = read_small_file(words.token_file);
  if (!text) {
    throw BadUsage("-token-file: file not found");  // its name may be a token, by mistake
  }
  return checked_token("-token-file", *text);
}

std::shared_ptr<Certificates> client_certificates(const std::string& folder,
                                                  const std::string& speaker) {
  if (folder.empty()) {
    return nullptr;
  }
  return std::make_shared<Certificates>(CertificatesOptions{
      .folder = folder,
      .warn = [speaker](const std::string& it) { std::cerr << speaker + ": " + it + "\n"; }});
}

void require_certs_for(std::string_view flag, std::string_view text, const std::string& folder) {
  if (folder.empty() && text.find("https://") != std::string_view::npos) {
    throw BadUsage(std::string(flag) +
                   ": https:// requires TLS; add -certs DIR, where DIR/ca.crt is the CA to trust");
  }
}

void use_credentials(HttpCredentials credentials) {
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  if (credentials.certificates) {
    shared.held.certificates = std::move(credentials.certificates);
  }
  if (!credentials.token.empty()) {
    shared.held.token = std::move(credentials.token);
  }
}

HttpCredentials own_credentials() {
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  return shared.held;
}

HttpConnection connection_to_node(const HostPort& node, Duration connect_timeout) {
  HttpCredentials credentials = own_credentials();
  credentials.falls_back = credentials.certificates && credentials.certificates->tolerates_plain();
  return {node, connect_timeout, {}, std::move(credentials)};
}

HttpCredentials credentials_for_vizor(std::string_view url) {
  return {.certificates = url.starts_with("https://") ? own_credentials().certificates : nullptr,
          .token = token_in_url(url)};
}

}  // namespace graftd
