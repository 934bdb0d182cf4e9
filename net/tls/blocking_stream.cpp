#include "net/tls/blocking_stream.hpp"

#include "net/sockets/blocking_socket.hpp"

#include <boost/asio/error.hpp>

#include <cerrno>
#include <optional>
#include <poll.h>
#include <sys/socket.h>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace graftd::tls {
namespace {

using boost::asio::error::would_block;

using Transferred = std::expected<std::size_t, boost::system::error_code>;

// Converts the return value of send() or recv(). EINTR is reported as would_block.
IoResult to_io_result(ssize_t size) {
  if (size < 0) {
    return {.error = {errno == EINTR ? EAGAIN : errno, boost::system::system_category()}};
  }
  return {.error = {}, .size = static_cast<std::size_t>(size)};
}

Transferred to_transferred(const IoResult& result) {
  if (result.error) {
    return std::unexpected(result.error);
  }
  return result.size;
}

// Repeats the non-blocking `operation` whenever `socket` has one of `events`, until it succeeds or
// fails.
Transferred run_blocking(int socket,
                         short events,
                         BlockingStream::Deadline deadline,
                         const auto& operation) {
  IoResult result = operation();
  while (result.error == would_block && net::wait_for_socket(socket, events, deadline)) {
    result = operation();
  }
  return to_transferred(result);
}

}  // namespace

BlockingStream::~BlockingStream() { ::close(socket_); }

HandshakeResult BlockingStream::handshake(std::shared_ptr<Certificates> certificates,
                                          std::string host,
                                          Deadline deadline) {
  tls_ = std::make_unique<Session>(std::move(certificates), Role::client, std::move(host));
  for (;;) {
    const std::optional<HandshakeResult> result = tls_->handshake();
    // If sending fails, the next read reports that, or finds the server's alert, which says more.
    std::ignore =
        run_blocking(socket_, POLLOUT, deadline, [this] { return IoResult{tls_->flush(socket_)}; });
    if (result) {
      return *result;
    }
    const Transferred received = receive(tls_->input_buffer(), deadline);
    if (!received) {
      return received.error() == would_block
                 ? HandshakeResult{.reason = "no response before the timeout"}
                 : tls_->disconnect_result();
    }
    tls_->commit_input(*received);
  }
}

bool BlockingStream::has_input() const {
  return (tls_ && tls_->has_input()) ||
         net::wait_for_socket(socket_, POLLIN, Deadline::clock::now());
}

Transferred BlockingStream::read_some(std::span<char> buffer, Deadline deadline) {
  if (!tls_) {
    return receive(buffer, deadline);
  }
  for (;;) {
    if (const IoResult decrypted = tls_->read(buffer); decrypted.error != would_block) {
      return to_transferred(decrypted);
    }
    const Transferred received = receive(tls_->input_buffer(), deadline);
    if (!received) {
      return received;
    }
    tls_->commit_input(*received);
  }
}

Transferred BlockingStream::write_some(std::string_view bytes, Deadline deadline) {
  return run_blocking(socket_, POLLOUT, deadline, [&] {
    return tls_ ? tls_->write(socket_, {&bytes, 1})
                : to_io_result(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL));
  });
}

Transferred BlockingStream::receive(std::span<char> buffer, Deadline deadline) const {
  return run_blocking(socket_, POLLIN, deadline, [&] {
    const ssize_t size = ::recv(socket_, buffer.data(), buffer.size(), 0);
    return size == 0 ? IoResult{boost::asio::error::eof} : to_io_result(size);
  });
}

}  // namespace graftd::tls
