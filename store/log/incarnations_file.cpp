#include "store/log/incarnations_file.hpp"

#include "core/base/bytes.hpp"
#include "core/cluster/entry.hpp"
#include "store/small_file.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace graftd::store::log {

namespace {

constexpr const char* incarnations_file_name = "incarnations";
constexpr std::string_view incarnations_file_header = "graftd starts, format 1\n";
constexpr std::size_t checksum_bytes = 8;
constexpr std::size_t incarnations_file_bytes_max = std::size_t{1} << 20;

void write_incarnation(ByteWriter& out,
                       const NodeId& node,
                       const raft::PeerIncarnation& incarnation) {
  out.text(node.text);
  out.fixed64(incarnation.storage_id.value);
  out.varint(incarnation.incarnation.value);
  out.byte(incarnation.max_version);
}

std::string encode_incarnations(const raft::Identity& identity, const IncarnationsFile& file) {
  std::string bytes(incarnations_file_header);
  ByteWriter out(bytes);
  out.varint(identity.incarnations.size() + file.peers.size());
  for (const Incarnation incarnation : identity.incarnations) {
    write_incarnation(out, identity.node, {identity.storage_id, incarnation});
  }
  for (const auto& [node, incarnation] : file.peers) {
    write_incarnation(out, node, incarnation);
  }
  if (file.lost != Incarnation{} || !file.integrity_record.empty()) {
    out.varint(file.lost.value);
    out.text(file.integrity_record);
  }
  if (file.damaged != Incarnation{}) {
    out.varint(file.damaged.value);
  }
  out.fixed64(digest_of(bytes).value);
  return bytes;
}

// Appends this node's incarnations to `identity` and returns the rest. Returns nullopt if
// the file is malformed.
std::optional<IncarnationsFile> decode_incarnations(std::string_view bytes,
                                                    raft::Identity& identity) {
  if (!bytes.starts_with(incarnations_file_header) ||
      bytes.size() < incarnations_file_header.size() + checksum_bytes) {
    return std::nullopt;
  }
  const std::string_view body = bytes.substr(0, bytes.size() - checksum_bytes);
  ByteReader in(body.substr(incarnations_file_header.size()));
  IncarnationsFile file;
  for (std::uint64_t remaining = in.list_size(11); remaining > 0; --remaining) {
    const NodeId node{std::string(in.text())};
    const raft::PeerIncarnation record{{in.fixed64()}, {in.varint()}, in.byte()};
    if (node == identity.node) {
      identity.incarnations.push_back(record.incarnation);
    } else {
      file.peers.emplace(node, record);
    }
  }
  if (in.remaining() > 0) {
    file.lost = {in.varint()};
    file.integrity_record = in.text();
  }
  if (in.remaining() > 0) {
    file.damaged = {in.varint()};
  }
  return in.finished() ? std::optional(std::move(file)) : std::nullopt;
}

}  // namespace

IncarnationsFile read_incarnations_file(const DataDirectory& directory, raft::Identity& identity) {
  const auto bytes = directory.read(incarnations_file_name, incarnations_file_bytes_max);
  if (!bytes) {
    return {};
  }
  if (!ends_with_checksum(*bytes)) {
    throw DamagedFileError(
        directory.path_of(incarnations_file_name) + " is damaged: it does not match its checksum",
        ". Restore an intact copy of the "
        "whole directory as it was when the node last stopped; or delete this file, "
        "if you are sure that the directory was not restored from an older copy. The other "
        "members then take it for one, which stops a cluster of two voters until you force it");
  }
  auto file = decode_incarnations(*bytes, identity);
  if (!file) {
    throw_unknown_format(directory, incarnations_file_name);
  }
  return std::move(*file);
}

void write_incarnations_file(DataDirectory& directory,
                             const raft::Identity& identity,
                             const IncarnationsFile& file) {
  directory.replace(incarnations_file_name, encode_incarnations(identity, file));
}

bool has_incarnations_file(const DataDirectory& directory,
                           const raft::Identity& identity,
                           const IncarnationsFile& file) {
  return directory.read(incarnations_file_name, incarnations_file_bytes_max) ==
         encode_incarnations(identity, file);
}

}  // namespace graftd::store::log
