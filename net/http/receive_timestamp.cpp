#include "net/http/receive_timestamp.hpp"

#include <boost/asio/error.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <sys/socket.h>
#include <sys/uio.h>

namespace graftd::http {
namespace {

// Returns the time since a kernel timestamp. These timestamps use the wall clock, which can jump,
// so a negative or implausibly large age is reported as 0.
std::chrono::nanoseconds age_of(const timespec& timestamp) {
  constexpr std::chrono::nanoseconds age_max = std::chrono::seconds(10);
  const std::chrono::nanoseconds age =
      std::chrono::system_clock::now().time_since_epoch() -
      (std::chrono::seconds(timestamp.tv_sec) + std::chrono::nanoseconds(timestamp.tv_nsec));
  return age < age_max ? std::max(age, std::chrono::nanoseconds(0)) : std::chrono::nanoseconds(0);
}

}  // namespace

void enable_receive_timestamps(Socket::TcpSocket& socket) {
  const int on = 1;
  ::setsockopt(socket.native_handle(), SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on));
}

TimestampedRead receive_with_timestamp(Socket::TcpSocket& socket,
                                       boost::asio::mutable_buffer target) {
  iovec iov{target.data(), target.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(timespec))> control;
  msghdr message{};
  message.msg_iov = &iov;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t size = ::recvmsg(socket.native_handle(), &message, MSG_DONTWAIT);
  if (size <= 0) {
    return {.error = size == 0
                         ? boost::asio::error::make_error_code(boost::asio::error::eof)
                         : boost::system::error_code(errno, boost::system::system_category())};
  }
  TimestampedRead result{.error = {}, .size = static_cast<std::size_t>(size)};
  for (cmsghdr* cmsg = CMSG_FIRSTHDR(&message); cmsg != nullptr;
       cmsg = CMSG_NXTHDR(&message, cmsg)) {
    if (cmsg->cmsg_level == SOL_SOCKET && cmsg->cmsg_type == SCM_TIMESTAMPNS) {
      timespec timestamp{};
      std::memcpy(&timestamp, CMSG_DATA(cmsg), sizeof(timestamp));
      result.queue_delay = age_of(timestamp);
    }
  }
  return result;
}

}  // namespace graftd::http
