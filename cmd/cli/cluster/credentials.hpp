#pragma once

#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/terminal/streams.hpp"
#include "net/http/client.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The TLS certificates and the token that this process presents to the servers that it calls. A
// process has one identity, so the credentials are global and are set at startup.
namespace graftd::cli {

class Command;

// The values of the flags for credentials. A field is empty if its flag is not set.
struct CredentialFlags {
  std::string certs;  // The certificate directory.
  std::string token;
  std::string token_file;
  // etcdctl's flags.
  std::string cacert{};
  std::string cert{};
  std::string key{};
  std::string user{};
  std::string password{};

  bool uses_tls() const { return !certs.empty() || !cacert.empty(); }
};

// The --help text of the -certs flag.
constexpr const char* certs_help = "use TLS with the certificates in DIR (see `graftd cert new`)";
// The --help text of the -token flag.
constexpr const char* token_help =
    "authenticate with this token; prefer GRAFTD_TOKEN, because other local users can see command "
    "lines";
// The --help text of the -token-file flag.
constexpr const char* token_file_help = "authenticate with the token in this file";

// Declares -certs, -token and -token-file on `command`. Parsing stores their values in `flags`.
void declare_credential_flags(Command& command, CredentialFlags& flags);

// Declares etcdctl's --cacert, --cert, --key, --user and --password on `command`.
void declare_etcdctl_flags(Command& command, CredentialFlags& flags);

// Completes `flags` and `endpoints`, the text of a list of addresses, from the ETCDCTL_* variables,
// unless graftd's own flags cover the same ground. Splits --user NAME:PASSWORD. As in etcdctl, an
// http:// endpoint disables the TLS files, and with any of these flags the default endpoint is
// 127.0.0.1:2379. Throws UsageError if the flags do not fit together.
void resolve_etcdctl_flags(CredentialFlags& flags,
                           std::string& endpoints,
                           const Environment& environment);

// Reads a password from `streams.in`, with a prompt and without echo if that is a terminal. Removes
// only a byte order mark and the line end. Throws UsageError if the line is not UTF-8 or too long.
std::string read_password(const Streams& streams, const std::string& user);

// Returns the authentication token from -token, else from the file named by -token-file, else
// `env_token` (the value of the environment variable); returns an empty string if there is none.
// Throws UsageError if the file cannot be read or the token is malformed. The error never includes
// the token.
std::string resolve_token(const CredentialFlags& flags,
                          const std::optional<std::string>& env_token);

// Loads the TLS certificates of -certs or --cacert, or returns null if neither is set. Warnings go
// to standard error, prefixed with `log_prefix`. Throws std::runtime_error if the certificates
// cannot be loaded.
std::shared_ptr<tls::Certificates> load_client_certificates(const CredentialFlags& flags,
                                                            const std::string& log_prefix);

// Checks that an https:// address comes with certificates: throws UsageError if `text` contains
// such an address and `directory` is empty. `text` is the value of `flag`, and `directory` is the
// value of -certs.
void require_certs_for(std::string_view flag, std::string_view text, const std::string& directory);

// Like require_certs_for(), for a command that also has etcdctl's flags.
void require_tls_for(std::string_view flag, std::string_view text, const CredentialFlags& flags);

// Sets the certificates and the token that this process uses for outgoing requests. A null or empty
// field keeps its current value, so that commands that vizor runs in-process use vizor's
// credentials. Adds `named` to the endpoints that may receive them without TLS. Thread-safe.
void set_process_credentials(http::Credentials credentials,
                             const std::vector<HostPort>& named = {});
// Returns the certificates and the token set by set_process_credentials(); both are empty by
// default. Thread-safe.
http::Credentials process_credentials();

// Returns an HTTP client for the graftd node at `node` that authenticates with
// process_credentials(). The client connects on its first request.
http::Client make_node_client(const HostPort& node, Duration connect_timeout);
// Returns the credentials for requests to the vizor at `url`: the process's certificates if the URL
// begins with https://, and the token embedded in the URL, if any. The process's own token is for
// nodes and is never sent to vizor.
http::Credentials credentials_for_vizor(std::string_view url);

}  // namespace graftd::cli
