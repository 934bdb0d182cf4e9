#include "net/http/header_parser.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "net/http/syntax.hpp"

#include <boost/beast/core/string.hpp>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/version.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::http {

namespace {

namespace beast = boost::beast;
using beast::http::field;

std::string lower_case(beast::string_view text) { return to_lower({text.data(), text.size()}); }

// Builds a RequestHeader from the callbacks of Beast's parser, which checks the grammar. Also
// records the facts that verify_request() needs.
class HeaderParser final : public beast::http::basic_parser<true> {
 public:
  HeaderParser() {
    header_limit(std::numeric_limits<std::uint32_t>::max());
    body_limit(boost::none);
    header.request.headers.reserve(8);
  }

  RequestHeader header;
  unsigned host_count = 0;
  bool has_browser_header = false;
  unsigned expect_count = 0;
  std::optional<std::string> transfer_encoding;

 private:
  void on_request_impl(beast::http::verb /*method*/,
                       beast::string_view method,
                       beast::string_view target,
                       int version,
                       beast::error_code& /*ec*/) override {
    header.request.method.assign(method.data(), method.size());
    header.request.target.assign(target.data(), target.size());
    header.http10 = version == 10;
  }

  void on_field_impl(field name,
                     beast::string_view name_text,
                     beast::string_view value,
                     beast::error_code& /*ec*/) override {
    host_count += name == field::host ? 1 : 0;
    expect_count += name == field::expect ? 1 : 0;
    if (name == field::transfer_encoding) {
      // Repeated fields form one list (RFC 9110 §5.3).
      transfer_encoding = (transfer_encoding ? *transfer_encoding + ", " : "") + lower_case(value);
    }
    if (name == field::content_length && header.request.header("content-length") != nullptr) {
      return;  // Beast has verified that the duplicate has the same value.
    }
    const auto& added = header.request.headers.emplace_back(
        lower_case(name_text), std::string(value.data(), value.size()));
    has_browser_header = has_browser_header || is_browser_header(added.first);
  }

#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(field /*name*/,
                             beast::string_view /*name_text*/,
                             beast::string_view /*value*/,
                             beast::error_code& /*ec*/) override {}
#endif

  void on_response_impl(int /*code*/,
                        beast::string_view /*reason*/,
                        int /*version*/,
                        beast::error_code& /*ec*/) override {}

  void on_header_impl(beast::error_code& /*ec*/) override {}

  void on_body_init_impl(const boost::optional<std::uint64_t>& /*length*/,
                         beast::error_code& /*ec*/) override {}

  std::size_t on_body_impl(beast::string_view /*body*/, beast::error_code& /*ec*/) override {
    return 0;
  }

  void on_chunk_header_impl(std::uint64_t /*size*/,
                            beast::string_view /*extensions*/,
                            beast::error_code& /*ec*/) override {}

  std::size_t on_chunk_body_impl(std::uint64_t /*remain*/,
                                 beast::string_view /*body*/,
                                 beast::error_code& /*ec*/) override {
    return 0;
  }

  void on_finish_impl(beast::error_code& /*ec*/) override {}
};

// The result of a check. The error is the response that rejects the request.
using Verdict = std::expected<void, Response>;

std::string format_byte_count(std::size_t bytes) { return fmt::format("{} bytes", bytes); }

Response syntax_error_response(std::string_view bytes, beast::error_code ec) {
  if (ec == beast::http::error::bad_version && has_http_version(bytes)) {
    return json_error(505, "http_version_not_supported", "use HTTP/1.1 or HTTP/1.0");
  }
  return bad_request("the request is not valid HTTP: " + ec.message());
}

Verdict validate_method(const Request& request) {
  static constexpr std::array<std::string_view, 7> known = {
      "GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS"};
  if (std::find(known.begin(), known.end(), request.method) != known.end()) {
    return {};
  }
  return std::unexpected(
      json_error(501,
                 "not_implemented",
                 fmt::format("unknown method \"{}\"; methods are uppercase", request.method)));
}

// Validates the target and sets the path and query. The authority of an absolute-form target must
// match the Host header, because a mismatch can smuggle a request past a proxy.
Verdict accept_target(Request& request) {
  if (!is_printable_ascii(request.target) || request.target.contains('#')) {
    return std::unexpected(
        bad_request("the request target contains a byte that must be percent-encoded"));
  }
  if (std::optional<SplitTarget> absolute = split_absolute_target(request.target)) {
    const std::string* host = request.header("host");
    if (host == nullptr || !beast::iequals(absolute->authority, *host)) {
      return std::unexpected(
          bad_request("the host in the request target does not match the Host header"));
    }
    request.target = absolute->path_and_query;
  }
  const bool asterisk = request.target == "*" && request.method == "OPTIONS";
  if (!request.target.starts_with('/') && !asterisk) {
    return std::unexpected(bad_request("the target must begin with '/'"));
  }
  const std::size_t query_pos = std::min(request.target.find('?'), request.target.size());
  request.path = request.target.substr(0, query_pos);
  request.query = request.target.substr(std::min(query_pos + 1, request.target.size()));
  if (!is_valid_percent_encoding(request.target)) {
    return std::unexpected(bad_request("a '%' in the target must be followed by two hex digits"));
  }
  return {};
}

