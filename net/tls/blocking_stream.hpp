#pragma once

#include "net/tls/session.hpp"

#include <boost/system/error_code.hpp>

#include <chrono>
#include <cstddef>
#include <expected>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace graftd::tls {

// The blocking counterpart of Socket, for a client that alternates between a request and its
// response: a TCP connection that is plain until handshake() succeeds. Unlike ClientSocket, it
// reports failures in enough detail to decide whether a request may be sent again.
//
// An operation that reaches its deadline fails with `would_block`. Not thread-safe.
class BlockingStream {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  // Takes ownership of `socket`, a connected and non-blocking descriptor.
  explicit BlockingStream(int socket) : socket_(socket) {}

  ~BlockingStream();
  BlockingStream(const BlockingStream&) = delete;
  BlockingStream& operator=(const BlockingStream&) = delete;

  // Performs the TLS handshake with the server `host`. Unless the status is `established`, the
  // stream is unusable afterward.
  HandshakeResult handshake(std::shared_ptr<Certificates> certificates,
                            std::string host,
                            Deadline deadline);

  // Returns the TLS session, or null before handshake().
  const Session* tls() const { return tls_.get(); }

  // Returns true if the server has sent data or has closed the connection. Never waits.
  bool has_input() const;

  // Reads at least one byte into `buffer`, and returns the number of bytes. The error is `eof` if
  // the server has closed the connection.
  std::expected<std::size_t, boost::system::error_code> read_some(std::span<char> buffer,
                                                                  Deadline deadline);

  // Writes at least one of `bytes`, and returns their number. The next write must begin with the
  // remaining bytes. With TLS, a write that fails may have sent some bytes nevertheless.
  std::expected<std::size_t, boost::system::error_code> write_some(std::string_view bytes,
                                                                   Deadline deadline);

 private:
  std::expected<std::size_t, boost::system::error_code> receive(std::span<char> buffer,
                                                                Deadline deadline) const;

  int socket_;
  std::unique_ptr<Session> tls_;
};

}  // namespace graftd::tls
