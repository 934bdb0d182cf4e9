#include "net/sockets/blocking_socket.hpp"

#include "net/sockets/connector.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <optional>
#include <poll.h>
#include <utility>

namespace graftd::net {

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

std::expected<int, boost::system::error_code> connect_tcp(
    const addrinfo* addresses, std::chrono::steady_clock::time_point deadline) {
  try {
    boost::asio::io_context loop(1);
    std::optional<Connector::Result> outcome;
    Connector connector(loop);
    connector.connect(
        addresses, deadline, [&](Connector::Result result) { outcome.emplace(std::move(result)); });
    loop.run_until(deadline);
    if (!outcome) {
      return std::unexpected(connector.give_up());
    }
    if (!outcome->has_value()) {
      return std::unexpected(outcome->error());
    }
    boost::asio::ip::tcp::socket& socket = **outcome;
    socket.native_non_blocking(true);
    socket.set_option(boost::asio::ip::tcp::no_delay(true));
    ::fcntl(socket.native_handle(), F_SETFD, FD_CLOEXEC);
    return socket.release();
  } catch (const boost::system::system_error& error) {
    return std::unexpected(error.code());  // The loop needs file descriptors too.
  }
}

}  // namespace graftd::net
