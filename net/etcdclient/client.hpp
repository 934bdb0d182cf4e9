#pragma once

#include "net/grpc/client.hpp"

#include <etcd.pb.h>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

// A blocking client for the etcd API, which works with graftd and with etcd 3.4 and later. A method
// is named without its package, as in "KV/Range". Nothing here is thread-safe.
//
//   client.hpp  connections, logins and failover
//   scan.hpp    reads a range of any size in pages
//   watch.hpp   a watch whose responses may be larger than the memory

namespace graftd::etcdclient {

namespace pb = etcdserverpb;

// Where a cluster is, and the credentials for it.
struct Options {
  std::vector<HostPort> endpoints{};                  // Must not be empty.
  std::shared_ptr<tls::Certificates> certificates{};  // Null disables TLS.
  std::string token{};
  std::string user{};  // If not empty, the client logs in to obtain its token.
  std::string password{};
  Duration timeout = std::chrono::seconds(5);  // For a connection or a call.
};

// One connection to one member. A member without a leader fails all calls on it. The methods throw
// like those of grpc::Client.
class Connection {
 public:
  using Message = google::protobuf::MessageLite;

  // Connects and logs in.
  Connection(Options options, const HostPort& endpoint);

  // Makes a unary call. Logs in again and repeats it if the token is no longer accepted.
  template <class Response>
  Response call(const std::string& method, const Message& request) {
    try {
      return finish<Response>(start(method, request));
    } catch (const grpc::CallError& error) {
      if (!renew_token_after(error)) {
        throw;
      }
    }
    return finish<Response>(start(method, request));
  }

  // Sends a request and returns its stream. `is_last` must be false for a watch.
  grpc::Client::StreamId start(const std::string& method,
                               const Message& request,
                               bool is_last = true);

  // Waits for the response to a unary call from start(), and releases the stream.
  template <class Response>
  Response finish(grpc::Client::StreamId id) {
    Response response;
    receive_response(id, response);
    return response;
  }

  // Logs in again and returns true if `error` says that the token is no longer accepted.
  bool renew_token_after(const grpc::CallError& error);

  // For reading the responses of a streaming call.
  grpc::Client& transport() { return transport_; }

 private:
  void log_in();
  void receive_response(grpc::Client::StreamId id, Message& response);

  Options options_;
  grpc::Client transport_;
};

// Thrown by Client if no member has completed a call. The call may have been applied.
struct Unavailable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// Makes unary calls to any member that responds. It repeats a call whose outcome is unknown, so
// only use it for calls that are harmless to repeat.
class Client {
 public:
  explicit Client(Options options) : options_(std::move(options)) {}

  // Throws grpc::CallError if a member rejects the request, and Unavailable after each endpoint has
  // failed and Options::timeout has passed.
  template <class Response>
  Response call(const std::string& method, const Connection::Message& request) {
    Response response;
    with_failover([&] { response = connection_->call<Response>(method, request); });
    return response;
  }

 private:
  void with_failover(const std::function<void()>& attempt);

  Options options_;
  std::size_t endpoint_ = 0;
  std::optional<Connection> connection_;
};

}  // namespace graftd::etcdclient
