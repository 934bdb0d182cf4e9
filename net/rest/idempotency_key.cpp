#include "net/rest/idempotency_key.hpp"

#include "core/text/number.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace graftd::rest {

std::expected<std::optional<kv::SessionKey>, http::Response> parse_idempotency_key(
    const RouteRequest& input) {
  // With two headers it would be ambiguous which one identifies the write.
  const auto count = std::ranges::count_if(input.http_request.headers, [](const auto& header) {
    return header.first == "idempotency-key";
  });
  if (count > 1) {
    return reject("send only one Idempotency-Key header; nothing was written");
  }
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
  const std::int64_t sequence = parse_number<std::int64_t>(digits).value_or(0);
  if (!is_valid_id || sequence < 1) {
    return reject(
        "Idempotency-Key must be SESSION:NUMBER, where SESSION is an ID from POST /v1/sessions and "
        "NUMBER is 1 to 2^63 - 1; nothing was written");
  }
  key.sequence = static_cast<std::uint64_t>(sequence);
  return key;
}

}  // namespace graftd::rest
