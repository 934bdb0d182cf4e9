#include "core/kv/auth_guard.hpp"

namespace graftd::kv {
namespace {

// The bits of the byte that says which optional parts of a guard follow.
constexpr unsigned guard_has_ranges = 1;
constexpr unsigned guard_has_owner = 2;

}  // namespace

void write_guard(ByteWriter& out, const AuthGuard& guard) {
  out.varint(guard.auth_revision.value);
  const bool has_owner = guard.owner != OwnerId{};
  unsigned flags = 0;
  if (guard.lease_key_ranges) {
    flags |= guard_has_ranges;
  }
  if (has_owner) {
    flags |= guard_has_owner;
  }
  out.byte(static_cast<std::uint8_t>(flags));
  if (has_owner) {
    out.fixed64(guard.owner.value);
  }
  if (guard.lease_key_ranges) {
    out.varint(guard.lease_key_ranges->size());
    for (const KeyRange& range : *guard.lease_key_ranges) {
      write_key_range(out, range);
    }
  }
}

OwnerId read_owner(ByteReader& in) {
  const OwnerId owner{in.fixed64()};
  if (owner == OwnerId{}) {
    in.fail();
  }
  return owner;
}

AuthGuard read_guard(ByteReader& in) {
  AuthGuard guard{.auth_revision = {in.varint()}};
  const unsigned parts = in.byte();
  if (parts > (guard_has_ranges | guard_has_owner)) {
    in.fail();
  }
  if ((parts & guard_has_owner) != 0) {
    guard.owner = read_owner(in);
  }
  if ((parts & guard_has_ranges) != 0) {
    for (KeyRange& range : guard.lease_key_ranges.emplace(in.list_size(2))) {
      range = read_key_range(in);
    }
  }
  return guard;
}

}  // namespace graftd::kv
