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

namespace graftd::modelcheck {

// The server ended a call with a status. what() is the status message.
struct GrpcError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A minimal blocking gRPC client on one HTTP/2 connection, without compression or retries. Not
// thread-safe. Functions throw std::runtime_error when the connection fails; the object is unusable
// afterwards, unless the exception is a GrpcError.
class GrpcClient {
 public:
  using Deadline = tls::ClientSocket::Deadline;
  using StreamId = std::int32_t;

  // Connects, with TLS if `certificates` is not null. A token is sent as etcd's clients send it.
  GrpcClient(const HostPort& server,
             const std::shared_ptr<tls::Certificates>& certificates,
             std::string token,
             Deadline deadline);

  // Starts a call. `method` is a path such as "/etcdserverpb.KV/Range".
  StreamId open(const std::string& method);

  // Sends one serialized message. `is_last` closes the client's side of the stream.
  void send(StreamId id, std::string_view message, bool is_last);

  // Returns the next message, or nothing at the deadline. Throws GrpcError if the call has ended.
  std::optional<std::string> receive(StreamId id, Deadline deadline);

  // Releases the stream, and cancels the call if the client's side is still open.
  void close(StreamId id);

 private:
  struct Callbacks;

  struct Stream {
    std::string outgoing;
    std::string incoming;
    std::string status;  // the best available description of why the call ended
    bool is_half_closed = false;
    bool has_ended = false;
  };

  void flush();

  tls::ClientSocket socket_;
  std::string scheme_;
  std::string authority_;
  std::string token_;
  std::map<StreamId, Stream> streams_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_;
};

}  // namespace graftd::modelcheck
