#pragma once

#include "net/http/socket.hpp"
#include "net/http2/limits.hpp"

#include <boost/asio/write.hpp>

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::http2 {

// The socket of one connection, with at most one pending read and one pending write. A handler must
// keep this object alive.
class Channel {
 public:
  explicit Channel(http::Socket socket) : socket_(std::move(socket)) {}

  http::Socket& socket() { return socket_; }

  bool is_reading() const { return is_reading_; }

  bool is_writing() const { return is_writing_; }

  // Returns when the pending write began.
  TimePoint write_started_at() const { return write_started_at_; }

  // Returns the memory that the pending write holds, in bytes.
  std::size_t allocated_bytes() const { return is_writing_ ? unwritten_.capacity() : 0; }

  // Reads a little input, and then calls `handler(error, size)`, which passes `size` to input().
  template <class Handler>
  void async_read(Handler handler) {
    is_reading_ = true;
    socket_.async_read_some(
        boost::asio::buffer(in_),
        [this, handler = std::move(handler)](boost::system::error_code ec, std::size_t size) {
          is_reading_ = false;
          handler(ec, size);
        });
  }

  // Returns the `size` bytes that have been read. If `may_read_more` is set, adds further input
  // that is available now. The result is valid until control returns to the event loop.
  std::string_view input(std::size_t size, bool may_read_more);

  // Writes a copy of `bytes`, which the socket has not accepted, and then calls `handler(error)`.
  template <class Handler>
  void async_write(std::string_view bytes, TimePoint now, Handler handler) {
    unwritten_.assign(bytes);
    is_writing_ = true;
    write_started_at_ = now;
    boost::asio::async_write(
        socket_,
        boost::asio::buffer(unwritten_),
        [this, handler = std::move(handler)](boost::system::error_code ec, std::size_t) {
          is_writing_ = false;
          std::string().swap(unwritten_);
          handler(ec);
        });
  }

 private:
  http::Socket socket_;
  std::array<char, 4 << 10> in_;  // The target of the pending read.
  std::string unwritten_;
  TimePoint write_started_at_;
  bool is_reading_ = false;
  bool is_writing_ = false;
};

}  // namespace graftd::http2
