#include "net/rest/idempotency_key.hpp"

#include <algorithm>
#include <limits>
#include <string_view>

namespace graftd::rest {

namespace {

std::variant<std::optional<kv::SessionKey>, http::Response> parse_session_key(
    const RouteRequest& input) {
  const std::string* text = input.http_request.header("idempotency-key");
  if (text == nullptr) {
    return std::nullopt;
  }
  const std::size_t colon = std::min(text->rfind(':'), text->size());
  kv::SessionKey key{.id = text->substr(0, colon)};
  const std::string_view digits = std::string_view(*text).substr(std::min(colon + 1, text->size()));
  const bool is_valid_id =
      !key.id.empty() && key.id.size() <= input.limits.session_id_bytes_max &&
      std::all_of(key.id.begin(), key.id.end(), [](char c) { return c > ' ' && c <= '~'; });
  constexpr auto sequence_max =
      static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
  if (!is_valid_id || !parse_number(digits, key.sequence) || key.sequence > sequence_max) {
    return http::bad_request(
        "Idempotency-Key must be SESSION:NUMBER, where SESSION is an ID from POST /v1/sessions and "
        "NUMBER is 1 to 2^63 - 1; nothing was written");
  }
  return key;
}

// With two headers it would be ambiguous which one identifies the write.
std::optional<http::Response> check_single_idempotency_key(const http::Request& request) {
  const auto count =
      std::count_if(request.headers.begin(), request.headers.end(), [](const auto& header) {
        return header.first == "idempotency-key";
      });
  return count > 1 ? std::optional(http::bad_request(
                         "send only one Idempotency-Key header; nothing was written"))
                   : std::nullopt;
}

}  // namespace

std::variant<std::optional<kv::SessionKey>, http::Response> parse_idempotency_key(
    const RouteRequest& input) {
  if (std::optional<http::Response> error = check_single_idempotency_key(input.http_request)) {
    return *std::move(error);
  }
  return parse_session_key(input);
}

}  // namespace graftd::rest
