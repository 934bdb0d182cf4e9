#include "viz/server/authenticator.hpp"

#include "net/auth/password_hash.hpp"
#include "net/encoding/base64.hpp"
#include "net/encoding/text.hpp"

#include <boost/beast/core/string.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr std::int64_t minute_us = 60'000'000;
// Without a Path attribute, a browser uses the directory of the login URL as it sees it (RFC 6265
// §5.1.4), which is correct under any path prefix of a reverse proxy.
constexpr const char* cookie_attributes = "; Secure; HttpOnly; SameSite=Strict";

}  // namespace

Authenticator::Authenticator(std::string token_file,
                             std::uint16_t port,
                             Logger logger,
                             std::int64_t now_us)
    : token_file_(std::move(token_file)),
      logger_(std::move(logger)),
      now_us_(now_us),
      minute_start_us_(now_us),
      file_text_(read_token_file(token_file_)) {
  if (const TokenList list = parse_tokens(file_text_.value_or(""));
      !list.is_text && list.tokens.empty()) {
    throw std::runtime_error(fmt::format("{} {}", token_file_, net::not_text_error));
  }
  set_port(port);
  load_tokens();
}

void Authenticator::set_port(std::uint16_t port) {
  cookie_name_ = fmt::format("graftd_vizor_{}", port);
}

bool Authenticator::tick(std::int64_t now_us) {
  if (now_us - now_us_ >= reload_interval_us) {
    now_us_ = now_us;
    if (auto text = read_token_file(token_file_); text != file_text_) {
      file_text_ = std::move(text);
      load_tokens();
    }
    if (std::erase_if(sessions_,
                      [&](const Session& session) { return session.expires_us <= now_us; }) > 0) {
      changed_ = true;
    }
    if (now_us - minute_start_us_ >= minute_us) {
      log_suppressed_audits();
    }
  }
  return std::exchange(changed_, false);
}

void Authenticator::load_tokens() {
  TokenList list = parse_tokens(file_text_.value_or(""));
  tokens_ = std::move(list.tokens);
  changed_ = true;
  if (file_text_) {
    logger_(LogNotice::info("loaded tokens", {{"file", token_file_}, {"count", tokens_.size()}}));
  } else {
    logger_(LogNotice::warning("token file is missing or unreadable", {{"file", token_file_}}));
  }
  if (list.first_invalid_line > 0) {
    logger_(LogNotice::warning(
        "ignoring invalid line in token file",
        {{"file", token_file_},
         {"line", static_cast<std::uint64_t>(list.first_invalid_line)},
         {"hint", list.is_text ? "use NAME PERMISSION SHA256" : "save the file as UTF-8"}}));
  }
  if (std::ranges::none_of(tokens_, [](const Token& token) {
        return permits(token.permission, Permission::view);
      })) {
    logger_(LogNotice::warning(
        "no token allows logging in",
        {{"hint", fmt::format("run graftd vizor token {} NAME view", token_file_)}}));
  }
}

Identity Authenticator::find_identity(std::string_view token_hash) const {
  const auto found = std::ranges::find_if(tokens_, [&](const Token& token) {
    return net::constant_time_equal(token.hash, token_hash);
  });
  return found == tokens_.end() ? Identity() : Identity{found->name, found->permission};
}

Identity Authenticator::authenticate_header(std::string_view header) const {
  const std::string_view scheme = header.substr(0, header.find(' '));
  const std::string_view credentials = header.substr(header.rfind(' ') + 1);
  if (boost::beast::iequals(scheme, "Bearer")) {
    return find_identity(net::sha256(credentials));
  }
  const std::string user_and_password = net::decode_base64(credentials).value_or("");
  const std::size_t colon = user_and_password.find(':');
  if (!boost::beast::iequals(scheme, "Basic") || colon == std::string::npos) {
    return {};
  }
  const Identity identity = find_identity(net::sha256(user_and_password.substr(colon + 1)));
  return identity.name == user_and_password.substr(0, colon) ? identity : Identity();
}

std::string Authenticator::session_cookie_hash(const http::Request& request) const {
  const std::string* header = request.header("cookie");
  const std::string cookies = "; " + (header == nullptr ? "" : *header);
  const std::string prefix = fmt::format("; {}=", cookie_name_);
  const std::size_t found = cookies.find(prefix);
  if (found == std::string::npos) {
    return "";
  }
  const std::size_t begin = found + prefix.size();
  return net::sha256(cookies.substr(begin, cookies.find(';', begin) - begin));
}

