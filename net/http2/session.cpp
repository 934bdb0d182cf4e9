#include "net/http2/session.hpp"

#include <array>
#include <cstdlib>
#include <limits>
#include <malloc.h>

namespace graftd::http2 {

namespace {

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
// correct clients exceed. Rapid resets are harmless instead, because canceled work stays charged to
// the client. nghttp2 also closes a connection after as many "glitches", which include the data
// that a correct client has sent before it learns that its call was refused. FloodGuard limits the
// frames that carry no request instead. This is a template because only some builds of nghttp2 have
// these limits, whatever their version number.
template <class Options>
void disable_rate_limits([[maybe_unused]] Options* options) {
  constexpr std::uint64_t unlimited = std::numeric_limits<std::uint32_t>::max();
  if constexpr (requires { nghttp2_option_set_stream_reset_rate_limit(options, 0, 0); }) {
    nghttp2_option_set_stream_reset_rate_limit(options, unlimited, unlimited);
  }
  if constexpr (requires { nghttp2_option_set_glitch_rate_limit(options, 0, 0); }) {
    nghttp2_option_set_glitch_rate_limit(options, unlimited, unlimited);
  }
}

Session::Listener& listener_of(void* user_data) {
  return *static_cast<Session::Listener*>(user_data);
}

void set_callbacks(nghttp2_session_callbacks* callbacks) {
  nghttp2_session_callbacks_set_on_begin_frame_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame_hd* frame, void* self) {
        return listener_of(self).on_frame_begin(*frame) ? 0 : int{NGHTTP2_ERR_CALLBACK_FAILURE};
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
                                                     listener_of(self).on_header(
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
                                                              listener_of(self).on_data(
                                                                  id, to_string_view(data, size));
                                                              return 0;
                                                            });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        listener_of(self).on_frame(*frame);
        return 0;
      });
  nghttp2_session_callbacks_set_on_frame_send_callback(
      callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
        listener_of(self).on_frame_sent(frame->hd);
        return 0;
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
        listener_of(self).on_stream_close(id);
        return 0;
      });
}

}  // namespace

// The const_cast is safe: nghttp2 copies the name and the value and modifies neither.
Field make_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

Session::Session(Listener& listener, std::size_t header_bytes_max) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  set_callbacks(callbacks);
  nghttp2_option* options = nullptr;
  nghttp2_option_new(&options);
  // Disable nghttp2's validation of HTTP semantics, because some Go clients send a whole URL as
  // :authority, which nghttp2 rejects. The Protocol and http::Http2Header check the headers.
  nghttp2_option_set_no_http_messaging(options, 1);
  nghttp2_option_set_no_auto_ping_ack(options, 1);
  nghttp2_option_set_no_auto_window_update(options, 1);
  nghttp2_option_set_no_closed_streams(options, 1);
  disable_rate_limits(options);
  nghttp2_mem allocator = counting_allocator(allocated_bytes_);
  nghttp2_session_server_new3(&session_, callbacks, &listener, options, &allocator);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  // Like etcd, the server advertises no stream limit. Without RFC 7540's priorities, nghttp2 keeps
  // no dependency tree that a client could make expensive to update (CVE-2019-9513).
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE,
                             static_cast<std::uint32_t>(header_bytes_max)}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
}

}  // namespace graftd::http2
