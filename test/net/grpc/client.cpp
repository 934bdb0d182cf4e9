#include "test/net/grpc/client.hpp"

#include "net/http2/session.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace graftd::test {

namespace {

GrpcClient& to_client(void* user_data) { return *static_cast<GrpcClient*>(user_data); }

std::string bytes_to_string(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::string big_endian(std::size_t number) {
  std::string bytes;
  for (const unsigned shift : {24U, 16U, 8U, 0U}) {
    bytes += static_cast<char>(number >> shift);
  }
  return bytes;
}

}  // namespace

std::string frame_message(std::string_view message) {
  return '\0' + big_endian(message.size()) + std::string(message);
}

std::string http2_frame(std::uint8_t type,
                        std::uint8_t flags,
                        std::uint32_t stream_id,
                        std::string_view payload) {
  return big_endian(payload.size()).substr(1) + static_cast<char>(type) + static_cast<char>(flags) +
         big_endian(stream_id) + std::string(payload);
}

GrpcClient::GrpcClient(std::uint16_t port, std::uint32_t stream_window) : raw_(port) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks,
      [](nghttp2_session*,
         const nghttp2_frame* frame,
         const std::uint8_t* name,
         std::size_t name_size,
         const std::uint8_t* value,
         std::size_t value_size,
         std::uint8_t,
         void* user_data) {
        to_client(user_data).result(frame->hd.stream_id).headers +=
            bytes_to_string(name, name_size) + ": " + bytes_to_string(value, value_size) + "\n";
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks,
      [](nghttp2_session*,
         std::uint8_t,
         std::int32_t id,
         const std::uint8_t* data,
         std::size_t size,
         void* user_data) {
        to_client(user_data).result(id).body += bytes_to_string(data, size);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* user_data) {
        to_client(user_data).result(id).closed = true;
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
        to_client(user_data).ping_acks_ += frame->hd.type == NGHTTP2_PING ? 1 : 0;
        return 0;
      });
  nghttp2_session_client_new(&session_, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
}

GrpcClient::~GrpcClient() { nghttp2_session_del(session_); }

std::int32_t GrpcClient::call(const std::string& path, std::string body, bool end_stream) {
  return request({{":method", "POST"},
                  {":scheme", "http"},
                  {":path", path},
                  {":authority", "http://localhost:1"},  // As the Go client sends it.
                  {"content-type", "application/grpc"},
                  {"te", "trailers"}},
                 std::move(body),
                 end_stream);
}

std::int32_t GrpcClient::request(const http::Headers& headers, std::string body, bool end_stream) {
  std::vector<nghttp2_nv> fields;
  for (const auto& [name, value] : headers) {
    fields.push_back(http2::make_field(name, value));
  }
  const std::int32_t stream_id =
      nghttp2_session_get_next_stream_id(session_) > 0
          ? static_cast<std::int32_t>(nghttp2_session_get_next_stream_id(session_))
          : 1;
  std::string& remaining = bodies_[stream_id] = std::move(body);
  nghttp2_data_provider source{};
  source.source.ptr = &remaining;
  source.read_callback = [](nghttp2_session*,
                            std::int32_t,
                            std::uint8_t* buffer,
                            std::size_t size,
                            std::uint32_t* flags,
                            nghttp2_data_source* data_source,
                            void*) {
    auto& text = *static_cast<std::string*>(data_source->ptr);
    const std::size_t count = std::min(size, text.size());
    std::memcpy(buffer, text.data(), count);
    text.erase(0, count);
    *flags |= text.empty() ? static_cast<std::uint32_t>(NGHTTP2_DATA_FLAG_EOF) : 0U;
    return static_cast<ssize_t>(count);
  };
  if (!end_stream) {
    source.read_callback = [](nghttp2_session*,
                              std::int32_t,
                              std::uint8_t* buffer,
                              std::size_t size,
                              std::uint32_t*,
                              nghttp2_data_source* data_source,
                              void*) {
      auto& text = *static_cast<std::string*>(data_source->ptr);
      const std::size_t count = std::min(size, text.size());
      std::memcpy(buffer, text.data(), count);
      text.erase(0, count);
      return count == 0 ? static_cast<ssize_t>(NGHTTP2_ERR_DEFERRED) : static_cast<ssize_t>(count);
    };
  }
  return nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &source, nullptr);
}

bool GrpcClient::send() {
  std::string out;
  const std::uint8_t* bytes = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
    out += bytes_to_string(bytes, static_cast<std::size_t>(size));
  }
  return out.empty() || raw_.send(out);
}

bool GrpcClient::receive() {
  const std::string in = raw_.receive_some();
  return !in.empty() &&
         nghttp2_session_mem_recv(
             session_, reinterpret_cast<const std::uint8_t*>(in.data()), in.size()) >= 0;
}

bool GrpcClient::await(std::int32_t stream_id, std::size_t min_bytes) {
  while (send() && !result(stream_id).closed && result(stream_id).body.size() < min_bytes) {
    if (!receive()) {
      return false;
    }
  }
  return result(stream_id).closed || result(stream_id).body.size() >= min_bytes;
}

}  // namespace graftd::test
