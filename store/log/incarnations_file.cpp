#include "store/log/incarnations_file.hpp"

#include "core/bytes.hpp"
#include "core/entry.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace graftd {

namespace {

constexpr const char* name = "incarnations";
constexpr std::string_view starts_title = "graftd starts, format 1\n";
constexpr std::size_t bytes_max = std::size_t{1} << 20;

void write_start(ByteWriter& out, const NodeId& node, const KnownStart& start) {
  out.text(node.text);
  out.fixed64(start.directory.value);
  out.number(start.last.value);
  out.byte(start.speaks);
}

std::string encode_starts(const Identity& identity, const KnownStarts& others) {
  std::string bytes(starts_title);
  ByteWriter out(bytes);
  out.number(identity.starts.size() + others.size());
  for (const Incarnation start : identity.starts) {
    write_start(out, identity.node, {identity.directory, start});
  }
  for (const auto& [node, start] : others) {
    write_start(out, node, start);
  }
  out.fixed64(digest_of(bytes).value);
  return bytes;
}

// Nothing where a byte of it is not as it was written.
std::optional<KnownStarts> decode_starts(std::string_view bytes, Identity& identity) {
  constexpr std::size_t sum_bytes = 8;
  if (!bytes.starts_with(starts_title) || bytes.size() < starts_title.size() + sum_bytes) {
    return std::nullopt;
  }
  const std::string_view summed = bytes.substr(0, bytes.size() - sum_bytes);
  ByteReader sum(bytes.substr(summed.size()));
  if (sum.fixed64() != digest_of(summed).value) {
    return std::nullopt;
  }
  ByteReader in(summed.substr(starts_title.size()));
  KnownStarts others;
  for (std::uint64_t left = in.count(11); left > 0; --left) {
    const NodeId node{std::string(in.text())};
    const KnownStart start{{in.fixed64()}, {in.number()}, in.byte()};
    if (node == identity.node) {
      identity.starts.push_back(start.last);
    } else {
      others.emplace(node, start);
    }
  }
  return in.finished() ? std::optional(std::move(others)) : std::nullopt;
}

}  // namespace

KnownStarts read_starts(const DataDirectory& directory, Identity& identity) {
  const auto bytes = directory.read(name, bytes_max);
  if (!bytes) {
    return {};
  }
  auto others = decode_starts(*bytes, identity);
  if (!others) {
    throw StoreError(directory.path_of(name) +
                     " is damaged: it does not match its checksum. Restore an intact copy of the "
                     "whole directory as it was when the node last stopped; or delete this file, "
                     "if you are sure that the directory was not restored from an older copy");
  }
  return std::move(*others);
}

void write_starts(DataDirectory& directory, const Identity& identity, const KnownStarts& others) {
  directory.replace(name, encode_starts(identity, others));
}

}  // namespace graftd