// Requires exactly one valid Host header. HTTP/1.0, which some load balancers use for health
// checks, may omit it.
Verdict validate_host(const HeaderParser& parser) {
  if (parser.host_count == 0 && parser.header.http10) {
    return {};
  }
  if (parser.host_count != 1) {
    return std::unexpected(bad_request(fmt::format(
        "a request needs exactly one Host header, this one has {}", parser.host_count)));
  }
  if (!is_valid_host(*parser.header.request.header("host"))) {
    return std::unexpected(
        bad_request("the Host header is not a host name or address with an optional port"));
  }
  return {};
}

Verdict accept_transfer_encoding(HeaderParser& parser) {
  if (!parser.transfer_encoding) {
    return {};
  }
  if (parser.header.http10) {
    return std::unexpected(bad_request("HTTP/1.0 does not support Transfer-Encoding"));
  }
  if (parser.header.request.header("content-length") != nullptr) {
    return std::unexpected(
        bad_request("Transfer-Encoding and Content-Length are mutually exclusive"));
  }
  if (*parser.transfer_encoding != "chunked") {
    return std::unexpected(bad_request("only a single Transfer-Encoding: chunked is supported"));
  }
  parser.header.chunked = true;
  return {};
}

std::size_t body_bytes_max(const Request& request, const ServerOptions& options) {
  if (options.body_limit_for_path) {
    return options.body_limit_for_path(request.path).value_or(options.body_bytes_max);
  }
  return options.body_bytes_max;
}

Verdict validate_body(HeaderParser& parser, const ServerOptions& options) {
  const Request& request = parser.header.request;
  const bool expects_body =
      request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (!expects_body && !parser.header.chunked && parser.header.body_bytes == 0) {
    return {};
  }
  const std::size_t limit = body_bytes_max(request, options);
  parser.header.body_bytes_max = limit;
  // A POST without a length has an empty body. A PUT would replace a value with one, so it fails.
  if (expects_body && request.method != "POST" && limit > 0 && !parser.header.chunked &&
      request.header("content-length") == nullptr) {
    return std::unexpected(json_error(
        411,
        "length_required",
        request.method + " requires Content-Length (0 if there is no body) or chunked encoding"));
  }
  if (parser.header.body_bytes > limit) {
    return std::unexpected(json_error(
        413,
        "too_large",
        fmt::format("the body has {}, the limit is {}{}",
                    format_byte_count(parser.header.body_bytes),
                    format_byte_count(limit),
                    limit == 0 ? "; send no body" : body_limit_advice(request, options))));
  }
  return {};
}

Verdict accept_expect(HeaderParser& parser) {
  if (parser.expect_count == 0 || parser.header.http10) {
    return {};
  }
  if (parser.expect_count > 1 ||
      !beast::iequals(*parser.header.request.header("expect"), "100-continue")) {
    return std::unexpected(
        json_error(417, "expectation_failed", "only Expect: 100-continue is supported"));
  }
  parser.header.expects_continue = parser.header.body_bytes > 0 || parser.header.chunked;
  return {};
}

Verdict validate_sizes(const Request& request, const ServerOptions& options) {
  if (request.target.size() > options.target_bytes_max) {
    return std::unexpected(
        json_error(414,
                   "uri_too_long",
                   "the target is longer than " + format_byte_count(options.target_bytes_max)));
  }
  if (request.headers.size() > options.headers_max) {
    return std::unexpected(json_error(
        431, "headers_too_large", fmt::format("more than {} header fields", options.headers_max)));
  }
  return {};
}

Verdict verify_request(HeaderParser& parser, const ServerOptions& options) {
  if (Verdict passed = validate_sizes(parser.header.request, options); !passed) {
    return passed;
  }
  if (Verdict passed = validate_method(parser.header.request); !passed) {
    return passed;
  }
  if (Verdict passed = validate_host(parser); !passed) {
    return passed;
  }
  if (Verdict passed = accept_target(parser.header.request); !passed) {
    return passed;
  }
  if (parser.has_browser_header || !options.origin_check.ui_path_prefix.empty()) {
    if (Verdict passed = validate_origin(parser.header.request, options.origin_check); !passed) {
      return passed;
    }
  }
  if (Verdict passed = accept_transfer_encoding(parser); !passed) {
    return passed;
  }
  if (Verdict passed = validate_body(parser, options); !passed) {
    return passed;
  }
  return accept_expect(parser);
}

