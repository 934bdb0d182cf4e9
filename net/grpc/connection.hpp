#pragma once

#include "net/grpc/call.hpp"
#include "net/http/protocol_upgrade.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

// A minimal gRPC server transport, which lets etcd clients talk to graftd without the gRPC library.
// It implements "gRPC over HTTP2" (PROTOCOL-HTTP2.md in the gRPC repository). nghttp2 provides
// HTTP/2 framing, header compression and flow control.
//
// gRPC shares the client port with the HTTP API. When a client sends the HTTP/2 preface,
// http::Server hands the connection, after any TLS handshake, to serve(). Each HTTP/2 stream is one
// call, for which a CallFactory creates a Call handler. Messages are opaque bytes here; net/etcd
// decodes them and implements the services.
//
// A stream that is not a gRPC call is an ordinary HTTP request, and goes back to the server's
// handler as an http::Http2Request. A proxy may mix both kinds on one connection.
//
// Output is pulled, not pushed: the connection asks a call for its next message only after the
// previous one has been passed to nghttp2. A slow client therefore slows down its calls instead of
// filling a queue. Unary calls wait while the active ones may need too much of the budget or too
// much output is unsent (see net::ConnectionShares). Large and small requests wait in separate
// queues, each in arrival order. A connection and its calls run on one thread.
//
// Input is pulled too. A stream receives flow control credit only while its call accepts messages,
// which it does once the client is authenticated. A message that is larger than the initial window
// is first reserved in the client's budget, and then receives all its credit at once.
//
// The connection charges everything that it and nghttp2 hold to its net::ClientAccount. The budget,
// not a setting of the connection, limits the number of streams. A connection whose output is
// blocked is not read, and each turn of a connection on the event loop is bounded.
//
// Main files:
//   call.hpp              Call, Status and CallMetadata: the interface for services
//   connection.hpp        serve() and Limits
//   connection_state.hpp  the Connection class (internal), and which file implements which part
//   headers.hpp           request metadata and the encoding of status messages
//   message_framing.hpp   length-prefixed messages
//   gzip.hpp              compressed request messages
//   call_stats.hpp        counters for metrics
//
// Not supported: compressed responses and the client side.

namespace graftd::grpc {

// The resource limits and settings of each gRPC connection. A connection is anonymous until its
// account has been identified.
struct Limits {
  // Maximum number of open calls on an anonymous connection. Further calls fail.
  std::size_t anonymous_calls_max = 256;
  // Maximum size of a request message. A larger one fails the call with `resource_exhausted`.
  std::size_t message_bytes_max = 2 << 20;
  // The flag that raises that limit, for the error message. Empty if there is none.
  std::string_view message_size_flag{};
  // The size limit for anonymous connections and for methods that need no credentials.
  std::size_t anonymous_message_bytes_max = 4 << 10;
  // Maximum size of a call's headers, as in SETTINGS_MAX_HEADER_LIST_SIZE. Larger ones fail the
  // call.
  std::size_t header_bytes_max = 16 << 10;

  // The time between two checks of grpc-timeout and of the following timeouts.
  Duration check_interval = std::chrono::seconds(2);
  // The time within which the client must complete its first SETTINGS frame and each header block.
  Duration header_timeout = std::chrono::seconds(10);
  // The time within which an incomplete request message or an unsent response must advance by
  // 16 KiB, a blocked write must complete, and a PING must be answered.
  Duration stall_timeout = std::chrono::seconds(60);
  // A connection without calls is closed with GOAWAY after this time. One that has carried only
  // ordinary HTTP requests has the idle timeout of its http::Server instead.
  Duration idle_timeout = std::chrono::hours(1);
  // Replaces the two timeouts above on an anonymous connection, and limits each of its calls.
  Duration anonymous_timeout = std::chrono::seconds(10);
  // A client that has sent nothing for this long receives a PING.
  Duration ping_interval = std::chrono::minutes(2);

  // Minimum time between two PING acknowledgments while little data is sent. See
  // net/grpc/pings.cpp.
  Duration ping_ack_delay = std::chrono::milliseconds(50);
  // Optional. Receives a log message when a connection is closed for exceeding a limit, at most
  // once in ten seconds per thread. Called on the connection's thread.
  std::function<void(const std::string& message)> logger{};
};

// Starts serving gRPC over HTTP/2 (RFC 9113) on the connection in `handoff`, using `factory` to
// create the handler of each call. Returns without blocking. The connection keeps itself alive
// until it closes; the caller needs the result only to drain or close it. Call it on the thread of
// the socket's event loop.
std::shared_ptr<http::UpgradedConnection> serve(http::ConnectionHandoff handoff,
                                                const Limits& limits,
                                                CallFactory factory);

}  // namespace graftd::grpc
