#pragma once

#include "net/http/client.hpp"
#include "net/tls/session.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

namespace graftd {

// The bytes of an HttpConnection, in TLS or not. It blocks.
class HttpWire {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  HttpWire() = default;
  ~HttpWire();
  HttpWire(const HttpWire&) = delete;
  HttpWire& operator=(const HttpWire&) = delete;

  std::optional<HttpFailure> open(const HostPort& endpoint,
                                  Duration timeout,
                                  const HttpCredentials& credentials);

  // An idle connection has nothing to read: if it has, the other side has closed it, or talks when
  // it was not asked.
  bool is_stale() const;

  // Nothing when all of it is with the kernel.
  std::optional<HttpFailure> send_all(std::string_view text, Deadline deadline);
  // At least a byte, or an error: eof, or would_block at the deadline.
  Transfer receive(std::span<char> into, Deadline deadline);

  // After an error of that: the server has refused our certificate, and read no request.
  std::optional<HttpFailure> refusal() const;

 private:
  Handshake shake_hands(Deadline deadline);
  Transfer receive_plain(std::span<char> into, Deadline deadline) const;

  int socket_ = -1;
  std::unique_ptr<TlsSession> tls_;
};

}  // namespace graftd
