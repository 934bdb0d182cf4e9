#include "net/peers/handshake.hpp"

#include "core/base/bytes.hpp"
#include "core/raft/message.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::peers {

namespace {

constexpr std::string_view magic = "graftd peer ";
constexpr std::size_t id_bytes_max = 256;

void write_incarnations(ByteWriter& out,
                        const std::vector<Incarnation>& incarnations,
                        const std::optional<Incarnation>& your_last_incarnation) {
  out.varint(incarnations.size());
  for (const Incarnation incarnation : incarnations) {
    out.varint(incarnation.value);
  }
  out.varint(your_last_incarnation.value_or(Incarnation{}).value);
}

void read_incarnations(ByteReader& in,
                       std::vector<Incarnation>& incarnations,
                       std::optional<Incarnation>& your_last_incarnation) {
  incarnations.resize(std::min<std::uint64_t>(in.list_size(1), raft::incarnation_history_max));
  for (Incarnation& incarnation : incarnations) {
    incarnation = {in.varint()};
  }
  if (const std::uint64_t last = in.varint(); last > 0) {
    your_last_incarnation = Incarnation{last};
  }
}

// All fields but the address are reserved. Wire version 3 requires them, but ignores their values.
void write_address(ByteWriter& out, const Hello& hello) {
  out.varint(1);
  out.text(hello.node.text);
  out.varint(hello.storage_id.value);
  out.varint(hello.incarnation.value);
  out.text(hello.address);
  out.text("");
}

std::string read_address(ByteReader& in) {
  in.varint();
  in.text();
  in.varint();
  in.varint();
  std::string address(in.text());
  in.text();
  return address;
}

// Returns true if parsing succeeded. Trailing bytes are allowed only from a newer version, which
// may append fields.
bool is_fully_parsed(const ByteReader& reader, std::uint8_t max_version) {
  return max_version > raft::wire_version ? reader.ok() : reader.finished();
}

// The peer's rejection reason is written to this server's log, so it must not contain line breaks
// or escape sequences.
bool has_no_control_characters(std::string_view text) {
  return std::none_of(
      text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < 0x20; });
}

std::optional<HelloResponse> parse_hello_response(std::string_view bytes) {
  ByteReader reader(bytes);
  HelloResponse response;
  response.max_version = reader.byte();
  const std::uint8_t status = reader.byte();
  response.status = HelloStatus{status};
  response.reason = reader.text();
  response.cluster.text = reader.text();
  response.node.text = reader.text();
  response.storage_id = {reader.fixed64()};
  read_incarnations(reader, response.incarnations, response.your_last_incarnation);
  reader.varint();  // This field is reserved.
  const bool is_valid = is_fully_parsed(reader, response.max_version) &&
                        status <= static_cast<std::uint8_t>(HelloStatus::superseded) &&
                        has_no_control_characters(response.reason) &&
                        response.accepted() == response.reason.empty() &&
                        is_valid_id(response.node.text);
  return is_valid ? std::optional(std::move(response)) : std::nullopt;
}

}  // namespace

bool is_valid_id(std::string_view id) {
  return !id.empty() && id.size() <= id_bytes_max && std::none_of(id.begin(), id.end(), [](char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte < 0x20 || byte == 0x7f;
  });
}

std::expected<void, HandshakeError> require_supported_version(std::uint8_t max_version) {
  if (max_version >= raft::wire_version_min) {
    return {};
  }
  return std::unexpected(HandshakeError{
      fmt::format("the peer protocol versions {} and {} are incompatible; upgrade the older graftd",
                  max_version,
                  raft::wire_version)});
}

std::string replaced_storage_message(const NodeId& node) {
  return fmt::format(
      "the data directory of {} was replaced after it became a member; its votes do not count "
      "until it has joined again",
      node.text);
}

Hello make_hello(const raft::Identity& self_identity, const NodeId& to) {
  return {.cluster = self_identity.cluster,
          .node = self_identity.node,
          .storage_id = self_identity.storage_id,
          .incarnation = self_identity.incarnation,
          .to = to,
          .incarnations = self_identity.incarnations,
          .address = self_identity.raft_address};
}

raft::PeerHandshake to_peer_handshake(const Hello& hello, StorageId receiver) {
  return {hello.node,
          hello.storage_id,
          hello.incarnations,
          hello.your_storage_id == receiver ? hello.your_last_incarnation : std::nullopt,
          hello.max_version};
}

raft::PeerHandshake to_peer_handshake(const HelloResponse& response) {
  return {response.node,
          response.storage_id,
          response.incarnations,
          response.your_last_incarnation,
          response.max_version};
}

