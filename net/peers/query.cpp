#include "net/peers/query.hpp"

#include "core/base/bytes.hpp"
#include "core/raft/message.hpp"
#include "net/peers/frame.hpp"
#include "net/peers/handshake.hpp"
#include "net/tls/client_socket.hpp"

#include <chrono>
#include <span>
#include <stdexcept>
#include <utility>

namespace graftd::peers {
namespace {

// The line break makes an HTTP server, such as etcd, reject the query without waiting for more.
constexpr std::string_view query_prefix = "graftd query\n";
constexpr std::size_t query_response_bytes_max = 1 << 20;

std::string encode_query_frame(const Query& query) {
  std::string payload(query_prefix);
  ByteWriter writer(payload);
  writer.byte(raft::wire_version);
  writer.text(query.sender.text);
  writer.text(query.body);
  std::string frame;
  append_frame(payload, frame);
  return frame;
}

// Returns the payload of the first frame. Throws std::runtime_error.
std::string receive_query_response(tls::ClientSocket& socket,
                                   tls::ClientSocket::Deadline deadline) {
  FrameDecoder decoder(query_response_bytes_max);
  std::string received;
  while (!decoder.error()) {
    if (received.empty()) {
      received = socket.receive(deadline);
    }
    if (received.empty()) {
      throw std::runtime_error("timed out waiting for a response");
    }
    const std::span<char> buffer = decoder.input_buffer();
    const std::size_t copied = received.copy(buffer.data(), buffer.size());
    received.erase(0, copied);
    decoder.commit_input(copied);
    if (const std::optional<std::string_view> payload = decoder.next()) {
      return std::string(*payload);
    }
  }
  throw std::runtime_error("the remote server is not a graftd peer");
}

}  // namespace

std::optional<Query> decode_query(std::string_view payload) {
  if (!payload.starts_with(query_prefix)) {
    return std::nullopt;
  }
  ByteReader reader(payload.substr(query_prefix.size()));
  reader.byte();  // The version. The handshake rejects one that is too old, and can say why.
  Query query{.sender = {std::string(reader.text())}, .body = std::string(reader.text())};
  const bool is_valid = reader.ok() && is_valid_id(query.sender.text);
  return is_valid ? std::optional(std::move(query)) : std::nullopt;
}

std::expected<std::string, QueryError> send_query(
    const HostPort& address,
    const std::shared_ptr<tls::Certificates>& certificates,
    const Query& query,
    Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  bool connected = false;
  try {
    tls::ClientSocket socket(address, certificates, "http/1.1", deadline);
    connected = true;
    socket.send(encode_query_frame(query));
    return receive_query_response(socket, deadline);
  } catch (const std::runtime_error& error) {
    return std::unexpected(QueryError{error.what(), connected});
  }
}

}  // namespace graftd::peers
