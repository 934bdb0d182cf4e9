#include "net/grpc/client.hpp"

#include <algorithm>
#include <nghttp2/nghttp2.h>
#include <utility>
#include <vector>

namespace graftd::grpc {
namespace {

// A message is preceded by a compression flag and a 32-bit big-endian length.
constexpr std::size_t frame_prefix_bytes = 5;
constexpr std::size_t incoming_bytes_max = 64 << 20;
constexpr std::int32_t window_bytes = 16 << 20;

void require_success(ssize_t result) {
  if (result < 0) {
    throw std::runtime_error(std::string("HTTP/2 error: ") +
                             nghttp2_strerror(static_cast<int>(result)));
  }
}

std::string_view as_text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// nghttp2 copies the name and the value, and does not modify them.
nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Removes the first message from `incoming` and returns it, or returns nullopt if it is incomplete.
std::optional<std::string> extract_message(std::string& incoming) {
  if (incoming.size() < frame_prefix_bytes) {
    return std::nullopt;
  }
  std::size_t size = 0;
  for (std::size_t i = 1; i < frame_prefix_bytes; ++i) {
    size = size << 8 | static_cast<unsigned char>(incoming[i]);
  }
  if (incoming.size() < frame_prefix_bytes + size) {
    return std::nullopt;
  }
  std::string message = incoming.substr(frame_prefix_bytes, size);
  incoming.erase(0, frame_prefix_bytes + size);
  return message;
}

}  // namespace

struct Client::Callbacks {
  // Returns null for a stream that the caller has closed.
  static Stream* find(void* client, StreamId id) {
    auto& streams = static_cast<Client*>(client)->streams_;
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : &found->second;
  }

  static int on_header(nghttp2_session*,
                       const nghttp2_frame* frame,
                       const std::uint8_t* name_bytes,
                       std::size_t name_size,
                       const std::uint8_t* value_bytes,
                       std::size_t value_size,
                       std::uint8_t,
                       void* client) {
    Stream* stream = find(client, frame->hd.stream_id);
    const std::string_view name = as_text(name_bytes, name_size);
    const std::string value(as_text(value_bytes, value_size));
    if (stream == nullptr) {
      return 0;
    }
    if (name == "grpc-message" && !value.empty()) {
      stream->status = value;
    } else if (name == "grpc-status" && stream->status.empty()) {
      stream->status = "gRPC status " + value;
    } else if (name == ":status" && value != "200") {
      stream->status = "HTTP status " + value;
    }
    stream->has_ended = stream->has_ended || name == "grpc-status";
    return 0;
  }

  static int on_data(nghttp2_session*,
                     std::uint8_t,
                     StreamId id,
                     const std::uint8_t* bytes,
                     std::size_t size,
                     void* client) {
    Stream* stream = find(client, id);
    if (stream == nullptr) {
      return 0;
    }
    stream->incoming += as_text(bytes, size);
    return stream->incoming.size() > incoming_bytes_max ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
  }

  static int on_close(nghttp2_session*, StreamId id, std::uint32_t error, void* client) {
    if (Stream* stream = find(client, id)) {
      stream->has_ended = true;
      if (stream->status.empty()) {
        stream->status = std::string("stream closed: ") + nghttp2_http2_strerror(error);
      }
    }
    return 0;
  }

  static ssize_t read_outgoing(nghttp2_session*,
                               StreamId id,
                               std::uint8_t* buffer,
                               std::size_t capacity,
                               std::uint32_t* flags,
                               nghttp2_data_source*,
                               void* client) {
    Stream* stream = find(client, id);
    if (stream == nullptr || (stream->outgoing.empty() && !stream->is_half_closed)) {
      return NGHTTP2_ERR_DEFERRED;
    }
    const std::size_t size = stream->outgoing.copy(reinterpret_cast<char*>(buffer), capacity);
    stream->outgoing.erase(0, size);
    if (stream->outgoing.empty() && stream->is_half_closed) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    return static_cast<ssize_t>(size);
  }
};

Client::Client(const HostPort& server,
               const std::shared_ptr<tls::Certificates>& certificates,
               std::string token,
               Deadline deadline)
    : socket_(server, certificates, "h2", deadline),
      scheme_(certificates == nullptr ? "http" : "https"),
      authority_(to_string(server)),
      token_(std::move(token)),
      session_(nullptr, nghttp2_session_del) {
  nghttp2_session_callbacks* callbacks = nullptr;
  require_success(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_session* session = nullptr;
  const int result = nghttp2_session_client_new(&session, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  require_success(result);
  session_.reset(session);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes};
  require_success(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, &window, 1));
  require_success(
      nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, window_bytes));
}

Client::StreamId Client::open(const std::string& method) {
  std::vector<nghttp2_nv> fields = {header_field(":method", "POST"),
                                    header_field(":scheme", scheme_),
                                    header_field(":authority", authority_),
                                    header_field(":path", method),
                                    header_field("content-type", "application/grpc"),
                                    header_field("te", "trailers")};
  if (!token_.empty()) {
    fields.push_back(header_field("token", token_));
  }
  const nghttp2_data_provider body{.source = {}, .read_callback = Callbacks::read_outgoing};
  const StreamId id =
      nghttp2_submit_request(session_.get(), nullptr, fields.data(), fields.size(), &body, nullptr);
  require_success(id);
  streams_.emplace(id, Stream{});
  return id;
}

void Client::send(StreamId id, std::string_view message, bool is_last) {
  Stream& stream = streams_.at(id);
  stream.outgoing += '\0';
  for (int shift = 24; shift >= 0; shift -= 8) {
    stream.outgoing += static_cast<char>(message.size() >> shift & 0xff);
  }
  stream.outgoing += message;
  stream.is_half_closed = is_last;
  nghttp2_session_resume_data(session_.get(), id);  // fails harmlessly if nothing is deferred
  flush();
}

std::optional<std::string> Client::receive(StreamId id, Deadline deadline) {
  Stream& stream = streams_.at(id);
  for (;;) {
    if (std::optional<std::string> message = extract_message(stream.incoming)) {
      return message;
    }
    if (stream.has_ended) {
      throw CallError(stream.status);
    }
    const std::string bytes = socket_.receive(deadline);
    if (bytes.empty()) {
      return std::nullopt;
    }
    require_success(nghttp2_session_mem_recv(
        session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()));
    flush();
  }
}

void Client::close(StreamId id) {
  if (!streams_.at(id).is_half_closed) {
    nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
  }
  streams_.erase(id);
}

void Client::flush() {
  std::string bytes;
  for (;;) {
    const std::uint8_t* chunk = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_.get(), &chunk);
    require_success(size);
    if (size == 0) {
      return socket_.send(bytes);
    }
    bytes += as_text(chunk, static_cast<std::size_t>(size));
  }
}

}  // namespace graftd::grpc