void encode_hello(const Hello& hello, std::string& out) {
  out.append(magic);
  ByteWriter writer(out);
  writer.byte(hello.max_version);
  writer.text(hello.cluster.text);
  writer.text(hello.node.text);
  writer.fixed64(hello.storage_id.value);
  writer.varint(hello.incarnation.value);
  writer.text(hello.to.text);
  write_incarnations(writer, hello.incarnations, hello.your_last_incarnation);
  if (hello.your_last_incarnation) {
    writer.fixed64(hello.your_storage_id.value);
  }
  write_address(writer, hello);
}

std::expected<Hello, HandshakeError> decode_hello(std::string_view bytes) {
  if (!bytes.starts_with(magic)) {
    return std::unexpected(HandshakeError{
        "this is graftd's peer port, but the data received is not a peer handshake"});
  }
  ByteReader reader(bytes.substr(magic.size()));
  Hello hello;
  hello.max_version = reader.byte();
  if (const auto supported = require_supported_version(hello.max_version);
      !supported && reader.ok()) {
    return std::unexpected(supported.error());
  }
  hello.cluster.text = reader.text();
  hello.node.text = reader.text();
  hello.storage_id.value = reader.fixed64();
  hello.incarnation.value = reader.varint();
  hello.to.text = reader.text();
  read_incarnations(reader, hello.incarnations, hello.your_last_incarnation);
  if (hello.your_last_incarnation) {
    hello.your_storage_id = {reader.fixed64()};
  }
  hello.address = read_address(reader);
  if (!is_fully_parsed(reader, hello.max_version) || hello.incarnation > incarnation_max ||
      !is_valid_id(hello.cluster.text) || !is_valid_id(hello.node.text) ||
      !is_valid_id(hello.to.text)) {
    return std::unexpected(HandshakeError{"the peer handshake is malformed"});
  }
  return hello;
}

void encode_hello_response(const HelloResponse& response, std::string& out) {
  out.append(magic);
  ByteWriter writer(out);
  writer.byte(response.max_version);
  writer.byte(static_cast<std::uint8_t>(response.status));
  writer.text(response.reason);
  writer.text(response.cluster.text);
  writer.text(response.node.text);
  writer.fixed64(response.storage_id.value);
  write_incarnations(writer, response.incarnations, response.your_last_incarnation);
  writer.varint(0);  // This field is reserved.
}

std::optional<HelloResponse> decode_hello_response(std::string_view bytes) {
  if (!bytes.starts_with(magic)) {
    return std::nullopt;
  }
  return parse_hello_response(bytes.substr(magic.size()));
}

bool is_replaced(StorageId storage_id, const Member& member) {
  return storage_id.value != 0 && member.storage_id.value != 0 && storage_id != member.storage_id;
}

bool is_ack_from_replaced_member(const raft::MessageBody& body,
                                 const NodeId& from,
                                 StorageId storage_id,
                                 const Configuration& configuration) {
  const bool counted = std::holds_alternative<raft::AppendReply>(body) ||
                       std::holds_alternative<raft::VoteReply>(body) ||
                       std::holds_alternative<raft::InstallSnapshotReply>(body) ||
                       std::holds_alternative<raft::WriteInProgress>(body);
  const Member* member = configuration.find(from);
  return counted && member != nullptr && is_replaced(storage_id, *member);
}

std::expected<void, HandshakeError> verify_hello(const Hello& hello,
                                                 const raft::Identity& self_identity) {
  if (self_identity.cluster.text.empty()) {
    return std::unexpected(
        HandshakeError{self_identity.node.text + " is starting", HelloStatus::unavailable});
  }
  if (hello.cluster != self_identity.cluster && hello.to == self_identity.node) {
    return std::unexpected(HandshakeError{fmt::format(
        "{} belongs to cluster {}, but {} to cluster {}; these are separate clusters: if one was "
        "restored or forced, stop the members of the other; if {} only reuses a member's address, "
        "give it another one; if it has lost its data, remove that member, move its data directory "
        "aside and add it again; keep that directory, which may have the only copy of some writes",
        hello.node.text,
        hello.cluster.text,
        self_identity.node.text,
        self_identity.cluster.text,
        self_identity.node.text)});
  }
  if (hello.cluster != self_identity.cluster) {
    return std::unexpected(HandshakeError{
        fmt::format("{} belongs to cluster {}, but {} to cluster {}; check the addresses",
                    hello.node.text,
                    hello.cluster.text,
                    self_identity.node.text,
                    self_identity.cluster.text)});
  }
  if (hello.to != self_identity.node) {
    return std::unexpected(HandshakeError{fmt::format("{} expected {}, but found {} at its address",
                                                      hello.node.text,
                                                      hello.to.text,
                                                      self_identity.node.text),
                                          HelloStatus::unavailable});
  }
  if (hello.node == self_identity.node) {
    return std::unexpected(HandshakeError{fmt::format(
        "two servers have the ID {}; give each its own name", self_identity.node.text)});
  }
  return {};
}

}  // namespace graftd::peers
