// Fuzzes the peer protocol: frames that are split at arbitrary offsets, and the Raft messages in
// them.

#include "core/base/ensure.hpp"
#include "core/raft/message.hpp"
#include "core/replica/base/payloads.hpp"
#include "net/peers/frame.hpp"
#include "test/stress/fuzz/fuzz.hpp"

#include <algorithm>
#include <string>

namespace graftd::fuzz {
namespace {

// Returns the message with its payload decoded and encoded again, or nullopt if the payload is
// malformed.
std::optional<raft::Message> with_reencoded_payload(raft::Message message) {
  const std::optional<replica::MessagePayload> payload = replica::decode_payload(message.body);
  if (!payload) {
    return std::nullopt;
  }
  if (const auto* guarded = std::get_if<replica::GuardedRequest>(&*payload)) {
    std::get<raft::ForwardRequest>(message.body).data =
        replica::encode_request(guarded->request, guarded->guard, guarded->author);
  } else if (const auto* response = std::get_if<replica::ForwardedResponse>(&*payload)) {
    std::get<raft::ForwardReply>(message.body).data =
        replica::encode_response(response->response, response->stages);
  } else if (const auto* chunk = std::get_if<replica::ChunkPayload>(&*payload)) {
    replica::set_chunk(std::get<raft::InstallSnapshotRequest>(message.body), *chunk);
  }
  return message;
}

std::optional<raft::Message> decode_with_payload(std::string_view bytes) {
  std::optional<raft::Message> message = raft::decode_message(bytes, {"node1"}, {"node0"});
  return message ? with_reencoded_payload(*std::move(message)) : std::nullopt;
}

// Checks that a message that decodes has a canonical encoding, which survives a round trip.
void fuzz_message(std::string_view bytes) {
  const auto message = decode_with_payload(bytes);
  if (!message) {
    return;
  }
  std::string encoded;
  raft::encode_message(*message, encoded);
  const auto decoded = decode_with_payload(encoded);
  ensure(decoded.has_value(), "an encoded message can be decoded");
  std::string reencoded;
  raft::encode_message(*decoded, reencoded);
  ensure(reencoded == encoded, "a message has the same encoding after a round trip");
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

// Feeds `bytes` to a frame decoder in chunks of at most `chunk_bytes`, and fuzzes each payload.
void fuzz_stream(std::string_view bytes, std::size_t chunk_bytes) {
  peers::FrameDecoder decoder(1 << 16);
  while (!bytes.empty() && !decoder.error()) {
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
  // The first byte sets the chunk size. The fuzzer rarely finds a valid checksum, so the input is
  // fed once as it is and once preceded by a valid frame that contains it.
  fuzz::fuzz_stream(bytes, data[0] + 1U);
  std::string framed;
  peers::append_frame(bytes, framed);
  fuzz::fuzz_stream(framed + std::string(bytes), data[0] + 1U);
  return 0;
}
