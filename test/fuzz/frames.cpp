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
std::optional<Message> with_reencoded_payload(Message message) {
  const std::optional<MessagePayload> payload = decode_payload(message.body);
  if (!payload) {
    return std::nullopt;
  }
  if (const auto* guarded = std::get_if<GuardedRequest>(&*payload)) {
    std::get<ForwardRequest>(message.body).data = encode_request(guarded->request, guarded->guard);
  } else if (const auto* outcome = std::get_if<Outcome>(&*payload)) {
    std::get<ForwardReply>(message.body).data = encode_outcome(*outcome);
  } else if (const auto* chunk = std::get_if<SnapshotChunk>(&*payload)) {
    set_chunk(std::get<InstallRequest>(message.body), *chunk);
  }
  return message;
}

std::optional<Message> decode_with_payload(std::string_view bytes) {
  std::optional<Message> message = decode_message(bytes, {"node1"}, {"node0"});
  return message ? with_reencoded_payload(*std::move(message)) : std::nullopt;
}

// What was decoded has one encoding, which means the same.
void read_message(std::string_view bytes) {
  const auto message = decode_with_payload(bytes);
  if (!message) {
    return;
  }
  std::string encoded;
  encode_message(*message, encoded);
  const auto again = decode_with_payload(encoded);
  ensure(again.has_value(), "what was encoded can be decoded");
  std::string twice;
  encode_message(*again, twice);
  ensure(twice == encoded, "a message has one encoding");
}

// Uses the input as a payload, so that the fuzzer need not find a matching length prefix.
void read_as_payload(std::string_view bytes) {
  const std::string data(bytes);
  for (const MessageBody& body : {MessageBody(ForwardRequest{.data = data}),
                                  MessageBody(ForwardReply{.request = {}, .data = data}),
                                  MessageBody(InstallRequest{.position = {}, .data = data})}) {
    std::string encoded;
    encode_message({.from = {}, .to = {}, .id = {}, .hlc = {}, .term = {}, .body = body}, encoded);
    read_message(encoded);
  }
}

// The first byte says how the stream is cut.
void read_stream(std::string_view bytes, std::size_t piece) {
  FrameDecoder decoder(1 << 16);
  while (!bytes.empty() && decoder.error().empty()) {
    const auto space = decoder.space();
    const std::size_t count = std::min({bytes.size(), space.size(), piece});
    std::copy_n(bytes.begin(), count, space.begin());
    decoder.filled(count);
    bytes.remove_prefix(count);
    while (const auto payload = decoder.next()) {
      read_message(*payload);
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
  const std::string_view bytes = fuzz::text_of(data + 1, size - 1);
  fuzz::read_message(bytes);
  fuzz::read_as_payload(bytes);
  // A checksum is hardly ever guessed: once as it came, once with frames put around.
  fuzz::read_stream(bytes, data[0] + 1U);
  std::string framed;
  append_frame(bytes, framed);
  fuzz::read_stream(framed + std::string(bytes), data[0] + 1U);
  return 0;
}
