#include "net/sockets/blocking_socket.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

namespace graftd::net {

namespace {

// Returns 0 once the socket is connected, otherwise an errno value.
int connect_socket(int socket,
                   const addrinfo& address,
                   std::chrono::steady_clock::time_point deadline) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) {
    return 0;
  }
  if (errno != EINPROGRESS) {
    return errno;
  }
  if (!wait_for_socket(socket, POLLOUT, deadline)) {
    return ETIMEDOUT;
  }
  int error = 0;
  socklen_t size = sizeof(error);
  ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

}  // namespace

bool wait_for_socket(int socket, short events, std::chrono::steady_clock::time_point deadline) {
  for (;;) {
    const auto remaining =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd entry{.fd = socket, .events = events, .revents = 0};
    const int timeout_ms =
        static_cast<int>(std::clamp<std::int64_t>(remaining.count(), 0, 1 << 30));
    const int ready = ::poll(&entry, 1, timeout_ms);
    if (ready >= 0 || errno != EINTR) {
      return ready != 0;
    }
  }
}

boost::system::result<int> connect_tcp(const addrinfo* addresses,
                                       std::chrono::steady_clock::time_point deadline) {
  int error = EADDRNOTAVAIL;
  for (const addrinfo* address = addresses; address != nullptr; address = address->ai_next) {
    const int socket = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (socket < 0) {
      error = errno;
      continue;
    }
    error = connect_socket(socket, *address, deadline);
    if (error == 0) {
      const int on = 1;
      ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      return {boost::system::in_place_value, socket};
    }
    ::close(socket);
  }
  return boost::system::error_code(error, boost::system::generic_category());
}

}  // namespace graftd::net
