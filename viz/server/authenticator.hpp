#pragma once

#include "net/http/message.hpp"
#include "viz/log_notice.hpp"
#include "viz/server/tokens.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::server {

// Who has asked, as far as that is proved.
struct Identity {
  std::string name;  // empty: nobody known
  Permission permission = Permission::none;
  bool operator==(const Identity&) const = default;
};

// Knows who asks a vizor that is closed: by a token, by the cookie of a login, or by a member's
// certificate. Tells the operator of it. For one thread.
class Authenticator {
 public:
  static constexpr std::int64_t reload_interval_us = 200'000;
  static constexpr std::int64_t session_ttl_us = 12 * 3'600'000'000LL;
  // Of one token; the next one ends the oldest.
  static constexpr std::size_t sessions_per_token_max = 32;
  // Of refusals, and apart from them of what was allowed; further ones are counted.
  static constexpr std::size_t audit_lines_per_minute_max = 60;

  using Logger = NoticeLogger;

  // Browsers send a cookie to every port of a machine, so `port` is part of its name.
  Authenticator(std::string token_file, std::uint16_t port, Logger logger, std::int64_t now_us);

  // Lets time pass, and reads the file anew; one that cannot be read holds no tokens. True when
  // somebody may have lost a right since the last call.
  bool tick(std::int64_t now_us);

  Identity authenticate(const http::Request& request) const;
  // Nothing, 401 or 403. `what` is told, and so is nothing that the request brought.
  std::optional<http::Response> authorize(const http::Request& request,
                                          std::string_view action,
                                          Permission required);

  // Both return the value of Set-Cookie. Nothing: that is no token for the page.
  std::optional<std::string> log_in(const http::Request& request, std::string_view secret);
  std::string log_out(const http::Request& request);

  void audit_allowed(const http::Request& request, std::string_view action);
  // Of a stranger who did not come as far as refuse().
  void audit_denied(const std::string& remote, std::string_view action);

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
  std::optional<std::string> file_text_;
  std::vector<Token> tokens_;
  std::vector<Session> sessions_;  // the oldest first
  bool changed_ = false;
  std::size_t allowed_this_minute_ = 0;
  std::size_t denied_this_minute_ = 0;
  std::uint64_t denied_count_ = 0;
};

}  // namespace graftd::viz::server
