#pragma once

#include "core/bytes.hpp"
#include "core/kv/transaction.hpp"

#include <optional>
#include <vector>

namespace graftd::kv {

// The conditions under which a request's authorization is still valid: the users and roles have not
// changed, and any lease that the request uses has only permitted keys. The member that receives
// the request authorizes it and attaches an AuthGuard. The conditions are checked when the request
// takes effect: when its log entry is applied, or when its read is served.
struct AuthGuard {
  // The modification revision of the users and roles (auth_state_key) that were used; 0 if there
  // were none. If they have changed since, the request is rejected and must be authorized again.
  Revision auth_revision{};
  // The request may use a lease only if all keys of that lease are in these ranges. With nullopt it
  // may use any lease.
  std::optional<std::vector<KeyRange>> lease_key_ranges{};
  bool operator==(const AuthGuard&) const = default;
};

// Encodes an AuthGuard in the format used in log entries and forwarded requests.
void write_guard(ByteWriter& out, const AuthGuard& guard);
// Decodes an AuthGuard written by write_guard(). Malformed input fails the reader.
AuthGuard read_guard(ByteReader& in);

}  // namespace graftd::kv
