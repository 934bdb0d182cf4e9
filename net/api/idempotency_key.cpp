#include "net/api/idempotency_key.hpp"

#include <algorithm>
#include <limits>
#include <string_view>

namespace graftd {

namespace {

// "<client>:<sequence>"; the name may have colons of its own.
std::variant<std::optional<SessionKey>, HttpResponse> read_session(const Asked& asked) {
  const std::string* text = asked.request.header("idempotency-key");
  if (text == nullptr) {
    return std::nullopt;
  }
  const std::size_t colon = std::min(text->rfind(':'), text->size());
  SessionKey key{.client = text->substr(0, colon)};
  const std::string_view digits = std::string_view(*text).substr(std::min(colon + 1, text->size()));
  const bool named =
      !key.client.empty() && key.client.size() <= asked.limits.client_bytes_max &&
      std::all_of(key.client.begin(), key.client.end(), [](char c) { return c > ' ' && c <= '~'; });
  constexpr auto sequence_max =
      static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  if (!named || !read_number(digits, key.sequence) || key.sequence > sequence_max) {
    return bad_request(
        "Idempotency-Key must be CLIENT:NUMBER, like shop-7:1, where CLIENT is at most " +
        std::to_string(asked.limits.client_bytes_max) +
        " visible ASCII characters without spaces and NUMBER is 1 to 2^63 - 1; nothing was "
        "written");
  }
  return key;
}

// A second one would leave open which of them names the write.
std::optional<HttpResponse> refuse_second_session(const HttpRequest& request) {
  const auto keys =
      std::count_if(request.headers.begin(), request.headers.end(), [](const auto& header) {
        return header.first == "idempotency-key";
      });
  return keys > 1 ? std::optional(
                        bad_request("send only one Idempotency-Key header; nothing was written"))
                  : std::nullopt;
}

}  // namespace

std::variant<std::optional<SessionKey>, HttpResponse> session_of(const Asked& asked) {
  if (std::optional<HttpResponse> refusal = refuse_second_session(asked.request)) {
    return *std::move(refusal);
  }
  return read_session(asked);
}

}  // namespace graftd