// An invalid Authorization header is ignored instead of rejected, because it may be meant for a
// proxy.
Identity Authenticator::authenticate(const http::Request& request) const {
  if (const std::string* header = request.header("authorization")) {
    if (Identity identity = authenticate_header(*header); identity.permission != Permission::none) {
      return identity;
    }
  }
  const auto session =
      std::ranges::find(sessions_, session_cookie_hash(request), &Session::cookie_hash);
  if (session != sessions_.end()) {
    return find_identity(session->token_hash);
  }
  if (request.peer_identity == nullptr) {
    return {};
  }
  return {http::percent_encode(request.peer_identity->name),
          request.peer_identity->is_member ? Permission::ingest : Permission::none};
}

std::expected<void, http::Response> Authenticator::require_permission(const http::Request& request,
                                                                      std::string_view action,
                                                                      Permission required) {
  const Identity identity = authenticate(request);
  if (permits(identity.permission, required)) {
    return {};
  }
  audit(/*allowed=*/false, action, identity, request.remote);
  const std::string requirement =
      "this request requires a token with the permission " + std::string(name_of(required));
  if (identity.permission != Permission::none) {
    return std::unexpected(http::json_error(403,
                                            "forbidden",
                                            fmt::format("{}; {} has the permission {}",
                                                        requirement,
                                                        identity.name,
                                                        name_of(identity.permission))));
  }
  http::Response response = http::json_error(
      401,
      "unauthenticated",
      requirement +
          "; send it as Authorization: Bearer TOKEN, or create one with `graftd vizor token`");
  // Some log collectors send credentials only after a Basic challenge. Other routes do not use
  // Basic, because a browser would show a password dialog.
  response.headers.emplace_back(
      "WWW-Authenticate", required == Permission::ingest ? "Basic realm=\"vizor\"" : "Bearer");
  return std::unexpected(std::move(response));
}

std::optional<std::string> Authenticator::log_in(const http::Request& request,
                                                 std::string_view secret) {
  const std::string hash = net::sha256(secret);
  const Identity identity = find_identity(hash);
  const bool allowed = permits(identity.permission, Permission::view);
  audit(allowed, "/login", identity, request.remote);
  if (!allowed) {
    return std::nullopt;
  }
  if (std::cmp_greater_equal(std::ranges::count(sessions_, hash, &Session::token_hash),
                             sessions_per_token_max)) {
    sessions_.erase(std::ranges::find(sessions_, hash, &Session::token_hash));
    changed_ = true;
  }
  const std::string cookie = net::random_secret();
  sessions_.push_back({.cookie_hash = net::sha256(cookie),
                       .token_hash = hash,
                       .expires_us = now_us_ + session_ttl_us});
  return fmt::format("{}={}{}", cookie_name_, cookie, cookie_attributes);
}

std::string Authenticator::log_out(const http::Request& request) {
  const auto session =
      std::ranges::find(sessions_, session_cookie_hash(request), &Session::cookie_hash);
  if (session != sessions_.end()) {
    audit_allowed(request, "/logout");
    sessions_.erase(session);
    changed_ = true;
  }
  return fmt::format("{}=; Max-Age=0{}", cookie_name_, cookie_attributes);
}

void Authenticator::audit_allowed(const http::Request& request, std::string_view action) {
  audit(/*allowed=*/true, action, authenticate(request), request.remote);
}

void Authenticator::audit_denied(const std::string& remote, std::string_view action) {
  audit(/*allowed=*/false, action, {}, remote);
}

void Authenticator::audit(bool allowed,
                          std::string_view action,
                          const Identity& identity,
                          const std::string& remote) {
  if (!allowed) {
    ++denied_count_;
  }
  std::size_t& this_minute = allowed ? allowed_this_minute_ : denied_this_minute_;
  ++this_minute;
  if (this_minute <= audit_lines_per_minute_max) {
    const std::vector<LogNotice::Field> fields{
        {"who", identity.name.empty() ? std::string("unauthenticated") : identity.name},
        {"from", remote},
        {"what", std::string(action)}};
    logger_(allowed ? LogNotice::info("audit: request allowed", fields)
                    : LogNotice::warning("audit: request denied", fields));
  }
}

void Authenticator::log_suppressed_audits() {
  const auto suppressed = [](std::size_t count) {
    return count - std::min(count, audit_lines_per_minute_max);
  };
  const std::size_t denied = suppressed(denied_this_minute_);
  const std::size_t allowed = suppressed(allowed_this_minute_);
  denied_this_minute_ = 0;
  allowed_this_minute_ = 0;
  if (denied + allowed > 0) {
    logger_(LogNotice::warning("audit: lines suppressed in the last minute",
                               {{"denied", denied}, {"allowed", allowed}}));
  }
  minute_start_us_ = now_us_;
}

}  // namespace graftd::viz::server
