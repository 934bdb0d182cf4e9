#pragma once

#include "net/clients/client_budget.hpp"
#include "net/clients/client_error.hpp"
#include "net/clients/output_parts.hpp"
#include "net/clients/peer_identity.hpp"
#include "net/clients/request_meter.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The HTTP request and response types that servers and clients share, with helpers for URL encoding
// and JSON error responses.

namespace graftd::http {

// Header fields as (name, value) pairs, in wire order. In a request received by Server, names are
// lowercase, and Host and Content-Length occur at most once.
using Headers = std::vector<std::pair<std::string, std::string>>;

// An HTTP request, as received by Server or to be sent by Client. No field is percent-decoded, so
// that a handler can distinguish the slash inside the segment of `/key/a%2Fb` from the separator in
// `/key/a/b`.
struct Request {
  std::string method;  // Uppercase.
  std::string target;  // The path, followed by '?' and the query if there is one.
  // The part of `target` before the '?'.
  std::string path;
  std::string query;  // Without the '?'.
  Headers headers;
  std::string body;
  std::string remote;  // The client's "ip:port", for events and diagnostics.
  std::chrono::steady_clock::time_point started_at{};  // When the first byte arrived.
  // The identity in the verified TLS client certificate, or null if the client presented none.
  std::shared_ptr<const net::PeerIdentity> peer_identity{};
  // The resources of the client's connection. The server always sets it.
  std::shared_ptr<net::ClientAccount> account{};
  // What the server's Authenticator passed to Admission::accept(), or null.
  std::shared_ptr<void> auth_context{};
  std::shared_ptr<net::RequestMeter> meter{};  // The server always sets it.

  // Returns the value of the first header called `name`, or null if there is none. `name` must be
  // lowercase.
  const std::string* header(std::string_view name) const;
  // Returns the percent-decoded value of the first query parameter called `name`, with '+' decoded
  // as a space. Returns an empty string for `?name` and `?name=`, and nullopt if the parameter is
  // absent or the query is malformed.
  std::optional<std::string> query_value(std::string_view name) const;
};

// One part of a streamed response body, whose total length is not known in advance.
struct Chunk {
  std::string bytes;
  bool last = false;  // True if this part ends the body.
  // Sent after `bytes`, in the same chunk, without copying the shared parts.
  net::OutputParts parts{};
};

// Sends the next chunk of a streamed response. Call it at most once, on the server's thread. If all
// copies are destroyed without a call, the server closes the connection without terminating the
// body, so that the client can detect the truncation.
using ChunkWriter = std::function<void(Chunk)>;

// An HTTP response, as produced by a Server's handler or received by Client. Handlers must not set
// Content-Length, Transfer-Encoding or Connection; the server adds them.
struct Response {
  unsigned status = 200;
  Headers headers;
  std::string body;
  // The route under which LatencyMetrics records this response. The handler numbers its routes from
  // 1 to ServerOptions::routes; 0 means no route.
  std::size_t route = 0;
  // If set, the response is streamed and `body` is only its first part. The server calls this
  // function for the next chunk whenever the previous one has been written to the socket, so no
  // data accumulates for a slow client.
  std::function<void(ChunkWriter)> next_chunk{};
  // If set, this object is only a placeholder for a response that may take arbitrarily long, and
  // its status, headers and body are ignored. The server calls this function with a callback for
  // the real response. If the client disconnects or half-closes first, the server destroys the
  // function, which lets the handler cancel its work.
  std::function<void(const std::function<void(Response)>&)> deferred{};
  // Optional, for a streamed or deferred response that could last indefinitely. A server that stops
  // calls it, and the handler then ends the response with an error in its own format. A response
  // that is incomplete after the grace period is aborted.
  std::function<void()> on_shutdown{};
  // The error that the server counts for this response. json_error() sets it.
  std::optional<net::ClientError> error{};

  // Returns the value of the first header called `name`, ignoring case, or null if there is none.
  const std::string* header(std::string_view name) const;
};

// Decodes the %XX escapes in `text`, and also '+' as a space if `plus_is_space`. Returns nullopt if
// a '%' is not followed by two hex digits.
std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space = false);
// Returns `text` with every byte except ASCII letters, digits and "-._~" encoded as %XX.
std::string percent_encode(std::string_view text);

// Splits a query string (without the '?') into percent-decoded (name, value) pairs, in order, with
// '+' decoded as a space. Returns nullopt if an escape is malformed.
std::optional<Headers> split_query(std::string_view query);

// Returns the reason phrase of an HTTP status, such as "Not Found" for 404, or
// "<unknown-status>" for a status that Beast does not know.
std::string_view reason_phrase(unsigned status);

// The optional fields of the error object that json_error() builds.
struct JsonErrorExtras {
  // The name of the Raft leader. Omitted from the JSON if nullopt.
  std::optional<std::string> leader;
  bool retryable = false;  // True if the client may send the same request again.
};

// Returns an error response with HTTP status `status` and a JSON body of this form:
//   {"error":{"code":"busy","message":"...","leader":"node1","retryable":true}}
Response json_error(unsigned status,
                    std::string_view code,
                    std::string_view message,
                    const JsonErrorExtras& extras = {});

// Returns the 204 response to an OPTIONS request, which load balancers use as a health check.
// `allowed` is the value of the Allow header, such as "GET, HEAD".
Response options_response(std::string allowed);

// Returns a 400 JSON error response with the code "bad_request".
Response bad_request(std::string_view message);

// Returns a retryable 429 JSON error response with the code "busy" and "Retry-After: 1". Use it
// only if the request was not executed.
Response busy_error(std::string_view message);

// Returns an application/json response whose body is the JSON text `body` followed by a newline.
Response json_response(unsigned status, std::string body);

}  // namespace graftd::http
