#include "net/http/conditions.hpp"

#include <algorithm>

namespace graftd::http {

std::expected<void, std::string> validate_conditions(const Request& request, Conditions evaluated) {
  if (request.method == "GET" || request.method == "HEAD") {
    return {};
  }
  if (request.header("if-unmodified-since") != nullptr) {
    return std::unexpected(
        "If-Unmodified-Since is not supported; send a key's revision in If-Match with PUT or "
        "DELETE /v1/kv/NAME; nothing was written");
  }
  const auto entity_tags = std::ranges::count_if(request.headers, [](const auto& field) {
    return field.first == "if-match" || field.first == "if-none-match";
  });
  if (entity_tags > 0 && evaluated == Conditions::none) {
    return std::unexpected(
        "this route takes no If-Match or If-None-Match; to write keys conditionally, send the "
        "header with PUT or DELETE /v1/kv/NAME, or put the condition in the body of a "
        "transaction; nothing was written");
  }
  if (entity_tags > 1) {
    return std::unexpected("send only one If-Match or If-None-Match header; nothing was written");
  }
  return {};
}

}  // namespace graftd::http
