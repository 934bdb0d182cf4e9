#include "core/kv/auth_record.hpp"

#include <string>

namespace graftd::kv {

Digest AuthRecord::digest() const {
  const Digest seed = digest_of(std::to_string(harmless_changes), {revision.value});
  return revision == Revision{} ? Digest{} : digest_of(bytes, seed);
}

void write_auth_record(ByteWriter& out, const AuthRecord& record) {
  out.varint(record.revision.value);
  out.text(record.bytes.view());
  out.varint(record.harmless_changes);
}

AuthRecord read_auth_record(ByteReader& in) {
  AuthRecord record{.revision = {in.varint()}, .bytes = in.text(), .harmless_changes = in.varint()};
  if (record.revision == Revision{} ? record != AuthRecord{}
                                    : record.harmless_changes >= record.revision.value) {
    in.fail();
  }
  return record;
}

}  // namespace graftd::kv
