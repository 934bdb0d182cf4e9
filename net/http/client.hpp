#pragma once

#include "core/base/types.hpp"
#include "core/text/host_port.hpp"
#include "net/http/message.hpp"
#include "net/tls/certificate_problem.hpp"

#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::tls {
class BlockingStream;
class Certificates;
}  // namespace graftd::tls

namespace graftd::http {

// Describes why Client could not obtain a complete HTTP response.
struct ClientError {
  // True if the server may have executed the request. False if it certainly did not, so that a
  // retry is safe.
  bool maybe_handled = false;
  std::string message;  // What failed and why, for display to the user.
  // True if retrying cannot succeed until a certificate or a flag is changed.
  bool is_permanent = false;
  bool is_withheld = false;  // The request was not sent because of Credentials::is_endpoint_named.
  bool is_refused = false;   // Connecting failed with ECONNREFUSED.
  tls::CertificateProblem certificate_problem = tls::CertificateProblem::none;
};

// The largest response header and body that a Client accepts. A larger response is an error.
struct ClientLimits {
  std::size_t header_bytes_max = 16 << 10;
  std::size_t body_bytes_max = 64 << 20;
};

// The TLS configuration and the token with which a Client connects and authenticates.
struct Credentials {
  std::shared_ptr<tls::Certificates> certificates{};  // Null disables TLS.
  // Sent as a bearer token unless the request has its own "authorization" header. May be empty.
  std::string token{};
  // If true, the client falls back to plaintext when the server does not support TLS.
  bool allows_plaintext = false;
  // True if the user chose the endpoint. Any program may listen at an address that a server has
  // advertised, so a request with a token or a password otherwise fails unless TLS has verified it.
  bool is_endpoint_named = false;
};

// Returns true if `request` has a token of its own or is a login.
bool carries_credentials(const Request& request);

// A blocking HTTP/1.1 client with one keep-alive connection, for command-line tools and background
// threads. Do not use it on an event loop thread. The client connects on the first request, and
// reconnects if the server has closed the connection in the meantime. It never resends a request.
// Not thread-safe.
class Client {
 public:
  // Creates a client for `endpoint` without connecting yet. `connect_timeout` limits the name
  // lookup and TCP connect together, and then the TLS handshake separately.
  Client(const HostPort& endpoint,
         Duration connect_timeout,
         ClientLimits limits = {},
         Credentials credentials = {});
  // Closes the connection, if there is one.
  ~Client();
  Client(Client&& other) noexcept;
  Client& operator=(Client&& other) noexcept;

  // Sends the method, target, headers and body of `request` and waits for the response. Adds the
  // Host and Content-Length headers. Returns the response whatever its status, or an error if no
  // complete response arrived. `timeout` covers sending and receiving, but not connecting. The host
  // name is resolved again for each new connection.
  std::expected<Response, ClientError> call(const Request& request, Duration timeout);

  // Receives each part of a streamed response body as it arrives. Returns false to stop reading.
  using BodyCallback = std::function<bool(std::string_view part)>;

  // Sends `request` and reads a response of unbounded length, such as a watch. The body of a 200
  // response is passed to `on_body` until it ends or `on_body` returns false, and the returned
  // response has an empty body. A response with any other status is returned with its whole body.
  // Returns an error if the connection fails or no data arrives for `idle_timeout`. Always closes
  // the connection afterward. ClientLimits::body_bytes_max does not apply.
  std::expected<Response, ClientError> stream(const Request& request,
                                              Duration idle_timeout,
                                              const BodyCallback& on_body);

  // Closes the connection, if there is one. The next request reconnects.
  void close();

  const HostPort& endpoint() const { return endpoint_; }

 private:
  // Returns the bytes to send for `request`, once a connection that may carry it is open.
  std::expected<std::string, ClientError> begin_request(const Request& request);

  HostPort endpoint_;
  Duration connect_timeout_;
  ClientLimits limits_;
  Credentials credentials_;
  std::unique_ptr<tls::BlockingStream> connection_;  // Null while not connected.
};

}  // namespace graftd::http
