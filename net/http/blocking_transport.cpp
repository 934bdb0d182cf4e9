#include "net/http/blocking_transport.hpp"

#include "net/dns_resolver.hpp"

#include <boost/asio/error.hpp>

#include <algorithm>
#include <cerrno>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace graftd {

namespace {

using Clock = std::chrono::steady_clock;

// Waits until the socket is ready; false at the deadline.
bool wait_for(int socket, short events, Clock::time_point deadline) {
  for (;;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now());
    pollfd entry{.fd = socket, .events = events, .revents = 0};
    const int wait_ms = static_cast<int>(std::clamp<std::int64_t>(left.count(), 0, 1 << 30));
    const int ready = ::poll(&entry, 1, wait_ms);
    if (ready > 0) {
      return true;
    }
    if (ready == 0) {
      return false;
    }
    if (errno != EINTR) {
      return true;  // the call that follows says what is wrong
    }
  }
}

// Returns an errno, 0 when the socket is connected.
int connect_socket(int socket, const addrinfo& address, Clock::time_point deadline) {
  if (::connect(socket, address.ai_addr, address.ai_addrlen) == 0) {
    return 0;
  }
  if (errno != EINPROGRESS) {
    return errno;
  }
  if (!wait_for(socket, POLLOUT, deadline)) {
    return ETIMEDOUT;
  }
  int error = 0;
  socklen_t size = sizeof(error);
  ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

boost::system::result<int, HttpFailure> open_connection(const HostPort& endpoint,
                                                        Duration timeout) {
  const std::string where = "cannot connect to " + to_string(endpoint) + ": ";
  const Clock::time_point deadline = Clock::now() + timeout;
  const auto addresses = look_up(endpoint.host, endpoint.port, timeout);
  if (!addresses) {
    return HttpFailure{false, where + addresses.error().message};
  }
  int error = ENOENT;
  for (const addrinfo* address = addresses->get(); address != nullptr; address = address->ai_next) {
    const int socket = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    error = socket < 0 ? errno : connect_socket(socket, *address, deadline);
    if (socket >= 0 && error == 0) {
      const int on = 1;
      ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      return {boost::system::in_place_value, socket};
    }
    if (socket >= 0) {
      ::close(socket);
    }
  }
  return HttpFailure{false,
                     where + (error == ETIMEDOUT ? "no response before the timeout"
                                                 : std::generic_category().message(error))};
}

Transfer transfer_of(ssize_t size) {
  if (size < 0) {
    return {.error = {errno == EINTR ? EAGAIN : errno, boost::system::system_category()}};
  }
  return {.error = {}, .size = static_cast<std::size_t>(size)};
}

}  // namespace

HttpWire::~HttpWire() {
  if (socket_ >= 0) {
    ::close(socket_);
  }
}

std::optional<HttpFailure> HttpWire::open(const HostPort& endpoint,
                                          Duration timeout,
                                          const HttpCredentials& credentials) {
  const boost::system::result<int, HttpFailure> opened = open_connection(endpoint, timeout);
  if (!opened) {
    return opened.error();
  }
  socket_ = *opened;
  if (!credentials.certificates) {
    return std::nullopt;
  }
  tls_ = std::make_unique<TlsSession>(credentials.certificates, TlsRole::client, endpoint.host);
  const Handshake handshake = shake_hands(Clock::now() + timeout);
  if (handshake.end == Handshake::End::secured) {
    return std::nullopt;
  }
  ::close(std::exchange(socket_, -1));
  tls_.reset();
  if (handshake.end == Handshake::End::plain && credentials.falls_back) {
    return open(endpoint, timeout, {});
  }
  return HttpFailure{.message = "cannot connect to " + to_string(endpoint) + ": " + handshake.why,
                     .lasts = handshake.end != Handshake::End::broken};
}

Handshake HttpWire::shake_hands(Deadline deadline) {
  for (;;) {
    const std::optional<Handshake> done = tls_->shake_hands();
    while (tls_->flush(socket_) == boost::asio::error::would_block &&
           wait_for(socket_, POLLOUT, deadline)) {
    }
    if (done) {
      return *done;
    }
    const Transfer got = receive_plain(tls_->space(), deadline);
    if (got.error) {
      return got.error == boost::asio::error::would_block
                 ? Handshake{.why = "no response before the timeout"}
                 : tls_->cut_short();
    }
    tls_->filled(got.size);
  }
}

bool HttpWire::is_stale() const {
  pollfd entry{.fd = socket_, .events = POLLIN, .revents = 0};
  return (tls_ && tls_->has_input()) || ::poll(&entry, 1, 0) != 0;
}

std::optional<HttpFailure> HttpWire::send_all(std::string_view text, Deadline deadline) {
  bool sent_some = tls_ != nullptr;  // it does not tell of a part
  while (!text.empty()) {
    const Transfer sent =
        tls_ ? tls_->write(socket_, {&text, 1})
             : transfer_of(::send(socket_, text.data(), text.size(), MSG_NOSIGNAL));
    sent_some = sent_some || sent.size > 0;
    text.remove_prefix(sent.size);
    if (sent.error && sent.error != boost::asio::error::would_block) {
      return HttpFailure{sent_some, "sending the request failed: " + sent.error.message()};
    }
    if (sent.error && !wait_for(socket_, POLLOUT, deadline)) {
      return HttpFailure{sent_some, "timeout while sending the request"};
    }
  }
  return std::nullopt;
}

Transfer HttpWire::receive(std::span<char> into, Deadline deadline) {
  if (!tls_) {
    return receive_plain(into, deadline);
  }
  for (;;) {
    if (const Transfer read = tls_->read(into); read.error != boost::asio::error::would_block) {
      return read;
    }
    const Transfer got = receive_plain(tls_->space(), deadline);
    if (got.error) {
      return got;
    }
    tls_->filled(got.size);
  }
}

Transfer HttpWire::receive_plain(std::span<char> into, Deadline deadline) const {
  Transfer got{boost::asio::error::would_block};
  while (got.error == boost::asio::error::would_block && wait_for(socket_, POLLIN, deadline)) {
    got = transfer_of(::recv(socket_, into.data(), into.size(), 0));
  }
  return got.error || got.size > 0 ? got : Transfer{boost::asio::error::eof};
}

std::optional<HttpFailure> HttpWire::refusal() const {
  if (!tls_ || tls_->late_refusal().empty()) {
    return std::nullopt;
  }
  return HttpFailure{.message = tls_->late_refusal(), .lasts = true};
}

}  // namespace graftd
