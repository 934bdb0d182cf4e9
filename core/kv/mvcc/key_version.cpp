#include "core/kv/mvcc/key_version.hpp"

namespace graftd::kv {

KeyVersion VersionHeader::with_value(Value value) const {
  return {.key = key,
          .versioned = {.value = std::move(value), .mod_revision = revision, .metadata = metadata},
          .deleted = deleted,
          .order = order,
          .replaced_bytes = replaced_bytes,
          .stamp = stamp};
}

void write_version_header(ByteWriter& out, const KeyVersion& version) {
  out.text(version.key);
  out.varint(version.revision().value);
  out.varint(version.order);
  out.varint(version.replaced_bytes);
  write_stamp(out, version.stamp);
  out.boolean(version.deleted);
  if (!version.deleted) {
    write_key_metadata(out, version.versioned.metadata);
  }
}

VersionHeader read_version_header(ByteReader& in) {
  VersionHeader header{.key = in.text(), .revision = {in.varint()}};
  header.order = static_cast<std::uint32_t>(in.varint());
  header.replaced_bytes = static_cast<std::uint32_t>(in.varint());
  header.stamp = read_stamp(in);
  header.deleted = in.boolean();
  if (!header.deleted) {
    header.metadata = read_key_metadata(in);
  }
  return header;
}

}  // namespace graftd::kv
