#include "core/kv/auth_guard.hpp"

namespace graftd::kv {

void write_guard(ByteWriter& out, const AuthGuard& guard) {
  out.varint(guard.auth_revision.value);
  out.boolean(guard.lease_key_ranges.has_value());
  if (guard.lease_key_ranges) {
    out.varint(guard.lease_key_ranges->size());
    for (const KeyRange& range : *guard.lease_key_ranges) {
      write_key_range(out, range);
    }
  }
}

AuthGuard read_guard(ByteReader& in) {
  AuthGuard guard{.auth_revision = {in.varint()}};
  if (in.boolean()) {
    for (KeyRange& range : guard.lease_key_ranges.emplace(in.list_size(2))) {
      range = read_key_range(in);
    }
  }
  return guard;
}

}  // namespace graftd::kv
