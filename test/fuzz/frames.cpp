// What a peer sends: frames cut anywhere, and messages inside of them.

#include "core/ensure.hpp"
#include "core/raft/message.hpp"
#include "core/replica/payloads.hpp"
#include "net/peers/frame.hpp"
#include "test/fuzz/fuzz.hpp"

#include <algorithm>
#include <string>

namespace graftd::fuzz {
namespace {

// Returns the message with its payload decoded and encoded again, or nullopt if that is malformed.
std::optional<raft::Message> with_reencoded_payload(raft::Message message) {
  const std::optional<replica::MessagePayload> payload = replica::decode_payload(message.body);
  if (!payload) {
    return std::nullopt;
  }
  if (const auto* guarded = std::get_if<replica::GuardedRequest>(&*payload)) {
    std::get<raft::ForwardRequest>(message.body).data =
        replica::encode_request(guarded->request, guarded->guard);
  } else if (const auto* response = std::get_if<kv::Response>(&*payload)) {
    std::get<raft::ForwardReply>(message.body).data = replica::encode_response(*response);
  } else if (const auto* chunk = std::get_if<replica::ChunkPayload>(&*payload)) {
    replica::set_chunk(std::get<raft::InstallSnapshotRequest>(message.body), *chunk);
  }
  return message;
}

std::optional<raft::Message> decode_with_payload(std::string_view bytes) {
  std::optional<raft::Message> message = raft::decode_message(bytes, {"node1"}, {"node0"});
  return message ? with_reencoded_payload(*std::move(message)) : std::nullopt;
}

// What was decoded has one encoding, which means the same.
void fuzz_message(std::string_view bytes) {
  const auto message = decode_with_payload(bytes);
  if (!message) {
    return;
  }
  std::string encoded;
  raft::encode_message(*message, encoded);
  const auto decoded = decode_with_payload(encoded);
  ensure(decoded.has_value(), "what was encoded can be decoded");
  std::string reencoded;
  raft::encode_message(*decoded, reencoded);
  ensure(reencoded == encoded, "a message has one encoding");
}

// Uses the input as a payload, so that the fuzzer need not find a matching length prefix.
void fuzz_payload(std::string_view bytes) {
  const std::string data(bytes);
  for (const raft::MessageBody& body :
       {raft::MessageBody(raft::ForwardRequest{.data = data}),
        raft::MessageBody(raft::ForwardReply{.request_id = {}, .data = data}),
        raft::MessageBody(raft::InstallSnapshotRequest{.position = {}, .data = data})}) {
    std::string encoded;
    raft::encode_message({.from = {}, .to = {}, .id = {}, .hlc = {}, .term = {}, .body = body},
                         encoded);
    fuzz_message(encoded);
  }
}

// The first byte says how the stream is cut.
void fuzz_stream(std::string_view bytes, std::size_t chunk_bytes) {
  peers::FrameDecoder decoder(1 << 16);
  while (!bytes.empty() && decoder.error().empty()) {
    const auto space = decoder.input_buffer();
    const std::size_t count = std::min({bytes.size(), space.size(), chunk_bytes});
    std::copy_n(bytes.begin(), count, space.begin());
    decoder.commit_input(count);
    bytes.remove_prefix(count);
    while (const auto payload = decoder.next()) {
      fuzz_message(*payload);
    }
  }
}

}  // namespace
}  // namespace graftd::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace graftd;
  if (size == 0) {
    return 0;
  }
  const std::string_view bytes = fuzz::as_string_view(data + 1, size - 1);
  fuzz::fuzz_message(bytes);
  fuzz::fuzz_payload(bytes);
  // A checksum is hardly ever guessed: once as it came, once with frames put around.
  fuzz::fuzz_stream(bytes, data[0] + 1U);
  std::string framed;
  peers::append_frame(bytes, framed);
  fuzz::fuzz_stream(framed + std::string(bytes), data[0] + 1U);
  return 0;
}
