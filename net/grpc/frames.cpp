#include "net/grpc/connection_state.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <limits>
#include <malloc.h>
#include <utility>

// The part of Connection that sets up nghttp2 and receives its frames.
//
// Frames that carry no request, such as PING, SETTINGS, PRIORITY, WINDOW_UPDATE, RST_STREAM and
// empty DATA, are the means of most published HTTP/2 floods (CVE-2019-9511 to CVE-2019-9518). Each
// is deducted from an allowance, and the connection is closed when that runs out. The allowance is
// renewed at each timeout check, and grows with the calls and responses that justify such frames.

namespace graftd::grpc {

namespace {

constexpr std::int64_t anonymous_frame_allowance = 1000;
constexpr std::int64_t authenticated_frame_allowance = 20'000;
// Further input of an anonymous client waits until the allowance is renewed.
constexpr std::size_t anonymous_byte_allowance = 128 << 10;
// 32 entries. nghttp2 needs quadratic time for long SETTINGS frames (CVE-2020-11080).
constexpr std::size_t settings_bytes_max = 192;

std::string_view to_string_view(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

// NOLINTBEGIN(*-no-malloc,*-owning-memory): nghttp2 requires the interface of malloc().
void* count_allocation(void* block, void* total) {
  *static_cast<std::size_t*>(total) += malloc_usable_size(block);
  return block;
}

// Returns an allocator that keeps `total` equal to the number of bytes that it has outstanding.
nghttp2_mem counting_allocator(std::size_t& total) {
  return {.mem_user_data = &total,
          .malloc = [](std::size_t size,
                       void* sum) { return count_allocation(std::malloc(size), sum); },
          .free =
              [](void* block, void* sum) {
                *static_cast<std::size_t*>(sum) -= malloc_usable_size(block);
                std::free(block);
              },
          .calloc = [](std::size_t count,
                       std::size_t size,
                       void* sum) { return count_allocation(std::calloc(count, size), sum); },
          .realloc =
              [](void* block, std::size_t size, void* sum) {
                const std::size_t old_size = malloc_usable_size(block);
                void* const resized = std::realloc(block, size);
                *static_cast<std::size_t*>(sum) -= resized != nullptr || size == 0 ? old_size : 0;
                return count_allocation(resized, sum);
              }};
}

// NOLINTEND(*-no-malloc,*-owning-memory)

// By default nghttp2 closes a connection after 1,000 cancellations plus 33 per second, which
// correct clients exceed. CallCharges makes rapid resets harmless instead. This is a template
// because only some builds of nghttp2 have the limit, whatever their version number.
template <class Options>
void disable_reset_rate_limit([[maybe_unused]] Options* options) {
  constexpr std::uint64_t unlimited = std::numeric_limits<std::uint32_t>::max();
  if constexpr (requires { nghttp2_option_set_stream_reset_rate_limit(options, 0, 0); }) {
    nghttp2_option_set_stream_reset_rate_limit(options, unlimited, unlimited);
  }
}

}  // namespace

// The const_cast is safe: nghttp2 copies the name and the value and modifies neither.
nghttp2_nv http2_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

void Connection::make_session() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_begin_frame_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame_hd* frame, void* self) {
        return from_user_data(self).on_frame_begin(*frame);
      });
  nghttp2_session_callbacks_set_on_header_callback(callbacks,
                                                   [](nghttp2_session*,
                                                      const nghttp2_frame*,
                                                      const std::uint8_t* name,
                                                      std::size_t name_size,
                                                      const std::uint8_t* value,
                                                      std::size_t value_size,
                                                      std::uint8_t,
                                                      void* self) {
                                                     from_user_data(self).on_header(
                                                         to_string_view(name, name_size),
                                                         to_string_view(value, value_size));
                                                     return 0;
                                                   });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
                                                            [](nghttp2_session*,
                                                               std::uint8_t,
                                                               std::int32_t id,
                                                               const std::uint8_t* data,
                                                               std::size_t size,
                                                               void* self) {
                                                              from_user_data(self).on_data(
                                                                  id, to_string_view(data, size));
                                                              return 0;
                                                            });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        from_user_data(self).on_frame(*frame);
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_send_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        from_user_data(self).on_frame_sent(frame->hd);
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
  nghttp2_option* options = nullptr;
  nghttp2_option_new(&options);
  // Disable nghttp2's validation of HTTP semantics, because some Go clients send a whole URL as
  // :authority, which nghttp2 rejects. HeaderParser and http::Http2Header check the headers.
  nghttp2_option_set_no_http_messaging(options, 1);
  nghttp2_option_set_no_auto_ping_ack(options, 1);
  nghttp2_option_set_no_auto_window_update(options, 1);
  nghttp2_option_set_no_closed_streams(options, 1);
  disable_reset_rate_limit(options);
  nghttp2_mem allocator = counting_allocator(session_bytes_);
  nghttp2_session_server_new3(&session_, &callbacks, this, options, &allocator);
  nghttp2_option_del(options);
  // Like etcd, the server advertises no stream limit. Without RFC 7540's priorities, nghttp2 keeps
  // no dependency tree that a client could make expensive to update (CVE-2019-9513).
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE,
                             static_cast<std::uint32_t>(limits_.header_bytes_max)}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
}

