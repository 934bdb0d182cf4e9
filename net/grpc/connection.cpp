#include "net/grpc/connection.hpp"

#include "net/grpc/connection_state.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>

#include <array>
#include <utility>

namespace graftd {

namespace {

constexpr std::size_t write_bytes_enough = 64 << 10;
constexpr std::int32_t window_bytes = 1 << 20;  // that all calls together may send unasked

}  // namespace

// nghttp2 copies both, and writes to neither.
nghttp2_nv http2_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

void GrpcConnection::start(const std::string& received) {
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
  take(received);
  read();
}

void GrpcConnection::finish() {
  if (!ended_) {
    nghttp2_submit_shutdown_notice(session_);
    nghttp2_submit_goaway(session_,
                          NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_),
                          NGHTTP2_NO_ERROR,
                          nullptr,
                          0);
    end_streams("this server is shutting down");
    speak_later();
  }
}

void GrpcConnection::end() {
  if (std::exchange(ended_, true)) {
    return;
  }
  boost::system::error_code ignored;
  socket_.close(ignored);
  place_.reset();
  waiting_.clear();
  for (auto& [id, stream] : std::exchange(streams_, {})) {
    let_go(std::move(stream));
  }
}

void GrpcConnection::make_session() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_begin_headers_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        const std::int32_t id = frame->hd.stream_id;
        of(self).streams_.emplace(id, std::make_unique<GrpcStream>(id));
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
        GrpcStream* const stream = of(self).find(frame->hd.stream_id);
        if (stream == nullptr) {
          return 0;
        }
        stream->header_bytes += name_size + value_size;
        if (stream->header_bytes > of(self).limits_.header_bytes_max) {
          return static_cast<int>(NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE);  // ends the call alone
        }
        stream->reader.take({reinterpret_cast<const char*>(name), name_size},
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
        of(self).on_data(id, {reinterpret_cast<const char*>(data), size});
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        const std::int32_t id = frame->hd.stream_id;
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
          of(self).on_head(id);
        }
        if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
          of(self).on_ping(frame->ping.opaque_data);
        }
        const bool carries = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
        if (carries && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
          of(self).on_end(id);
        }
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
        of(self).on_close(id);
        return 0;
      });
  open_session(*callbacks);
  nghttp2_session_callbacks_del(callbacks);
}

void GrpcConnection::open_session(const nghttp2_session_callbacks& callbacks) {
  // Some clients in Go give a whole URL as :authority, which nghttp2's own check refuses; what a
  // call needs of its head, GrpcHeadReader looks at.
  nghttp2_option* options = nullptr;
  nghttp2_option_new(&options);
  nghttp2_option_set_no_http_messaging(options, 1);
  nghttp2_option_set_no_auto_ping_ack(options, 1);
  nghttp2_session_server_new2(&session_, &callbacks, this, options);
  nghttp2_option_del(options);
}

void GrpcConnection::read() {
  socket_.async_read_some(
      boost::asio::buffer(in_),
      [self = shared_from_this()](boost::system::error_code ec, std::size_t size) {
        if (ec) {
          return self->end();
        }
        if (!self->ended_) {
          self->take({self->in_.data(), size});
        }
        if (!self->ended_) {
          self->read();
        }
      });
}

// What is no HTTP/2 ends the connection, with a frame that says why.
void GrpcConnection::take(std::string_view bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (taken < 0) {
    speak();
    return end();
  }
  if (unheard_ > limits_.unheard_bytes_max) {
    return end_because("sent too much data in incomplete messages");
  }
  speak_later();
}

void GrpcConnection::end_because(const std::string& why) {
  if (limits_.say) {
    limits_.say("a connection of " + remote_ + " was ended: it " + why);
  }
  end();
}

// Once for all answers that one turn of the loop brings.
void GrpcConnection::speak_later() {
  if (!std::exchange(speaks_later_, true)) {
    boost::asio::post(socket_.get_executor(), [self = shared_from_this()] {
      self->speaks_later_ = false;
      self->speak();
    });
  }
}

void GrpcConnection::speak() {
  while (!ended_ && !writing_) {
    while (out_.size() < write_bytes_enough) {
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
      return end();
    }
    if (out_written_ < out_.size()) {
      return write_on();
    }
    out_.clear();
  }
  begin_waiting();  // there may be room again
  const bool is_over = !ended_ && !writing_ && nghttp2_session_want_read(session_) == 0 &&
                       nghttp2_session_want_write(session_) == 0;
  if (is_over) {
    end();
  }
}

void GrpcConnection::write_on() {
  writing_ = true;
  boost::asio::async_write(socket_,
                           boost::asio::buffer(out_) + out_written_,
                           [self = shared_from_this()](boost::system::error_code ec, std::size_t) {
                             self->writing_ = false;
                             self->out_.clear();
                             if (ec) {
                               return self->end();
                             }
                             self->speak();
                           });
}

std::shared_ptr<HttpTenant> serve_grpc(HttpTakeover taken,
                                       const GrpcLimits& limits,
                                       GrpcOpen open) {
  const std::string received = std::exchange(taken.received, {});
  const auto connection =
      std::make_shared<GrpcConnection>(std::move(taken), limits, std::move(open));
  connection->start(received);
  return connection;
}

}  // namespace graftd
