#include "core/kv/auth_record.hpp"

namespace graftd::kv {

Digest AuthRecord::digest() const {
  return revision == Revision{}
             ? Digest{}
             : graftd::digest_of(bytes, graftd::digest_of("auth", {revision.value}));
}

void write_auth_record(ByteWriter& out, const AuthRecord& record) {
  out.varint(record.revision.value);
  out.text(record.bytes.view());
}

AuthRecord read_auth_record(ByteReader& in) {
  AuthRecord record{.revision = {in.varint()}, .bytes = in.text()};
  if (record.revision == Revision{} && !record.bytes.empty()) {
    in.fail();
  }
  return record;
}

}  // namespace graftd::kv
