#pragma once

#include <cstddef>
#include <cstdint>
#include <nghttp2/nghttp2.h>
#include <string_view>

namespace graftd::http2 {

// A header field that points to its name and its value.
using Field = nghttp2_nv;

// Returns a field for `name` and `value`. Both must stay valid until the field has been submitted.
Field make_field(std::string_view name, std::string_view value);

// Owns the server side of one nghttp2 session, which parses and produces frames and does no I/O.
class Session {
 public:
  // Receives the callbacks of nghttp2.
  class Listener {
   public:
    // Returns false to end the connection.
    virtual bool on_frame_begin(const nghttp2_frame_hd& frame) = 0;
    virtual void on_header(std::string_view name, std::string_view value) = 0;
    virtual void on_data(std::int32_t id, std::string_view bytes) = 0;
    virtual void on_frame(const nghttp2_frame& frame) = 0;
    virtual void on_frame_sent(const nghttp2_frame_hd& frame) = 0;
    virtual void on_stream_close(std::int32_t id) = 0;

   protected:
    ~Listener() = default;
  };

  // Queues the server's settings. `listener` must outlive this object.
  Session(Listener& listener, std::size_t header_bytes_max);

  ~Session() { nghttp2_session_del(session_); }

  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  nghttp2_session* get() const { return session_; }

  // Returns the memory that nghttp2 has allocated, in bytes.
  std::size_t allocated_bytes() const { return allocated_bytes_; }

 private:
  nghttp2_session* session_ = nullptr;
  std::size_t allocated_bytes_ = 0;
};

}  // namespace graftd::http2
