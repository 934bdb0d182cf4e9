#pragma once

#include "core/host_port.hpp"
#include "net/tls/client_socket.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

struct nghttp2_session;

namespace graftd::grpc {

// Thrown by Client when the server has ended a call. what() is the gRPC status message, or else
// the gRPC status code, HTTP status or HTTP/2 error.
struct CallError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A minimal blocking gRPC client on one HTTP/2 connection, without compression or retries. Not
// thread-safe. Functions throw std::runtime_error when the connection fails; the object is unusable
// afterwards, unless the exception is a CallError.
class Client {
 public:
  using Deadline = tls::ClientSocket::Deadline;
  // The HTTP/2 stream ID, which identifies one call on the connection.
  using StreamId = std::int32_t;

  // Connects to `server` by `deadline`, with TLS if `certificates` is not null. A non-empty `token`
  // is sent with each call in the "token" metadata, as etcd's clients send it.
  Client(const HostPort& server,
         const std::shared_ptr<tls::Certificates>& certificates,
         std::string token,
         Deadline deadline);

  // Starts a call and returns its stream, which the caller must release with close(). `method` is a
  // path such as "/etcdserverpb.KV/Range". The request headers are not sent until the next send().
  StreamId open(const std::string& method);

  // Sends one serialized protobuf message on the open stream `id`. `is_last` closes the client's
  // side of the stream.
  void send(StreamId id, std::string_view message, bool is_last);

  // Waits for the next serialized message on the open stream `id`. Returns nullopt if none arrives
  // by `deadline`. Throws CallError if the call has ended and has no more messages.
  std::optional<std::string> receive(StreamId id, Deadline deadline);

  // Releases the stream `id`, and cancels the call if the client's side is still open. `id` is
  // invalid afterwards.
  void close(StreamId id);

 private:
  struct Callbacks;  // The callbacks for nghttp2.

  struct Stream {
    std::string outgoing;         // Framed messages that nghttp2 has not consumed yet.
    std::string incoming;         // Received bytes that receive() has not returned yet.
    std::string status;           // The best available description of why the call ended.
    bool is_half_closed = false;  // The client has queued its last message.
    bool has_ended = false;       // The server sent a status, or the stream was closed.
  };

  // Writes all pending HTTP/2 frames to the socket.
  void flush();

  tls::ClientSocket socket_;
  std::string scheme_;
  std::string authority_;
  std::string token_;
  std::map<StreamId, Stream> streams_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
};

}  // namespace graftd::grpc
