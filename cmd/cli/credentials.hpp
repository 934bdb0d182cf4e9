#pragma once

#include "net/http/client.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

// What this process shows to whom it calls. It is one party, so that is said once, at its start.
namespace graftd::cli {

class Command;

// The flags -certs, -token and -token-file.
struct CredentialFlags {
  std::string certs;
  std::string token;
  std::string token_file;
};

constexpr const char* certs_help = "use TLS with the certificates in DIR (see `graftd cert new`)";
constexpr const char* token_help =
    "authenticate with this token; prefer GRAFTD_TOKEN, because other local users can see command "
    "lines";
constexpr const char* token_file_help = "authenticate with the token in this file";

// Declares -certs, -token and -token-file on `command`.
void declare_credential_flags(Command& command, CredentialFlags& flags);

// That of -token, else of -token-file, else `inherited`, the one of the environment; empty: none.
// Throws BadUsage, which never quotes it.
std::string resolve_token(const CredentialFlags& flags,
                          const std::optional<std::string>& env_token);

// Null for no folder. Warns on standard error in the name of `speaker`; throws std::runtime_error.
std::shared_ptr<tls::Certificates> load_client_certificates(const std::string& directory,
                                                            const std::string& log_prefix);

// Throws BadUsage when an address in `text` asks for TLS, and there is no folder.
void require_certs_for(std::string_view flag, std::string_view text, const std::string& directory);

// From any thread. What is empty stays as it is: vizor runs commands in its own name.
void set_process_credentials(http::Credentials credentials);
http::Credentials process_credentials();

http::Client make_node_client(const HostPort& node, Duration connect_timeout);
// With TLS and a token only as the URL says; never with the token for nodes.
http::Credentials credentials_for_vizor(std::string_view url);

}  // namespace graftd::cli
