#include "net/etcd/shared_response.hpp"

#include "core/base/ensure.hpp"
#include "net/etcd/json.hpp"

#include <fmt/format.h>

#include <utility>

namespace graftd::etcd {

namespace {

void append_protobuf_varint(std::string& out, std::size_t number) {
  for (; number >= 0x80; number >>= 7) {
    out += static_cast<char>((number & 0x7f) | 0x80);
  }
  out += static_cast<char>(number);
}

}  // namespace

void SharedResponse::add(net::SharedOutput value) {
  if (format_ == WireFormat::json && !parts_.empty()) {
    parts_.push_back(service::shared_comma());
  }
  parts_.push_back(std::move(value));
}

// A protobuf message is the concatenation of its fields, each with a tag and a length.
std::string encode_field(const SharedField& field, WireFormat format, const ProtoMessage& value) {
  if (format == WireFormat::json) {
    return to_json(value);
  }
  constexpr int length_delimited = 2;
  const std::size_t size = value.ByteSizeLong();
  std::string bytes;
  append_protobuf_varint(bytes, static_cast<std::size_t>(field.number << 3 | length_delimited));
  append_protobuf_varint(bytes, size);
  bytes.reserve(bytes.size() + size);
  const bool fits = value.AppendToString(&bytes);
  ensure(fits, "one key or event is below protobuf's limit of 2 GiB");
  return bytes;
}

net::OutputParts SharedResponse::finish(const ProtoMessage& head) {
  if (format_ == WireFormat::protobuf) {
    return {.prefix = head.SerializeAsString(), .shared = std::move(parts_)};
  }
  std::string prefix = to_json(head);
  prefix.pop_back();  // The closing brace.
  prefix += fmt::format(",\"{}\":{}", field_.name, field_.is_repeated ? "[" : "");
  return {std::move(prefix), std::move(parts_), field_.is_repeated ? "]}" : "}"};
}

}  // namespace graftd::etcd
