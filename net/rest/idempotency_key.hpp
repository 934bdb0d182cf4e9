#pragma once

#include "net/rest/route_request.hpp"

#include <expected>
#include <optional>
#include <utility>

namespace graftd::rest {

// Parses the request's `Idempotency-Key: SESSION:NUMBER` header into the session key that
// deduplicates retries of a write. Returns nullopt if the header is absent, or a 400 response if it
// is malformed or repeated.
std::expected<std::optional<kv::SessionKey>, http::Response> parse_idempotency_key(
    const RouteRequest& input);

// Returns `write`, a put, delete or transaction request, with its `session` set from the
// Idempotency-Key header, if there is one. Returns a 400 response if that header is invalid.
template <class Write>
ParseResult with_session(const RouteRequest& input, Write write) {
  auto session = parse_idempotency_key(input);
  if (!session) {
    return std::unexpected(std::move(session.error()));
  }
  write.session = *std::move(session);
  return write;
}

}  // namespace graftd::rest
