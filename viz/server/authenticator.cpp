#include "viz/server/authenticator.hpp"

#include "net/base64.hpp"
#include "net/password_hash.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz {
namespace {

constexpr std::int64_t minute_us = 60'000'000;
// Without a Path a browser takes the folder of the login as it sees it (RFC 6265 §5.1.4), which is
// right below any proxy.
constexpr const char* cookie_rules = "; Secure; HttpOnly; SameSite=Strict";

}  // namespace

Gate::Gate(std::string token_file, std::uint16_t port, Say say, std::int64_t now_us)
    : token_file_(std::move(token_file)),
      cookie_name_("graftd_vizor_" + std::to_string(port)),
      say_(std::move(say)),
      now_us_(now_us),
      minute_began_us_(now_us),
      file_text_(read_token_file(token_file_)) {
  take_tokens();
}

bool Gate::advance(std::int64_t now_us) {
  if (now_us - now_us_ >= read_every_us) {
    now_us_ = now_us;
    if (auto text = read_token_file(token_file_); text != file_text_) {
      file_text_ = std::move(text);
      take_tokens();
    }
    if (std::erase_if(logins_, [&](const Login& one) { return one.until_us <= now_us; }) > 0) {
      changed_ = true;
    }
    if (now_us - minute_began_us_ >= minute_us) {
      tell_untold();
    }
  }
  return std::exchange(changed_, false);
}

void Gate::take_tokens() {
  TokenList list = read_tokens(file_text_.value_or(""));
  tokens_ = std::move(list.tokens);
  changed_ = true;
  if (file_text_) {
    say_(LogNotice::info("loaded tokens", {{"file", token_file_}, {"count", tokens_.size()}}));
  } else {
    say_(LogNotice::warning("token file is missing or unreadable", {{"file", token_file_}}));
  }
  if (list.unreadable_line > 0) {
    say_(LogNotice::warning("ignoring invalid line in token file",
                            {{"file", token_file_},
                             {"line", static_cast<std::uint64_t>(list.unreadable_line)},
                             {"hint", "use NAME PERMISSION SHA256"}}));
  }
  if (std::ranges::none_of(tokens_,
                           [](const Token& one) { return covers(one.right, Right::look); })) {
    say_(LogNotice::warning("no token allows logging in",
                            {{"hint", "run graftd vizor token " + token_file_ + " NAME view"}}));
  }
}

Visitor Gate::holder_of(std::string_view token_hash) const {
  const auto token = std::ranges::find_if(
      tokens_, [&](const Token& one) { return same_secret(one.hash, token_hash); });
  return token == tokens_.end() ? Visitor() : Visitor{token->name, token->right};
}

Visitor Gate::authorised_by(std::string_view header) const {
  const std::string_view scheme = header.substr(0, header.find(' '));
  const std::string_view rest = header.substr(header.rfind(' ') + 1);
  if (equal_ignoring_case(scheme, "Bearer")) {
    return holder_of(sha256(rest));
  }
  const std::string pair = decode_base64(rest).value_or("");
  const std::size_t colon = pair.find(':');
  if (!equal_ignoring_case(scheme, "Basic") || colon == std::string::npos) {
    return {};
  }
  const Visitor holder = holder_of(sha256(pair.substr(colon + 1)));
  return holder.name == pair.substr(0, colon) ? holder : Visitor();
}

std::string Gate::cookie_hash_of(const HttpRequest& request) const {
  const std::string* header = request.header("cookie");
  const std::string all = "; " + (header == nullptr ? "" : *header);
  const std::string mark = "; " + cookie_name_ + "=";
  const std::size_t found = all.find(mark);
  if (found == std::string::npos) {
    return "";
  }
  const std::size_t begin = found + mark.size();
  return sha256(all.substr(begin, all.find(';', begin) - begin));
}

