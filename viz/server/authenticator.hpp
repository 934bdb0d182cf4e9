#pragma once

#include "net/http/message.hpp"
#include "viz/log_notice.hpp"
#include "viz/server/tokens.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::server {

// The authenticated sender of a request to vizor. The default value stands for an unauthenticated
// client.
struct Identity {
  std::string name;  // The name of the token or certificate; empty if unauthenticated.
  Permission permission = Permission::none;
  bool operator==(const Identity&) const = default;
};

// Authenticates and authorizes HTTP requests to a vizor that has a token file, and writes the audit
// log. A client is identified by a token, by the session cookie of a login, or by the TLS
// certificate of a cluster member. Sessions are kept only in memory. Not thread-safe.
class Authenticator {
 public:
  // The minimum time between two reads of the token file by tick().
  static constexpr std::int64_t reload_interval_us = 200'000;
  // The lifetime of a login session: 12 hours from the login, regardless of activity.
  static constexpr std::int64_t session_ttl_us = 12 * 3'600'000'000LL;
  // The maximum number of login sessions per token. A further login ends that token's oldest
  // session.
  static constexpr std::size_t sessions_per_token_max = 32;
  // The maximum number of audit log lines per minute, counted separately for allowed and denied
  // requests. Further requests are reported only as a total.
  static constexpr std::size_t audit_lines_per_minute_max = 60;

  // A callback that receives the audit log lines and the messages about the token file.
  using Logger = NoticeLogger;

  // Loads the tokens from `token_file`; if it is unreadable, logs a warning and accepts no token.
  // `port` is vizor's listen port. It becomes part of the session cookie's name, because browsers
  // send a host's cookies to all its ports.
  Authenticator(std::string token_file, std::uint16_t port, Logger logger, std::int64_t now_us);

  // Sets the listen port that is part of the session cookie's name. Call it before the first login,
  // with the port that was actually bound; that differs from the configured one if port 0 was
  // requested.
  void set_port(std::uint16_t port);

  // Reloads the token file if it has changed and expires old sessions; call it periodically. An
  // unreadable file counts as empty. Returns true if tokens were reloaded or sessions ended since
  // the last call, in which case the caller must authenticate long-lived connections again.
  bool tick(std::int64_t now_us);

  // Returns the identity of the request's sender, trying in this order the Authorization header
  // (Bearer, or Basic with the token as password), the session cookie, and the client certificate.
  // A cluster member's certificate grants Permission::ingest. Returns Permission::none if nothing
  // grants a permission. Does not write to the audit log.
  Identity authenticate(const http::Request& request) const;
  // Succeeds if the sender of `request` has the `required` permission. Otherwise audits the denial
  // and fails with the response to send: 401 without valid credentials, or 403 if their permission
  // is insufficient. `action` is written to the audit log, so it must not contain text from the
  // request.
  std::expected<void, http::Response> require_permission(const http::Request& request,
                                                         std::string_view action,
                                                         Permission required);

  // Starts a browser session for the token `secret` and returns the value of the Set-Cookie header.
  // Returns nullopt if the token is unknown or does not grant Permission::view. Both outcomes are
  // audited.
  std::optional<std::string> log_in(const http::Request& request, std::string_view secret);
  // Ends the session that the request's cookie names, if any. Always returns a Set-Cookie header
  // value that deletes the cookie.
  std::string log_out(const http::Request& request);

  // Writes to the audit log that the sender of `request` was allowed to perform `action`.
  void audit_allowed(const http::Request& request, std::string_view action);
  // Writes a denial to the audit log for an unauthenticated client at address `remote` that was
  // rejected before require_permission(), for example by the TLS handshake or the origin check.
  void audit_denied(const std::string& remote, std::string_view action);

  // Returns the total number of denials, including those omitted from the audit log by its rate
  // limit.
  std::uint64_t denied_count() const { return denied_count_; }

 private:
  struct Session {
    std::string cookie_hash;
    std::string token_hash;
    std::int64_t expires_us = 0;
  };

  void load_tokens();
  Identity find_identity(std::string_view token_hash) const;
  Identity authenticate_header(std::string_view header) const;
  // Returns the SHA-256 of the request's session cookie, or "" if there is no such cookie.
  std::string session_cookie_hash(const http::Request& request) const;
  void audit(bool allowed,
             std::string_view action,
             const Identity& identity,
             const std::string& remote);
  void log_suppressed_audits();

  std::string token_file_;
  std::string cookie_name_;
  Logger logger_;
  std::int64_t now_us_;
  std::int64_t minute_start_us_;
  std::optional<std::string> file_text_;  // nullopt if the token file is unreadable.
  std::vector<Token> tokens_;
  std::vector<Session> sessions_;  // Oldest first.
  bool changed_ = false;           // The result of the next tick().
  std::size_t allowed_this_minute_ = 0;
  std::size_t denied_this_minute_ = 0;
  std::uint64_t denied_count_ = 0;
};

}  // namespace graftd::viz::server
