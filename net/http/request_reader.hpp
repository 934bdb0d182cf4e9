#pragma once

#include "net/http/chunked_decoder.hpp"
#include "net/http/exchange.hpp"
#include "net/http/header_parser.hpp"

#include <boost/beast/core/flat_buffer.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string_view>
#include <variant>

namespace graftd::http {

// Buffers the input of one HTTP/1.x connection and parses it into requests. It does no I/O: the
// caller reads into space() or body_space().
class RequestReader {
 public:
  struct Incomplete {};

  struct Http2Preface {};  // The preface stays in buffered().

  struct Header {
    RequestHeader header;
    std::size_t bytes = 0;  // Its size before it was parsed.
  };

  // The error is the response that rejects the request.
  using HeaderResult = std::expected<std::variant<Incomplete, Http2Preface, Header>, Response>;

  enum class BodyStatus : std::uint8_t {
    incomplete,
    complete,
    malformed,
    too_large,
    refused,  // The budget has no memory for it.
  };

  // `options` must outlive this object.
  explicit RequestReader(const ServerOptions& options)
      : options_(options), buffer_(options.header_bytes_max) {}

  // Returns the input that has not been parsed.
  std::string_view buffered() const {
    return {static_cast<const char*>(buffer_.data().data()), buffer_.size()};
  }

  std::size_t allocated_bytes() const { return buffer_.capacity(); }

  // Returns room for further input. Call commit() with the number of bytes that were stored there.
  boost::asio::mutable_buffer space();

  void commit(std::size_t size) { buffer_.commit(size); }

  // Drops the buffered input.
  void clear() { buffer_.clear(); }

  // Returns true if the next request has begun to arrive.
  bool find_request();
  // Parses and consumes the next header. Requires: find_request() has returned true.
  HeaderResult read_header(bool allows_http2);

  // Returns true if the latest complete header, even an invalid one, had the method HEAD.
  bool is_head_request() const { return is_head_request_; }

  // Drops the body of `header` and returns true, if it is buffered, or small and on its way.
  bool skip_body(const RequestHeader& header);
  // Moves the buffered input to the body of `header.request`, which is charged to `exchange`.
  BodyStatus start_body(RequestHeader& header, Exchange& exchange);
  // Returns where the next bytes of a body that is not chunked belong. A chunked one uses space().
  boost::asio::mutable_buffer body_space(RequestHeader& header) const;
  // Continues the body after `size` more bytes have been read. It replaces commit().
  BodyStatus continue_body(std::size_t size, RequestHeader& header, Exchange& exchange);

 private:
  BodyStatus decode_chunks(RequestHeader& header, Exchange& exchange);
  bool grow_body(RequestHeader& header, Exchange& exchange) const;

  const ServerOptions& options_;
  boost::beast::flat_buffer buffer_;
  HeaderScanner header_scanner_;
  ChunkedDecoder chunked_decoder_;
  std::size_t body_received_ = 0;
  std::size_t skip_bytes_ = 0;  // What find_request() has yet to drop of a skipped body.
  bool blank_line_skipped_ = false;
  bool is_head_request_ = false;
};

}  // namespace graftd::http
