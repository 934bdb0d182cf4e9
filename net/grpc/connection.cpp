#include "net/grpc/connection.hpp"

#include "net/grpc/connection_state.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <fmt/core.h>

#include <array>
#include <utility>

namespace graftd::grpc {

namespace {

constexpr std::size_t write_batch_bytes = 64 << 10;
// The connection-level flow control window for incoming data, shared by all calls.
constexpr std::int32_t window_bytes = 1 << 20;

}  // namespace

// The const_cast is safe: nghttp2 copies the name and the value and modifies neither.
nghttp2_nv http2_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

void Connection::start(const std::string& received) {
  boost::system::error_code ignored;
  socket_.set_option(boost::asio::socket_base::keep_alive(true), ignored);
  make_session();
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                             static_cast<std::uint32_t>(limits_.calls_max)},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE,
                             static_cast<std::uint32_t>(limits_.header_bytes_max)}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, window_bytes);
  feed(received);
  read();
}

void Connection::drain() {
  if (!is_closed_) {
    nghttp2_submit_shutdown_notice(session_);
    nghttp2_submit_goaway(session_,
                          NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_),
                          NGHTTP2_NO_ERROR,
                          nullptr,
                          0);
    finish_streaming_calls("this server is shutting down");
    schedule_flush();
  }
}

void Connection::close() {
  if (std::exchange(is_closed_, true)) {
    return;
  }
  boost::system::error_code ignored;
  socket_.close(ignored);
  slot_.reset();
  queued_calls_.clear();
  for (auto& [id, stream] : std::exchange(streams_, {})) {
    destroy_later(std::move(stream));
  }
}

void Connection::make_session() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_begin_headers_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        const std::int32_t id = frame->hd.stream_id;
        from_user_data(self).streams_.emplace(id, std::make_unique<Stream>(id));
        return 0;
      });
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks,
      [](nghttp2_session*,
         const nghttp2_frame* frame,
         const std::uint8_t* name,
         std::size_t name_size,
         const std::uint8_t* value,
         std::size_t value_size,
         std::uint8_t,
         void* self) {
        Stream* const stream = from_user_data(self).find(frame->hd.stream_id);
        if (stream == nullptr) {
          return 0;
        }
        stream->header_bytes += name_size + value_size;
        if (stream->header_bytes > from_user_data(self).limits_.header_bytes_max) {
          // Resets only this stream.
          return static_cast<int>(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE);
        }
        stream->header_parser.add({reinterpret_cast<const char*>(name), name_size},
                                  {reinterpret_cast<const char*>(value), value_size});
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks,
      [](nghttp2_session*,
         std::uint8_t,
         std::int32_t id,
         const std::uint8_t* data,
         std::size_t size,
         void* self) {
        from_user_data(self).on_data(id, {reinterpret_cast<const char*>(data), size});
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        const std::int32_t id = frame->hd.stream_id;
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
          from_user_data(self).on_headers(id);
        }
        if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
          from_user_data(self).on_ping(frame->ping.opaque_data);
        }
        const bool may_end_stream =
            frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
        if (may_end_stream && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
          from_user_data(self).on_end_stream(id);
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
        from_user_data(self).on_stream_close(id);
        return 0;
      });
  open_session(*callbacks);
  nghttp2_session_callbacks_del(callbacks);
}

void Connection::open_session(const nghttp2_session_callbacks& callbacks) {
  // Disable nghttp2's validation of HTTP semantics, because some Go clients send a whole URL as
  // :authority, which nghttp2 rejects. HeaderParser checks the headers that a call needs.
  nghttp2_option* options = nullptr;
  nghttp2_option_new(&options);
  nghttp2_option_set_no_http_messaging(options, 1);
  nghttp2_option_set_no_auto_ping_ack(options, 1);
  nghttp2_session_server_new2(&session_, &callbacks, this, options);
  nghttp2_option_del(options);
}

void Connection::read() {
  socket_.async_read_some(
      boost::asio::buffer(in_),
      [self = shared_from_this()](boost::system::error_code ec, std::size_t size) {
        if (ec) {
          return self->close();
        }
        if (!self->is_closed_) {
          self->feed({self->in_.data(), size});
        }
        if (!self->is_closed_) {
          self->read();
        }
      });
}

// Passes received bytes to nghttp2. On a fatal protocol error, flushes any pending frames, such as
// a GOAWAY, and closes the connection.
void Connection::feed(std::string_view bytes) {
  const ssize_t consumed = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (consumed < 0) {
    flush();
    return close();
  }
  if (partial_message_bytes_ > limits_.partial_message_bytes_max) {
    return close_with_reason("sent too much data in incomplete messages");
  }
  schedule_flush();
}

void Connection::close_with_reason(const std::string& reason) {
  if (limits_.logger) {
    limits_.logger(
        fmt::format("closed the gRPC connection from {}: the client {}", remote_, reason));
  }
  close();
}

// Posts a single flush for all the output that the current loop iteration produces.
void Connection::schedule_flush() {
  if (!std::exchange(flush_scheduled_, true)) {
    boost::asio::post(socket_.get_executor(), [self = shared_from_this()] {
      self->flush_scheduled_ = false;
      self->flush();
    });
  }
}

void Connection::flush() {
  while (!is_closed_ && !writing_) {
    while (out_.size() < write_batch_bytes) {
      const std::uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      if (size <= 0) {
        break;
      }
      out_.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
    }
    if (out_.empty()) {
      break;
    }
    boost::system::error_code ec;
    out_written_ = socket_.write_some(boost::asio::buffer(out_), ec);
    if (ec && ec != boost::asio::error::would_block) {
      return close();
    }
    if (out_written_ < out_.size()) {
      return write_async();
    }
    out_.clear();
  }
  start_queued_calls();  // Writing may have made room for more calls.
  const bool is_finished = !is_closed_ && !writing_ && nghttp2_session_want_read(session_) == 0 &&
                           nghttp2_session_want_write(session_) == 0;
  if (is_finished) {
    close();
  }
}

void Connection::write_async() {
  writing_ = true;
  boost::asio::async_write(socket_,
                           boost::asio::buffer(out_) + out_written_,
                           [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
                             self->writing_ = false;
                             self->out_.clear();
                             if (ec) {
                               return self->close();
                             }
                             self->flush();
                           });
}

std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory) {
  const std::string received = std::exchange(handoff.received, {});
  const auto connection =
      std::make_shared<Connection>(std::move(handoff), limits, std::move(factory));
  connection->start(received);
  return connection;
}

}  // namespace graftd::grpc