void Connection::renew_allowances() {
  frame_allowance_ = is_anonymous() ? anonymous_frame_allowance
                                    : std::max(authenticated_frame_allowance, frame_allowance_ / 2);
  anonymous_byte_allowance_ = anonymous_byte_allowance;
}

int Connection::on_frame_begin(const nghttp2_frame_hd& frame) {
  switch (frame.type) {
    case NGHTTP2_HEADERS:
      header_parser_ = {};
      http_header_.clear();
      header_bytes_ = 0;
      header_block_bytes_ = frame.length;
      incomplete_since_ = now_;
      --frame_allowance_;
      break;
    case NGHTTP2_CONTINUATION:
      header_block_bytes_ += std::max<std::size_t>(frame.length, 1024);
      if (header_block_bytes_ > 4 * limits_.header_bytes_max) {
        violation_ = "sent a header block that is too large";
      }
      break;
    case NGHTTP2_DATA:
      // A frame of one byte may hold only the length of its padding.
      frame_allowance_ -= frame.length <= 1 ? 1 : 0;
      break;
    case NGHTTP2_SETTINGS:
      // A new initial window size makes nghttp2 visit every stream.
      frame_allowance_ -= 10 + static_cast<std::int64_t>(streams_.size() / 64);
      if (frame.length > settings_bytes_max) {
        violation_ = "sent too many settings";
      }
      break;
    default:
      --frame_allowance_;
  }
  if (frame_allowance_ < 0) {
    violation_ = "sent too many frames that carry no request";
  }
  return violation_.empty() ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

// Fields beyond the limit are not copied, so references to a large entry of the compression table
// (an HPACK bomb) cost no more than their size on the wire.
void Connection::on_header(std::string_view name, std::string_view value) {
  constexpr std::size_t field_overhead_bytes = 32;  // RFC 9113 §6.5.2.
  if (header_bytes_ <= limits_.header_bytes_max) {
    header_bytes_ += name.size() + value.size() + field_overhead_bytes;
  }
  if (header_bytes_ > limits_.header_bytes_max) {
    if (name == "content-type") {
      header_parser_.add(name, value);  // This header determines the form of the error.
    }
    return http_header_.set_truncated();
  }
  header_parser_.add(name, value);
  if (!header_parser_.is_grpc()) {
    http_header_.add(name, value);
  }
}

void Connection::on_frame(const nghttp2_frame& frame) {
  // No frame can complete inside a header block or before the first SETTINGS frame.
  incomplete_since_.reset();
  frame_received_at_ = now_;
  bytes_since_frame_ = 0;
  is_probing_ = false;
  const nghttp2_frame_hd& header = frame.hd;
  if (header.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
    open_stream(header.stream_id, (header.flags & NGHTTP2_FLAG_END_STREAM) == 0);
    header_bytes_ = 0;
  }
  if (header.type == NGHTTP2_PING && (header.flags & NGHTTP2_FLAG_ACK) == 0) {
    on_ping(frame.ping.opaque_data);
  }
  const bool may_end_stream = header.type == NGHTTP2_HEADERS || header.type == NGHTTP2_DATA;
  if (may_end_stream && (header.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    on_end_stream(header.stream_id);
  }
}

// A stream whose response is complete would otherwise stay open until the client ends its request
// (RFC 9113 §8.1).
void Connection::on_frame_sent(const nghttp2_frame_hd& frame) {
  if ((frame.type == NGHTTP2_HEADERS || frame.type == NGHTTP2_DATA) &&
      (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
    if (Stream* const stream = find(frame.stream_id);
        stream != nullptr && !stream->is_input_ended) {
      stream->http_request ? linger(*stream) : reset_stream(*stream, NGHTTP2_NO_ERROR);
    }
  }
}

}  // namespace graftd::grpc
