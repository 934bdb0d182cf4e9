#pragma once

#include "net/api/route_request.hpp"

#include <optional>
#include <utility>
#include <variant>

namespace graftd::api {

// The session of a write: what its Idempotency-Key names, if it has one; or a refusal.
std::variant<std::optional<kv::SessionKey>, http::Response> parse_idempotency_key(
    const RouteRequest& input);

// The write in its session, or a refusal.
template <class Write>
ParseResult with_session(const RouteRequest& input, Write write) {
  auto session = parse_idempotency_key(input);
  if (http::Response* error = std::get_if<http::Response>(&session)) {
    return std::move(*error);
  }
  write.session = std::get<std::optional<kv::SessionKey>>(std::move(session));
  return write;
}

}  // namespace graftd::api
