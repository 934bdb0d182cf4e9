#include "net/http/request_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace graftd::http {

namespace {

constexpr std::size_t body_step_bytes_min = 64 << 10;
constexpr std::size_t read_bytes_min = 4096;
constexpr std::string_view http2_line = "PRI * HTTP/2.0\r\n";

}  // namespace

boost::asio::mutable_buffer RequestReader::space() {
  return buffer_.prepare(
      std::min(buffer_.max_size() - buffer_.size(), std::max(read_bytes_min, buffer_.size())));
}

// Skips the one empty line that some clients send after a body (RFC 9112 §2.2); a second one is an
// error.
bool RequestReader::find_request() {
  const std::size_t skipped = std::min(skip_bytes_, buffer_.size());
  buffer_.consume(skipped);
  skip_bytes_ -= skipped;
  const std::string_view bytes = buffered();
  if (bytes.empty() || blank_line_skipped_ || bytes.front() != '\r') {
    return !bytes.empty();
  }
  if (bytes.size() > 1 && bytes[1] == '\n') {
    blank_line_skipped_ = true;
    buffer_.consume(2);
  }
  return bytes.size() > 2;
}

RequestReader::HeaderResult RequestReader::read_header(bool allows_http2) {
  const std::string_view bytes = buffered();
  const HeaderScanner::Status status = header_scanner_.scan(bytes);
  if (status == HeaderScanner::Status::malformed) {
    return std::unexpected(json_error(
        400,
        "bad_request",
        "invalid HTTP request: it must begin with a method, and lines must end with CRLF"));
  }
  if (status == HeaderScanner::Status::incomplete) {
    if (bytes.size() < buffer_.max_size()) {
      return Incomplete{};
    }
    return std::unexpected(header_scanner_.has_request_line()
                               ? json_error(431, "headers_too_large", "the header is too long")
                               : json_error(414, "uri_too_long", "the request line is too long"));
  }
  if (allows_http2 && bytes.starts_with(http2_line)) {
    return Http2Preface{};
  }
  is_head_request_ = bytes.starts_with("HEAD ");
  const std::size_t header_bytes = header_scanner_.size();
  std::expected<RequestHeader, Response> parsed =
      parse_request_header(bytes.substr(0, header_bytes), options_);
  buffer_.consume(header_bytes);
  header_scanner_.reset();
  blank_line_skipped_ = false;
  if (!parsed) {
    return std::unexpected(std::move(parsed).error());
  }
  return Header{*std::move(parsed), header_bytes};
}

bool RequestReader::skip_body(const RequestHeader& header) {
  const std::size_t awaited_max = header.expects_continue ? 0 : read_bytes_min;
  if (header.chunked || header.body_bytes > buffer_.size() + awaited_max) {
    return false;
  }
  skip_bytes_ = static_cast<std::size_t>(header.body_bytes);
  return true;
}

RequestReader::BodyStatus RequestReader::start_body(RequestHeader& header, Exchange& exchange) {
  if (header.chunked) {
    chunked_decoder_ = ChunkedDecoder(header.body_bytes_max);
    return decode_chunks(header, exchange);
  }
  if (!grow_body(header, exchange)) {
    return BodyStatus::refused;
  }
  body_received_ = std::min(buffer_.size(), static_cast<std::size_t>(header.body_bytes));
  std::copy_n(buffered().data(), body_received_, header.request.body.data());
  buffer_.consume(body_received_);
  return body_received_ == header.body_bytes ? BodyStatus::complete : BodyStatus::incomplete;
}

boost::asio::mutable_buffer RequestReader::body_space(RequestHeader& header) const {
  return boost::asio::buffer(header.request.body) + body_received_;
}

RequestReader::BodyStatus RequestReader::continue_body(std::size_t size,
                                                       RequestHeader& header,
                                                       Exchange& exchange) {
  if (header.chunked) {
    buffer_.commit(size);
    return decode_chunks(header, exchange);
  }
  body_received_ += size;
  if (body_received_ == header.body_bytes) {
    return BodyStatus::complete;
  }
  return body_received_ < header.request.body.size() || grow_body(header, exchange)
             ? BodyStatus::incomplete
             : BodyStatus::refused;
}

RequestReader::BodyStatus RequestReader::decode_chunks(RequestHeader& header, Exchange& exchange) {
  const std::size_t capacity_before = header.request.body.capacity();
  std::string_view bytes = buffered();
  const ChunkedDecoder::Status status = chunked_decoder_.decode(bytes, header.request.body);
  buffer_.consume(buffer_.size() - bytes.size());
  const std::size_t growth = header.request.body.capacity() - capacity_before;
  if (growth > 0 && !exchange.charge_body(header.request, growth, options_)) {
    return BodyStatus::refused;
  }
  switch (status) {
    case ChunkedDecoder::Status::incomplete:
      return BodyStatus::incomplete;
    case ChunkedDecoder::Status::complete:
      return BodyStatus::complete;
    case ChunkedDecoder::Status::too_large:
      return BodyStatus::too_large;
    case ChunkedDecoder::Status::malformed:
      break;
  }
  return BodyStatus::malformed;
}

// Doubles the body buffer, so that memory use follows the bytes received rather than the announced
// length.
bool RequestReader::grow_body(RequestHeader& header, Exchange& exchange) const {
  std::string& body = header.request.body;
  const auto total = static_cast<std::size_t>(header.body_bytes);
  const std::size_t size = std::min(total, std::max(body_step_bytes_min, body.size() * 2));
  if (!exchange.charge_body(header.request, size - body.size(), options_)) {
    return false;
  }
  body.resize(size);
  return true;
}

}  // namespace graftd::http
