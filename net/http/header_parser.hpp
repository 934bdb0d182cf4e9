#pragma once

#include "net/http/message.hpp"
#include "net/http/server.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace graftd::http {

// What the header of a request says, once it has passed all rules.
struct RequestHeader {
  Request request;               // without its body
  std::uint64_t body_bytes = 0;  // 0 when it comes in chunks
  std::size_t body_bytes_max = 0;
  bool chunked = false;
  bool keep_alive = true;
  bool http10 = false;
  bool expects_continue = false;
  bool wants_websocket = false;
};

// Looks for the end of a header in bytes that arrive piece by piece; each byte is looked at once.
class HeaderScanner {
 public:
  enum class Status : std::uint8_t { incomplete, complete, malformed };

  // `bytes` is what was there at the last call with more behind it.
  Status scan(std::string_view bytes);

  // The length of the header with its blank line, when it is complete.
  std::size_t size() const { return scanned_; }

  // There is a whole request line, so what is too long is the rest.
  bool has_request_line() const { return lines_ > 0; }

  void reset() { *this = {}; }

 private:
  std::size_t scanned_ = 0;
  std::size_t line_begin_ = 0;
  std::size_t lines_ = 0;
};

// Applies the rules of HTTP that Beast leaves open, and those of the options, to a whole header.
// The answer of a refusal ends the connection: nobody knows where the next request would begin.
std::variant<RequestHeader, Response> parse_request_header(std::string_view bytes,
                                                           const ServerOptions& options);

struct ResponseFraming {
  bool close = false;
  bool http10 = false;
};

// Replaces `out` with status line and headers. Control characters in a value become spaces: none,
// wherever it comes from, can begin another header. Names are our own. `common` are those of every
// answer.
void write_response_header(std::string& out,
                           const Response& response,
                           const Headers& common,
                           const ResponseFraming& framing);

}  // namespace graftd::http