// A header that proves nothing is passed over: it may be meant for a proxy.
Visitor Gate::identify(const HttpRequest& request) const {
  if (const std::string* header = request.header("authorization")) {
    if (Visitor holder = authorised_by(*header); holder.right != Right::none) {
      return holder;
    }
  }
  const auto login = std::ranges::find(logins_, cookie_hash_of(request), &Login::cookie_hash);
  if (login != logins_.end()) {
    return holder_of(login->token_hash);
  }
  if (request.certified == nullptr) {
    return {};
  }
  return {percent_encode(request.certified->name),
          request.certified->member ? Right::send : Right::none};
}

std::optional<HttpResponse> Gate::refuse(const HttpRequest& request,
                                         std::string_view what,
                                         Right needed) {
  const Visitor who = identify(request);
  if (covers(who.right, needed)) {
    return std::nullopt;
  }
  tell(false, what, who, request.remote);
  const std::string needs =
      "this request requires a token with the permission " + std::string(name_of(needed));
  if (who.right != Right::none) {
    return json_error(
        403,
        "forbidden",
        needs + "; " + who.name + " has the permission " + std::string(name_of(who.right)));
  }
  HttpResponse response = json_error(
      401,
      "unauthenticated",
      needs + "; send it as Authorization: Bearer TOKEN, or create one with `graftd vizor token`");
  // Some collectors wait to be asked for Basic; a browser would open a window for it.
  response.headers.emplace_back("WWW-Authenticate",
                                needed == Right::send ? "Basic realm=\"vizor\"" : "Bearer");
  return response;
}

std::optional<std::string> Gate::log_in(const HttpRequest& request, std::string_view secret) {
  const std::string hash = sha256(secret);
  const Visitor who = holder_of(hash);
  const bool allowed = covers(who.right, Right::look);
  tell(allowed, "/login", who, request.remote);
  if (!allowed) {
    return std::nullopt;
  }
  if (std::cmp_greater_equal(std::ranges::count(logins_, hash, &Login::token_hash), logins_max)) {
    logins_.erase(std::ranges::find(logins_, hash, &Login::token_hash));
    changed_ = true;
  }
  const std::string cookie = random_secret();
  logins_.push_back(
      {.cookie_hash = sha256(cookie), .token_hash = hash, .until_us = now_us_ + login_lasts_us});
  return cookie_name_ + "=" + cookie + cookie_rules;
}

std::string Gate::log_out(const HttpRequest& request) {
  const auto login = std::ranges::find(logins_, cookie_hash_of(request), &Login::cookie_hash);
  if (login != logins_.end()) {
    tell_allowed(request, "/logout");
    logins_.erase(login);
    changed_ = true;
  }
  return cookie_name_ + "=; Max-Age=0" + cookie_rules;
}

void Gate::tell_allowed(const HttpRequest& request, std::string_view what) {
  tell(true, what, identify(request), request.remote);
}

void Gate::tell_refused(const std::string& remote, std::string_view what) {
  tell(false, what, {}, remote);
}

void Gate::tell(bool allowed,
                std::string_view what,
                const Visitor& who,
                const std::string& remote) {
  refusals_ += allowed ? 0 : 1;
  if (++(allowed ? allowed_this_minute_ : refused_this_minute_) <= lines_per_minute_max) {
    const std::vector<LogNotice::Field> fields{
        {"who", who.name.empty() ? std::string("unauthenticated") : who.name},
        {"from", remote},
        {"what", std::string(what)}};
    say_(allowed ? LogNotice::info("audit: request allowed", fields)
                 : LogNotice::warning("audit: request denied", fields));
  }
}

void Gate::tell_untold() {
  const auto untold = [](std::size_t& count) {
    return std::max(std::exchange(count, 0), lines_per_minute_max) - lines_per_minute_max;
  };
  const std::size_t refused = untold(refused_this_minute_);
  const std::size_t allowed = untold(allowed_this_minute_);
  if (refused + allowed > 0) {
    say_(LogNotice::warning("audit: lines suppressed in the last minute",
                            {{"denied", refused}, {"allowed", allowed}}));
  }
  minute_began_us_ = now_us_;
}

}  // namespace graftd::viz
