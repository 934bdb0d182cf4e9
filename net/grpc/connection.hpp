#pragma once

#include "net/grpc/call.hpp"
#include "net/http/protocol_upgrade.hpp"
#include "net/http2/limits.hpp"

#include <cstddef>
#include <memory>
#include <string_view>

// A minimal gRPC server transport, which lets etcd clients talk to graftd without the gRPC library.
// It implements "gRPC over HTTP2" (PROTOCOL-HTTP2.md in the gRPC repository) on net/http2, and so
// shares the client port with the HTTP API. Each HTTP/2 stream is one call, for which a CallFactory
// creates a Call handler. Messages are opaque bytes here; net/etcd decodes them and implements the
// services.
//
// Output is pulled, not pushed: the connection asks a call for its next message only after the
// previous one has been passed to nghttp2. A slow client therefore slows down its calls instead of
// filling a queue. Unary calls wait while the budget has no room for them or too much output is
// unsent. Large and small requests wait in separate queues, each in arrival order. A connection and
// its calls run on one thread.
//
// Input is pulled too. A stream receives flow control credit only while its call accepts messages,
// which it does once the client is authenticated. A message that is larger than the initial window
// is first reserved in the client's budget, and then receives all its credit at once. A call whose
// first window does not fit into the budget is refused.
//
// Main files:
//   call.hpp              Call, Status and CallMetadata: the interface for services
//   connection.hpp        serve() and Limits
//   call_stream.hpp       the HTTP/2 stream of one call (internal)
//   call_gate.hpp         what a call takes from the budget (internal)
//   headers.hpp           request metadata and the encoding of status messages
//   message_framing.hpp   length-prefixed messages
//   gzip.hpp              compressed request messages
//   call_stats.hpp        counters for metrics
//
// Not supported: compressed responses and the client side.

namespace graftd::grpc {

// The limits of each gRPC connection.
struct Limits {
  // Maximum size of a request message. A larger one fails the call with `resource_exhausted`.
  std::size_t message_bytes_max = 2 << 20;
  // What to do about a larger message, for the error. May be empty; must outlive the connection.
  std::string_view message_size_advice{};
  // The size limit for anonymous connections and for methods that need no credentials.
  std::size_t anonymous_message_bytes_max = 4 << 10;
  http2::Limits connection{};
};

// Starts serving gRPC over HTTP/2 (RFC 9113) on the connection in `handoff`, using `factory` to
// create the handler of each call. Returns without blocking. The connection keeps itself alive
// until it closes; the caller needs the result only to drain or close it. Call it on the thread of
// the socket's event loop.
std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory);

}  // namespace graftd::grpc
