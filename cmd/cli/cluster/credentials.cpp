#include "cmd/cli/cluster/credentials.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "core/text/ascii.hpp"
#include "net/encoding/text.hpp"
#include "net/encoding/url_userinfo.hpp"
#include "net/tls/certificates.hpp"
#include "store/files/read_file.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <mutex>
#include <termios.h>
#include <unistd.h>
#include <utility>

namespace graftd::cli {
namespace {

constexpr std::string_view etcdctl_prefix = "ETCDCTL_";

struct SharedCredentials {
  std::mutex mutex;
  http::Credentials current;
  std::vector<HostPort> named;
};

// The object is never destroyed, because other threads may still send requests during exit.
SharedCredentials& shared_credentials() {
  static auto* const shared = new SharedCredentials;
  return *shared;
}

// Strips trailing whitespace. Throws UsageError if the rest is empty or not printable ASCII.
std::string checked_token(const std::string& flag, std::string token) {
  boost::trim_right_if(token, is_char_of(" \t\r\n"));
  if (token.empty() || std::ranges::any_of(token, [](char c) { return c <= ' ' || c > '~'; })) {
    throw UsageError(flag + ": invalid token; expected the form ID.SECRET");
  }
  return token;
}

}  // namespace

void declare_credential_flags(Command& command, CredentialFlags& flags) {
  command.option("certs", flags.certs, certs_help).placeholder("DIR");
  command.option("token", flags.token, token_help).placeholder("TOKEN");
  command.option("token-file", flags.token_file, token_file_help).placeholder("FILE");
}

// These flags have no GRAFTD_* variables, because `watch` and `lock` set GRAFTD_KEY for a command.
void declare_etcdctl_flags(Command& command, CredentialFlags& flags) {
  const auto declare =
      [&](const char* name, std::string& target, const char* type, const char* help) {
        command
            .option(name,
                    target,
                    fmt::format("{} (or {})", help, env_var_for_flag(name, etcdctl_prefix)))
            .placeholder(type)
            .without_env_var();
      };
  declare("cacert", flags.cacert, "FILE", "use TLS, and verify the nodes with this CA");
  declare("cert", flags.cert, "FILE", "present this client certificate");
  declare("key", flags.key, "FILE", "the private key of -cert");
  declare("user", flags.user, "NAME[:PASSWORD]", "log in as this user");
  declare("password", flags.password, "PASSWORD", "the password of -user, instead of a prompt");
}

void resolve_etcdctl_flags(CredentialFlags& flags,
                           std::string& endpoints,
                           const Environment& environment) {
  const auto fall_back = [&](std::string& value, std::string_view flag) {
    if (value.empty()) {
      value = environment(env_var_for_flag(flag, etcdctl_prefix)).value_or("");
    }
  };
  const bool has_password_flag = !flags.password.empty();
  fall_back(endpoints, "endpoints");
  if (flags.certs.empty()) {
    fall_back(flags.cacert, "cacert");
    fall_back(flags.cert, "cert");
    fall_back(flags.key, "key");
  } else if (!(flags.cacert + flags.cert + flags.key).empty()) {
    throw UsageError("-certs cannot be combined with -cacert, -cert or -key");
  }
  if (flags.token.empty() && flags.token_file.empty()) {
    fall_back(flags.user, "user");
    fall_back(flags.password, "password");
  }
  if (has_password_flag && flags.user.empty()) {
    throw UsageError(
        "-password needs -user; `login` and `user password` read theirs from standard input");
  }
  if (endpoints.starts_with("http://")) {
    flags.cacert.clear();
    flags.cert.clear();
    flags.key.clear();
  }
  if (flags.cert.empty() != flags.key.empty() || (!flags.cert.empty() && flags.cacert.empty())) {
    throw UsageError("a client certificate requires all of -cert, -key and -cacert");
  }
  if (const std::size_t colon = flags.user.find(':');
      colon != std::string::npos && flags.password.empty()) {
    flags.password = flags.user.substr(colon + 1);
    flags.user.resize(colon);
  }
  if (endpoints.empty() && !(flags.cacert + flags.user).empty() && flags.certs.empty()) {
    endpoints = "127.0.0.1:2379";
  }
}

std::string read_password(const Streams& streams, const std::string& user) {
  constexpr std::size_t line_bytes_max = 4096;
  termios saved{};
  const bool is_terminal = !streams.in_is_redirected && ::tcgetattr(STDIN_FILENO, &saved) == 0;
  if (is_terminal) {
    termios no_echo = saved;
    no_echo.c_lflag = (no_echo.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &no_echo);
    streams.err << "Password for " << user << ": " << std::flush;
  }
  // The rest of the input belongs to a program that inherits it, so none may be buffered.
  std::setvbuf(stdin, nullptr, _IONBF, 0);
  std::string line;
  for (char c = 0; line.size() <= line_bytes_max && streams.in.get(c) && c != '\n';) {
    line += c;
  }
  if (is_terminal) {
    ::tcsetattr(STDIN_FILENO, TCSANOW, &saved);
  }
  if (line.size() > line_bytes_max) {
    throw UsageError("the password exceeds 4 KiB");
  }
  if (line.ends_with('\r')) {
    line.pop_back();
  }
  const auto password = net::to_text(line);
  if (!password) {
    throw UsageError("the password " + password.error());
  }
  return *password;
}

std::string resolve_token(const CredentialFlags& flags,
                          const std::optional<std::string>& env_token) {
  const std::string token = flags.token.empty() ? env_token.value_or("") : flags.token;
  if (flags.token_file.empty() || token != env_token.value_or("")) {
    return token.empty() ? "" : checked_token("-token", token);
  }
  constexpr std::size_t file_bytes_max = 64 << 10;
  const auto text = store::read_file(flags.token_file, file_bytes_max)
                        .transform_error(&store::ReadError::message)
                        .and_then(net::to_text);
  if (!text) {
    // The message omits the path, which may be a token passed to the wrong flag.
    throw UsageError("-token-file: the file " + text.error());
  }
  return checked_token("-token-file", *text);
}

std::shared_ptr<tls::Certificates> load_client_certificates(const CredentialFlags& flags,
                                                            const std::string& log_prefix) {
  if (!flags.uses_tls()) {
    return nullptr;
  }
  return std::make_shared<tls::Certificates>(tls::CertificatesOptions{
      .directory = flags.certs,
      .files = {.certificate = flags.cert, .key = flags.key, .ca = flags.cacert},
      .log_warning = [log_prefix](const std::string& warning) {
        std::cerr << fmt::format("{}: {}\n", log_prefix, warning);
      }});
}

void require_certs_for(std::string_view flag, std::string_view text, const std::string& directory) {
  if (directory.empty() && text.contains("https://")) {
    throw UsageError(
        std::string(flag) +
        ": https:// requires TLS; add -certs DIR, where DIR/ca.crt is the CA to trust");
  }
}

void require_tls_for(std::string_view flag, std::string_view text, const CredentialFlags& flags) {
  if (!flags.uses_tls() && text.contains("https://")) {
    throw UsageError(
        std::string(flag) +
        ": https:// requires TLS; add -certs DIR, where DIR/ca.crt is the CA to trust, "
        "or -cacert FILE");
  }
}

void set_process_credentials(http::Credentials credentials, const std::vector<HostPort>& named) {
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  shared.named.insert(shared.named.end(), named.begin(), named.end());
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
  SharedCredentials& shared = shared_credentials();
  const std::scoped_lock lock(shared.mutex);
  http::Credentials credentials = shared.current;
  credentials.is_endpoint_named = std::ranges::contains(shared.named, node);
  credentials.allows_plaintext =
      credentials.certificates && credentials.certificates->allows_plaintext();
  return {node, connect_timeout, {}, std::move(credentials)};
}

http::Credentials credentials_for_vizor(std::string_view url) {
  return {
      .certificates = url.starts_with("https://") ? process_credentials().certificates : nullptr,
      .token = net::token_from_url(url),
      .is_endpoint_named = true};
}

}  // namespace graftd::cli
