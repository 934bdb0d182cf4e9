#include "net/http/receive_timestamp.hpp"

#include <boost/asio/error.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <sys/socket.h>
#include <sys/uio.h>

namespace graftd {
namespace {

// The clock of the kernel's notes is the one that may be set. Then they say nothing.
std::chrono::nanoseconds since(const timespec& then) {
  constexpr std::chrono::nanoseconds longest = std::chrono::seconds(10);
  const std::chrono::nanoseconds waited =
      std::chrono::system_clock::now().time_since_epoch() -
      (std::chrono::seconds(then.tv_sec) + std::chrono::nanoseconds(then.tv_nsec));
  return waited < longest ? std::max(waited, std::chrono::nanoseconds(0))
                          : std::chrono::nanoseconds(0);
}

}  // namespace

void note_arrivals(HttpSocket::Plain& socket) {
  const int on = 1;
  ::setsockopt(socket.native_handle(), SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on));
}

Arrival receive(HttpSocket::Plain& socket, boost::asio::mutable_buffer target) {
  iovec place{target.data(), target.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(timespec))> notes;
  msghdr message{};
  message.msg_iov = &place;
  message.msg_iovlen = 1;
  message.msg_control = notes.data();
  message.msg_controllen = notes.size();
  const ssize_t size = ::recvmsg(socket.native_handle(), &message, MSG_DONTWAIT);
  if (size <= 0) {
    return {.error = size == 0
                         ? boost::asio::error::make_error_code(boost::asio::error::eof)
                         : boost::system::error_code(errno, boost::system::system_category())};
  }
  Arrival arrival{.error = {}, .size = static_cast<std::size_t>(size)};
  for (cmsghdr* note = CMSG_FIRSTHDR(&message); note != nullptr;
       note = CMSG_NXTHDR(&message, note)) {
    if (note->cmsg_level == SOL_SOCKET && note->cmsg_type == SCM_TIMESTAMPNS) {
      timespec then{};
      std::memcpy(&then, CMSG_DATA(note), sizeof(then));
      arrival.waited = since(then);
    }
  }
  return arrival;
}

}  // namespace graftd