bool wants_websocket(const HeaderParser& parser) {
  if (!parser.upgrade() || parser.header.request.method != "GET") {
    return false;
  }
  const std::string* upgrade = parser.header.request.header("upgrade");
  return upgrade != nullptr && beast::iequals(*upgrade, "websocket");
}

char sanitize(char c) { return static_cast<std::uint8_t>(c) < 0x20 || c == 0x7f ? ' ' : c; }

// Resizes `out` once, because many small appends would cost more than copying the bytes.
void append_headers(std::string& out, const Headers& headers) {
  constexpr std::string_view line_break = "\r\n";
  constexpr std::string_view colon = ": ";
  std::size_t size = 0;
  for (const auto& [name, value] : headers) {
    size += line_break.size() + name.size() + colon.size() + value.size();
  }
  out.resize(out.size() + size);
  char* pos = out.data() + out.size() - size;
  for (const auto& [name, value] : headers) {
    pos += line_break.copy(pos, line_break.size());
    pos += name.copy(pos, name.size());
    pos += colon.copy(pos, colon.size());
    pos = std::ranges::transform(value, pos, sanitize).out;
  }
}

}  // namespace

HeaderScanner::Status HeaderScanner::scan(std::string_view bytes) {
  if (lines_ == 0 && !bytes.empty() && !is_token_character(bytes.front())) {
    return Status::malformed;
  }
  for (;;) {
    const std::size_t line_feed = bytes.find('\n', scanned_);
    if (line_feed == std::string_view::npos) {
      scanned_ = bytes.size();
      return Status::incomplete;
    }
    if (line_feed == 0 || bytes[line_feed - 1] != '\r') {
      return Status::malformed;
    }
    scanned_ = line_feed + 1;
    const bool blank = line_feed - line_begin_ == 1;
    line_begin_ = scanned_;
    ++lines_;
    if (blank) {
      return Status::complete;
    }
  }
}

std::string body_limit_advice(const Request& request, const ServerOptions& options) {
  const bool is_fixed = options.body_size_advice.empty() ||
                        (options.is_priority && options.is_priority(request.path));
  return is_fixed ? "" : "; " + options.body_size_advice;
}

std::expected<RequestHeader, Response> parse_request_header(std::string_view bytes,
                                                            const ServerOptions& options) {
  if (has_forbidden_byte(bytes)) {
    return std::unexpected(bad_request("the header has a control character"));
  }
  if (has_folded_line(bytes)) {
    return std::unexpected(bad_request("folded header lines are not allowed"));
  }
  HeaderParser parser;
  beast::error_code ec;
  parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), ec);
  if (ec) {
    return std::unexpected(syntax_error_response(bytes, ec));
  }
  parser.header.body_bytes = parser.content_length().value_or(0);
  parser.header.keep_alive = parser.keep_alive();
  if (Verdict passed = verify_request(parser, options); !passed) {
    return std::unexpected(std::move(passed).error());
  }
  parser.header.wants_websocket = wants_websocket(parser);
  return std::move(parser.header);
}

void write_response_header(std::string& out,
                           const Response& response,
                           const Headers& common,
                           const ResponseFraming& framing) {
  out.assign("HTTP/1.1 ");
  append_number(out, std::uint64_t{response.status});
  out += ' ';
  out += reason_phrase(response.status);
  append_headers(out, response.headers);
  append_headers(out, common);
  if (response.header("Cache-Control") == nullptr) {
    out += "\r\nCache-Control: no-store";  // Prevents heuristic caching (RFC 9111 §4.2.2).
  }
  if (response.next_chunk) {
    out += "\r\nX-Accel-Buffering: no";  // Otherwise nginx holds back the events of a watch.
    // In HTTP/1.0, closing the connection marks the end of the body.
    out += framing.http10 ? "" : "\r\nTransfer-Encoding: chunked";
  } else if (response.status != 204 && response.status != 304) {
    out += "\r\nContent-Length: ";
    append_number(out, response.body.size());
  }
  if (framing.close) {
    out += "\r\nConnection: close";
  } else if (framing.http10) {
    out += "\r\nConnection: keep-alive";
  }
  out += "\r\n\r\n";
}

Headers http2_response_fields(const Response& response, const Headers& common) {
  Headers fields = {{":status", std::to_string(response.status)}};
  for (const Headers* headers : {&response.headers, &common}) {
    for (const auto& [name, value] : *headers) {
      std::string& copy = fields.emplace_back(to_lower(name), value).second;
      std::ranges::transform(copy, copy.begin(), sanitize);
    }
  }
  if (response.header("Cache-Control") == nullptr) {
    fields.emplace_back("cache-control", "no-store");
  }
  if (response.next_chunk) {
    fields.emplace_back("x-accel-buffering", "no");
  } else if (response.status != 204 && response.status != 304) {
    fields.emplace_back("content-length", std::to_string(response.body.size()));
  }
  return fields;
}

}  // namespace graftd::http
