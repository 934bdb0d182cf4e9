#pragma once

#include "core/base/types.hpp"
#include "core/text/host_port.hpp"
#include "net/http/client.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <vector>

namespace graftd::cli {

// Determines whether ClusterClient may resend a request after an attempt with an unknown outcome.
//   read              Always resent. Also used for writes that are harmless to repeat.
//   write             Never resent once it may have been applied.
//   idempotent_write  Resent with an Idempotency-Key header, so it is applied at most once. The
//                     first one opens the client's session.
enum class RequestKind : std::uint8_t { read, write, idempotent_write };

// Why no node has given a final response to a request.
struct CallError {
  enum class Kind : std::uint8_t {
    // Every endpoint was unreachable, failed, or was temporarily unable to serve the request. A
    // request sent as a write was certainly not applied.
    unavailable,
    // A write may have been applied, or may still be applied later, for example because the
    // connection broke before the response arrived.
    outcome_unknown,
  };

  Kind kind = Kind::unavailable;
  // The last error of each endpoint, one per line, or the error that has left the outcome open.
  std::string message;
};

// The result of ClusterClient::call() after all retries: a node's final response, which may have an
// error status, or the reason why there is none.
using CallResult = std::expected<http::Response, CallError>;
// The result of one HTTP request to one endpoint: a response of any status, or a transport error.
using HttpResult = std::expected<http::Response, http::ClientError>;

// The network and clock that ClusterClient uses. Tests substitute fakes.
struct ClientEnv {
  // Sends one request and waits up to `timeout` for the response. Must be thread-safe, because
  // ClusterClient::get_from_each() calls it from several threads.
  std::function<HttpResult(const HostPort&, const http::Request&, Duration timeout)> call;
  std::function<Instant()> now;  // Reads a monotonic clock.
  std::function<void(Duration)> sleep;
};

// Returns the production ClientEnv, which uses the steady clock and opens a new connection, with
// process_credentials(), for each request.
ClientEnv default_client_env();

// A blocking HTTP client for a graftd cluster, with retries and failover.
//
// call() tries the endpoints in order, round after round, until a node gives a final response or
// the timeout expires, so a script can start a node and write to it immediately. Each attempt gets
// an equal share of the remaining time. A response that does not come from a graftd node
// (net/http/served_by_header.hpp) counts as a failed attempt. Not thread-safe.
class ClusterClient {
 public:
  // Creates a client without connecting. `endpoints` must not be empty. `timeout` limits each
  // call(), including its retries.
  ClusterClient(std::vector<HostPort> endpoints, Duration timeout, ClientEnv env);

  // Sends a request to the cluster, retrying as far as `kind` allows. Returns a node's final
  // response, which may have an error status. The outcome of a RequestKind::read is never unknown.
  // `path` and `query` must be percent-encoded. `query` is empty or has a form such as
  // "level=local", and a `timeout=` parameter is appended to it.
  CallResult call(const std::string& method,
                  const std::string& path,
                  const std::string& query,
                  const std::string& body,
                  RequestKind kind,
                  const http::Headers& headers = {});

  // Opens a new session. Returns a response with status 201 whose body is the session's ID, or
  // a node's error response. The outcome is never unknown.
  CallResult open_session();

  // Sends one GET request to `endpoint`, without retries, and waits up to the client's timeout.
  // `path` may include a query string.
  HttpResult get_from(const HostPort& endpoint, const std::string& path);

  // Sends one GET request to each of `endpoints` in parallel, without retries, so that a hung node
  // does not delay the others. Returns the results in the order of `endpoints`.
  std::vector<HttpResult> get_from_each(const std::vector<HostPort>& endpoints,
                                        const std::string& path,
                                        Duration timeout);

  const std::vector<HostPort>& endpoints() const { return endpoints_; }

  // Returns true if any request of this client has received a response from a graftd node, even an
  // error response.
  bool has_node_responded() const { return has_node_responded_; }

 private:
  CallResult call_until(Instant deadline,
                        const http::Request& original,
                        RequestKind kind,
                        std::size_t first_endpoint);
  HttpResult call_endpoint(const HostPort& endpoint,
                           const http::Request& request,
                           Duration timeout);

  std::vector<HostPort> endpoints_;
  Duration timeout_;
  ClientEnv env_;
  std::string session_id_;         // Empty until a session is open.
  std::uint64_t sequence_ = 0;     // Sequence number of the last idempotent write.
  std::size_t last_endpoint_ = 0;  // The index of the endpoint that was tried last.
  bool has_node_responded_ = false;
};

// Returns a one-line error message for a failed request to `endpoint`. The message includes the
// error that the graftd node returned, or only the HTTP status if another server responded. If no
// response arrived, it includes the transport error.
std::string describe_failure(const HostPort& endpoint, const HttpResult& result);

// Returns the message in the JSON error body of `response`, or a text such as "HTTP status 502 Bad
// Gateway" if the body has none.
std::string error_message(const http::Response& response);

}  // namespace graftd::cli
