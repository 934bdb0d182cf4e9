#pragma once

#include "net/grpc/call.hpp"
#include "net/http/protocol_upgrade.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

// A minimal gRPC server transport, which lets etcd clients talk to graftd without the gRPC library.
// It implements "gRPC over HTTP2" (PROTOCOL-HTTP2.md in the gRPC repository). nghttp2 provides
// HTTP/2 framing, header compression and flow control.
//
// gRPC shares the client port with the HTTP API. When a client sends the HTTP/2 preface,
// http::Server hands the connection, after any TLS handshake, to serve(). Each HTTP/2 stream is one
// call, for which a CallFactory creates a Call handler. Messages are opaque bytes here; net/etcd
// decodes them and implements the services.
//
// Output is pulled, not pushed: the connection asks a call for its next message only after the
// previous one has been passed to nghttp2. A slow client therefore slows down its calls instead of
// filling a queue. Unary calls wait in arrival order while too many are active or too much output
// is unsent (see Limits). A connection and its calls run on one thread.
//
// Main files:
//   call.hpp              Call, Status and CallMetadata: the interface for services
//   connection.hpp        serve() and Limits
//   connection_state.hpp  the Connection class (internal)
//   headers.hpp           request metadata and the encoding of status messages
//   message_framing.hpp   length-prefixed messages and the per-call state
//
// Not supported: compression and the client side. The transport parses grpc-timeout into
// CallMetadata but does not enforce it.

namespace graftd::grpc {

// The resource limits and settings of each gRPC connection.
struct Limits {
  // Maximum number of concurrent calls, advertised as SETTINGS_MAX_CONCURRENT_STREAMS.
  std::size_t calls_max = 4096;
  // Maximum size of a request message. A larger one fails the call with `resource_exhausted`.
  std::size_t message_bytes_max = 2 << 20;
  // Maximum total size of a call's header names and values. Beyond it, the stream is reset.
  std::size_t header_bytes_max = 16 << 10;
  // Maximum number of unary calls that run at once. Further unary calls wait in a queue.
  std::size_t active_calls_max = 256;
  // While this many response bytes wait for the client to read, no new unary call is started.
  std::size_t unsent_bytes_high_water = 8 << 20;
  // The connection is closed if more response bytes than this wait for the client to read.
  std::size_t unsent_bytes_max = 256 << 20;
  // The connection is closed if its incomplete request messages total more bytes than this.
  std::size_t partial_message_bytes_max = 64 << 20;
  // Minimum time between two PING acknowledgments while little data is sent. See
  // net/grpc/pings.cpp.
  Duration ping_ack_delay = std::chrono::milliseconds(50);
  // Optional. Receives a log message when a connection is closed for exceeding a limit. Called on
  // the connection's thread, which may be any server thread.
  std::function<void(const std::string& message)> logger;
};

// Starts serving gRPC over HTTP/2 (RFC 9113) on the connection in `handoff`, using `factory` to
// create the handler of each call. Returns without blocking. The connection keeps itself alive
// until it closes; the caller needs the result only to drain or close it. Call it on the thread of
// the socket's event loop.
std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory);

}  // namespace graftd::grpc
