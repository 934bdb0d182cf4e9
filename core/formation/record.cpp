#include "core/formation/record.hpp"

#include "core/bytes.hpp"
#include "core/digest.hpp"

#include <algorithm>

namespace graftd::formation {

bool Lineage::admits(const NodeId& name, std::uint64_t its_backup_id) const {
  return its_backup_id == backup_id &&
         (admits_any_copy || std::ranges::count(admitted, name.text) > 0);
}

void write_lineage(ByteWriter& out, const Lineage& lineage) {
  out.fixed64(lineage.backup_id);
  write_urls(out, lineage.admitted);
  out.boolean(lineage.admits_any_copy);
  out.varint(lineage.forced_from.size());
  for (const ClusterId& cluster : lineage.forced_from) {
    out.text(cluster.text);
  }
}

Lineage read_lineage(ByteReader& in) {
  Lineage lineage{
      .backup_id = in.fixed64(), .admitted = read_urls(in), .admits_any_copy = in.boolean()};
  lineage.forced_from.resize(in.list_size(1));
  for (ClusterId& cluster : lineage.forced_from) {
    cluster.text = in.text();
  }
  return lineage;
}

std::string encode_record(const Record& record) {
  std::string bytes;
  ByteWriter out(bytes);
  out.byte(static_cast<std::uint8_t>(record.stage));
  out.boolean(record.created_here);
  out.boolean(record.has_seen_cluster);
  out.boolean(record.has_forced);
  write_lineage(out, record.lineage);
  out.varint(record.backup_members.size());
  for (const UnstartedMember& member : record.backup_members) {
    write_unstarted_member(out, member);
  }
  out.fixed64(digest_of(bytes).value);
  return bytes;
}

std::optional<Record> decode_record(std::string_view bytes) {
  ByteReader in(bytes);
  Record record{.stage = static_cast<Record::Stage>(in.byte()),
                .created_here = in.boolean(),
                .has_seen_cluster = in.boolean(),
                .has_forced = in.boolean(),
                .lineage = read_lineage(in)};
  record.backup_members.resize(in.list_size(3));
  for (UnstartedMember& member : record.backup_members) {
    member = read_unstarted_member(in);
  }
  // The comparison verifies the checksum.
  const bool is_valid =
      in.ok() && record.stage <= Record::Stage::diverged && encode_record(record) == bytes;
  return is_valid ? std::optional(record) : std::nullopt;
}

}  // namespace graftd::formation
