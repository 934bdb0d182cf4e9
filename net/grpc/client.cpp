#include "net/grpc/client.hpp"

#include "core/text/number.hpp"
#include "net/grpc/message_framing.hpp"
#include "net/http/message.hpp"

#include <algorithm>
#include <nghttp2/nghttp2.h>
#include <utility>
#include <vector>

namespace graftd::grpc {
namespace {

constexpr std::size_t whole_message_bytes_max = 1 << 30;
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
      stream->status.message = http::percent_decode(value).value_or(value);
    } else if (name == "grpc-status") {
      Status& status = stream->status;
      const auto code = parse_number<std::uint8_t>(value);
      status.code = code ? static_cast<StatusCode>(*code) : StatusCode::unknown;
      if (status.message.empty()) {
        status.message = "gRPC status " + value;
      }
    } else if (name == ":status" && value != "200") {
      stream->status.message = "HTTP status " + value;
    }
    stream->has_ended = stream->has_ended || name == "grpc-status";
    return 0;
  }

  static int on_data(nghttp2_session* session,
                     std::uint8_t,
                     StreamId id,
                     const std::uint8_t* bytes,
                     std::size_t size,
                     void* client) {
    if (Stream* stream = find(client, id)) {
      stream->incoming += as_text(bytes, size);
    }
    // A stream that is not being read must not block the others.
    return nghttp2_session_consume_connection(session, size);
  }

  static int on_close(nghttp2_session*, StreamId id, std::uint32_t error, void* client) {
    if (Stream* stream = find(client, id)) {
      stream->has_ended = true;
      if (stream->status.message.empty()) {
        stream->status.message = std::string("stream closed: ") + nghttp2_http2_strerror(error);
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
               Deadline deadline)
    : socket_(server, certificates, "h2", deadline),
      scheme_(certificates == nullptr ? "http" : "https"),
      authority_(to_string(server)),
      session_(nullptr, nghttp2_session_del) {
  nghttp2_session_callbacks* callbacks = nullptr;
  require_success(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_option* options = nullptr;
  nghttp2_session* session = nullptr;
  int result = nghttp2_option_new(&options);
  if (result == 0) {
    nghttp2_option_set_no_auto_window_update(options, 1);
    result = nghttp2_session_client_new2(&session, callbacks, this, options);
  }
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  require_success(result);
  session_.reset(session);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window_bytes};
  require_success(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, &window, 1));
  require_success(
      nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, window_bytes));
}

Client::StreamId Client::open(const std::string& method, const Metadata& metadata) {
  std::vector<nghttp2_nv> fields = {header_field(":method", "POST"),
                                    header_field(":scheme", scheme_),
                                    header_field(":authority", authority_),
                                    header_field(":path", method),
                                    header_field("content-type", "application/grpc"),
                                    header_field("te", "trailers")};
  for (const auto& [name, value] : metadata) {
    if (!value.empty()) {
      fields.push_back(header_field(name, value));
    }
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
  const auto prefix = encode_prefix(message.size());
  stream.outgoing.append(prefix.begin(), prefix.end());
  stream.outgoing += message;
  stream.is_half_closed = is_last;
  nghttp2_session_resume_data(session_.get(), id);  // fails harmlessly if nothing is deferred
  flush();
}

std::optional<std::string> Client::receive(StreamId id, Deadline deadline) {
  std::string& message = streams_.at(id).message;
  while (const std::optional<Piece> piece = receive_piece(id, deadline)) {
    message += piece->bytes;
    if (piece->is_last) {
      return std::exchange(message, {});
    }
    if (message.size() > whole_message_bytes_max) {
      throw std::runtime_error("a response is larger than 1 GiB");
    }
  }
  return std::nullopt;
}

std::string Client::consume(StreamId id, Stream& stream, std::size_t size) {
  std::string bytes = stream.incoming.substr(stream.read_bytes, size);
  stream.read_bytes += size;
  if (stream.read_bytes >= stream.incoming.size() / 2) {
    stream.incoming.erase(0, std::exchange(stream.read_bytes, 0));
  }
  require_success(nghttp2_session_consume_stream(session_.get(), id, size));
  return bytes;
}

std::optional<Client::Piece> Client::receive_piece(StreamId id, Deadline deadline) {
  Stream& stream = streams_.at(id);
  const auto unread_bytes = [&] { return stream.incoming.size() - stream.read_bytes; };
  for (;;) {
    if (!stream.missing_bytes && unread_bytes() >= prefix_bytes) {
      const auto prefix = parse_prefix(consume(id, stream, prefix_bytes), UINT32_MAX);
      if (!prefix) {
        throw std::runtime_error(prefix.error().message);
      }
      stream.missing_bytes = *prefix;
    }
    if (stream.missing_bytes && (unread_bytes() > 0 || stream.missing_bytes == 0)) {
      const std::size_t size = std::min(*stream.missing_bytes, unread_bytes());
      *stream.missing_bytes -= size;
      const bool is_last = *stream.missing_bytes == 0;
      if (is_last) {
        stream.missing_bytes.reset();
      }
      return Piece{consume(id, stream, size), is_last};
    }
    if (stream.has_ended) {
      throw CallError(stream.status);
    }
    flush();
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
