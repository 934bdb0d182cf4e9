#include "core/kv/auth_guard.hpp"

namespace graftd {

void write_guard(ByteWriter& out, const AuthGuard& guard) {
  out.number(guard.auth_revision.value);
  out.boolean(guard.lease_keys.has_value());
  if (guard.lease_keys) {
    out.number(guard.lease_keys->size());
    for (const KeyRange& range : *guard.lease_keys) {
      write_range(out, range);
    }
  }
}

AuthGuard read_guard(ByteReader& in) {
  AuthGuard guard{.auth_revision = {in.number()}};
  if (in.boolean()) {
    for (KeyRange& range : guard.lease_keys.emplace(in.count(2))) {
      range = read_range(in);
    }
  }
  return guard;
}

}  // namespace graftd
