#pragma once

#include "net/http/socket.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/system/error_code.hpp>

#include <chrono>
#include <cstddef>

namespace graftd::http {

// What a socket had, and for how long it had waited there. Without that, a busy loop or machine
// would see short times only, and its clients long ones.
struct TimestampedRead {
  boost::system::error_code error;  // would_block: nothing
  std::size_t size = 0;
  std::chrono::nanoseconds queue_delay{};  // 0 where the kernel does not say
};

// Asks the kernel to note when something comes in (socket(7), SO_TIMESTAMPNS).
void enable_receive_timestamps(Socket::TcpSocket& socket);
TimestampedRead receive_with_timestamp(Socket::TcpSocket& socket,
                                       boost::asio::mutable_buffer target);

}  // namespace graftd::http
