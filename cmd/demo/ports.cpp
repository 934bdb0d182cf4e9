#include "cmd/demo/ports.hpp"

#include <cerrno>
#include <netinet/in.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd::demo {

ReservedPort::ReservedPort(std::uint16_t port)
    : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  const auto check = [this](int result) {
    if (result < 0) {
      const int error = errno;
      ::close(socket_);
      throw std::system_error(error, std::generic_category(), "cannot reserve a port on 127.0.0.1");
    }
  };
  check(socket_);
  const int on = 1;
  check(::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on));
  sockaddr_in name{};
  name.sin_family = AF_INET;
  name.sin_port = htons(port);
  name.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof name;
  check(::bind(socket_, reinterpret_cast<sockaddr*>(&name), size));
  check(::getsockname(socket_, reinterpret_cast<sockaddr*>(&name), &size));
  address_ = {"127.0.0.1", ntohs(name.sin_port)};
}

ReservedPort::ReservedPort(ReservedPort&& other) noexcept
    : socket_(std::exchange(other.socket_, -1)), address_(std::move(other.address_)) {}

ReservedPort::~ReservedPort() {
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

}  // namespace graftd::demo
