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

namespace graftd::viz {

// Who has asked, as far as that is proved.
struct Visitor {
  std::string name;  // empty: nobody known
  Right right = Right::none;
  bool operator==(const Visitor&) const = default;
};

// Knows who asks a vizor that is closed: by a token, by the cookie of a login, or by a member's
// certificate. Tells the operator of it. For one thread.
class Gate {
 public:
  static constexpr std::int64_t read_every_us = 200'000;
  static constexpr std::int64_t login_lasts_us = 12 * 3'600'000'000LL;
  // Of one token; the next one ends the oldest.
  static constexpr std::size_t logins_max = 32;
  // Of refusals, and apart from them of what was allowed; further ones are counted.
  static constexpr std::size_t lines_per_minute_max = 60;

  using Say = NoticeLogger;

  // Browsers send a cookie to every port of a machine, so `port` is part of its name.
  Gate(std::string token_file, std::uint16_t port, Say say, std::int64_t now_us);

  // Lets time pass, and reads the file anew; one that cannot be read holds no tokens. True when
  // somebody may have lost a right since the last call.
  bool advance(std::int64_t now_us);

  Visitor identify(const HttpRequest& request) const;
  // Nothing, 401 or 403. `what` is told, and so is nothing that the request brought.
  std::optional<HttpResponse> refuse(const HttpRequest& request,
                                     std::string_view what,
                                     Right needed);

  // Both return the value of Set-Cookie. Nothing: that is no token for the page.
  std::optional<std::string> log_in(const HttpRequest& request, std::string_view secret);
  std::string log_out(const HttpRequest& request);

  void tell_allowed(const HttpRequest& request, std::string_view what);
  // Of a stranger who did not come as far as refuse().
  void tell_refused(const std::string& remote, std::string_view what);

  std::uint64_t refusals() const { return refusals_; }

 private:
  struct Login {
    std::string cookie_hash;
    std::string token_hash;
    std::int64_t until_us = 0;
  };

  void take_tokens();
  Visitor holder_of(std::string_view token_hash) const;
  Visitor authorised_by(std::string_view header) const;
  std::string cookie_hash_of(const HttpRequest& request) const;
  void tell(bool allowed, std::string_view what, const Visitor& who, const std::string& remote);
  void tell_untold();

  std::string token_file_;
  std::string cookie_name_;
  Say say_;
  std::int64_t now_us_;
  std::int64_t minute_began_us_;
  std::optional<std::string> file_text_;
  std::vector<Token> tokens_;
  std::vector<Login> logins_;  // the oldest first
  bool changed_ = false;
  std::size_t allowed_this_minute_ = 0;
  std::size_t refused_this_minute_ = 0;
  std::uint64_t refusals_ = 0;
};

}  // namespace graftd::viz
