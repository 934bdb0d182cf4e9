#pragma once

#include "net/http/message.hpp"

#include <boost/system/error_code.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::http {

// Parses an HTTP/1.1 response (RFC 9112) from bytes that arrive in pieces of any size. It does no
// I/O, so blocking and asynchronous clients can both use it. Not thread-safe.
class ResponseParser {
 public:
  // The size limits and the body handling for one response.
  struct Options {
    std::size_t max_header_bytes = 16 << 10;
    std::optional<std::uint64_t> max_body_bytes{};  // No limit if empty.
    // Set for a HEAD request, whose response has no body regardless of its headers.
    bool skip_body = false;
    // If set, receives the decoded body piece by piece during parse(), and response().body stays
    // empty. It must not destroy the parser.
    std::function<void(std::string_view)> on_body{};
  };

  // Creates a parser that expects the start of a response and enforces the limits in `options`.
  explicit ResponseParser(Options options);
  ~ResponseParser();
  ResponseParser(const ResponseParser&) = delete;
  ResponseParser& operator=(const ResponseParser&) = delete;

  // Parses `bytes` up to the end of the response and buffers the rest. Returns a
  // boost::beast::http::error if the response is malformed or exceeds a limit; the parser is
  // unusable afterward.
  std::expected<void, boost::system::error_code> parse(std::string_view bytes);

  // Signals that the server has closed the connection. Returns true if the response is complete,
  // which includes a body that is delimited by the end of the connection.
  bool feed_eof();

  // Discards a complete response, such as an interim (1xx) one, and parses the buffered bytes as
  // the beginning of the next. Returns errors as parse() does.
  std::expected<void, boost::system::error_code> parse_next_response();

  // Returns true once the status line and all headers have been parsed.
  bool is_header_done() const;
  // Returns true once the whole response, including its body, has been parsed.
  bool is_done() const;

  // Returns true if the connection can carry another request: the response allows keep-alive, and
  // neither surplus bytes nor the end of the connection followed it. Requires is_done().
  bool can_reuse_connection() const;

  // Returns what has been parsed so far, with header names in lower case. The status is valid once
  // is_header_done(). The caller may remove the body between calls to parse().
  Response& response();

 private:
  class BeastParser;

  const Options options_;
  std::unique_ptr<BeastParser> parser_;
  std::string unparsed_;
  bool saw_eof_ = false;
};

}  // namespace graftd::http
