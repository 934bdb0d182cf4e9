#pragma once

#include "net/api/route_request.hpp"

#include <optional>
#include <utility>
#include <variant>

namespace graftd {

// The session of a write: what its Idempotency-Key names, if it has one; or a refusal.
std::variant<std::optional<SessionKey>, HttpResponse> session_of(const Asked& asked);

// The write in its session, or a refusal.
template <class Write>
Reading in_session(const Asked& asked, Write write) {
  auto session = session_of(asked);
  if (HttpResponse* refusal = std::get_if<HttpResponse>(&session)) {
    return std::move(*refusal);
  }
  write.session = std::get<std::optional<SessionKey>>(std::move(session));
  return write;
}

}  // namespace graftd
