#pragma once

#include "net/http/socket.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/system/error_code.hpp>

#include <chrono>
#include <cstddef>

namespace graftd::http {

// The result of a socket read, with the time that the data waited in the kernel's receive buffer.
// Without that delay, an overloaded server would measure low latencies while its clients see high
// ones.
struct TimestampedRead {
  boost::system::error_code error;         // would_block if no data is available; eof if closed.
  std::size_t size = 0;                    // Number of bytes read.
  std::chrono::nanoseconds queue_delay{};  // 0 if there is no usable kernel timestamp.
};

// Makes the kernel timestamp the data that arrives on `socket` (SO_TIMESTAMPNS in socket(7)).
// Ignores failure.
void enable_receive_timestamps(Socket::TcpSocket& socket);
// Reads available bytes from `socket` into `target` without blocking, and reports how long they
// waited in the kernel. The delay is 0 unless enable_receive_timestamps() was called on the socket.
TimestampedRead receive_with_timestamp(Socket::TcpSocket& socket,
                                       boost::asio::mutable_buffer target);

}  // namespace graftd::http
