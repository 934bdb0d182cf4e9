#pragma once

#include "core/host_port.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::tls {

class Certificates;

// A blocking TCP client connection with optional TLS, for protocols that both ends write to at any
// time, such as HTTP/2. Not thread-safe. Functions throw std::runtime_error when the connection
// fails; the object is unusable afterwards.
class ClientSocket {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  // Connects. If `certificates` is not null, also completes a TLS handshake that verifies the host
  // name and offers `protocol` through ALPN.
  ClientSocket(const HostPort& server,
               const std::shared_ptr<Certificates>& certificates,
               std::string_view protocol,
               Deadline deadline);
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  // Sends as much as the kernel accepts and buffers the rest, which receive() sends.
  void send(std::string_view bytes);

  // Returns the next bytes from the server, or an empty string at the deadline.
  std::string receive(Deadline deadline);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace graftd::tls
