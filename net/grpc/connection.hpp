#pragma once

#include "net/grpc/call.hpp"
#include "net/http/protocol_upgrade.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

namespace graftd::grpc {

struct Limits {
  std::size_t calls_max = 4096;             // of one connection at once; the client is told
  std::size_t message_bytes_max = 2 << 20;  // beyond it the call ends (resource_exhausted)
  std::size_t header_bytes_max = 16 << 10;
  // Calls of one connection with one answer each that are in work at once; the others wait.
  std::size_t active_calls_max = 256;
  // Answers that the client does not take. Beyond the first no other call is begun, beyond the
  // second the connection ends.
  std::size_t unsent_bytes_high_water = 8 << 20;
  std::size_t unsent_bytes_max = 256 << 20;
  // Parts of messages that are not whole; beyond it the connection ends.
  std::size_t partial_message_bytes_max = 64 << 20;
  // Between the echoes of two pings, while little is sent (net/grpc/pings.cpp).
  Duration ping_ack_delay = std::chrono::milliseconds(50);
  // Told why a connection was ended; from any thread that serves.
  std::function<void(const std::string& message)> logger;
};

// Speaks gRPC over HTTP/2 (RFC 9113) on a connection: gRPC's "HTTP2 protocol description". Frames,
// header compression and windows are nghttp2's.
std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory);

}  // namespace graftd::grpc
