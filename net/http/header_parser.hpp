#pragma once

#include "net/http/message.hpp"
#include "net/http/server.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

// Parses and validates HTTP/1.x request headers and serializes response headers, for Server.

namespace graftd::http {

// The parsed and validated header section of a request.
struct RequestHeader {
  Request request;               // The body is still empty.
  std::uint64_t body_bytes = 0;  // Content-Length, or 0 if absent (as in a chunked request).
  // The body size limit for the request's path. Left at 0 if no body is announced or expected.
  std::size_t body_bytes_max = 0;
  bool chunked = false;
  bool keep_alive = true;
  bool http10 = false;            // True for HTTP/1.0, false for HTTP/1.1.
  bool expects_continue = false;  // The client waits for "100 Continue" before the body.
  bool wants_websocket = false;   // The request is a GET with "Upgrade: websocket".
};

// Finds the blank line that ends a request header in input that arrives incrementally. Each byte is
// scanned only once.
class HeaderScanner {
 public:
  // The result of scan(). `malformed` means that the input does not begin like a method, or that a
  // line ends in LF without CR.
  enum class Status : std::uint8_t { incomplete, complete, malformed };

  // Continues the search for the end of the header. `bytes` must be the whole input so far: the
  // bytes of the previous call followed by any new ones.
  Status scan(std::string_view bytes);

  // Returns the length of the header including its blank line. Valid once scan() has returned
  // `complete`.
  std::size_t size() const { return scanned_; }

  // Returns true if the request line is complete. This distinguishes an oversized header (431) from
  // an oversized request line (414).
  bool has_request_line() const { return lines_ > 0; }

  // Prepares the scanner for the next request's header.
  void reset() { *this = {}; }

 private:
  std::size_t scanned_ = 0;
  std::size_t line_begin_ = 0;
  std::size_t lines_ = 0;
};

// Parses the complete request header in `bytes`, and validates it against the HTTP rules that Beast
// does not enforce and against the limits and origin check in `options`. Returns the header, or the
// error response to send. After an error the caller must close the connection, because the start of
// the next request is unknown.
std::expected<RequestHeader, Response> parse_request_header(std::string_view bytes,
                                                            const ServerOptions& options);

// Returns the end of the error message for a request whose body is too large: the flag that raises
// the limit, or an empty string if there is none.
std::string body_limit_advice(const Request& request, const ServerOptions& options);

// The connection properties that determine a response's Connection and Transfer-Encoding headers.
struct ResponseFraming {
  bool close = false;   // The server closes the connection after this response.
  bool http10 = false;  // The request was HTTP/1.0, which has no chunked encoding.
};

// Replaces the contents of `out` with the status line and headers of `response`, including the
// final blank line. Adds the `common` headers, the framing headers, and "Cache-Control: no-store"
// unless the response sets Cache-Control. Control characters in header values become spaces, which
// prevents header injection. Header names are not checked and must be trusted.
void write_response_header(std::string& out,
                           const Response& response,
                           const Headers& common,
                           const ResponseFraming& framing);

// Returns the same header section as HTTP/2 fields: ":status" first, and names in lowercase.
Headers http2_response_fields(const Response& response, const Headers& common);

}  // namespace graftd::http
