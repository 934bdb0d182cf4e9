#include "net/http/header_parser.hpp"

#include "core/ascii.hpp"
#include "core/json_writer.hpp"
#include "net/http/syntax.hpp"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

namespace {

namespace beast = boost::beast;
using beast::http::field;

std::string lower_case(beast::string_view text) { return lower({text.data(), text.size()}); }

// Beast checks the grammar; what it finds goes straight into our values, and what the rules need
// to know is counted on the way.
class HeadParser final : public beast::http::basic_parser<true> {
 public:
  HeadParser() {
    header_limit(std::numeric_limits<std::uint32_t>::max());
    body_limit(boost::none);
    head.request.headers.reserve(8);
  }

  HttpHead head;
  unsigned hosts = 0;
  bool is_of_page = false;
  unsigned expectations = 0;
  std::optional<std::string> transfer_encoding;

 private:
  void on_request_impl(beast::http::verb /*method*/,
                       beast::string_view method,
                       beast::string_view target,
                       int version,
                       beast::error_code& /*ec*/) override {
    head.request.method.assign(method.data(), method.size());
    head.request.target.assign(target.data(), target.size());
    head.http10 = version == 10;
  }

  void on_field_impl(field name,
                     beast::string_view name_text,
                     beast::string_view value,
                     beast::error_code& /*ec*/) override {
    hosts += name == field::host ? 1 : 0;
    expectations += name == field::expect ? 1 : 0;
    if (name == field::transfer_encoding) {
      transfer_encoding = lower_case(value);
    }
    if (name == field::content_length && head.request.header("content-length") != nullptr) {
      return;  // Beast has checked that it says the same
    }
    const auto& header = head.request.headers.emplace_back(lower_case(name_text),
                                                           std::string(value.data(), value.size()));
    is_of_page = is_of_page || tells_of_page(header.first);
  }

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

using Refusal = std::optional<HttpResponse>;

std::string bytes_text(std::size_t bytes) { return std::to_string(bytes) + " bytes"; }

HttpResponse refuse_grammar(std::string_view bytes, beast::error_code ec) {
  if (ec == beast::http::error::bad_version && names_http_version(bytes)) {
    return json_error(505, "http_version_not_supported", "use HTTP/1.1 or HTTP/1.0");
  }
  return bad_request("the request is not valid HTTP: " + ec.message());
}

Refusal check_method(const HttpRequest& request) {
  static constexpr std::array<std::string_view, 7> known = {
      "GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS"};
  if (std::find(known.begin(), known.end(), request.method) != known.end()) {
    return std::nullopt;
  }
  return json_error(
      501, "not_implemented", "unknown method \"" + request.method + "\"; methods are uppercase");
}

// Sets path and query. An absolute target must name the Host: two opinions about whom a request is
// for are how requests are smuggled past a proxy.
Refusal take_target(HttpRequest& request) {
  if (!is_printable_ascii(request.target) || request.target.find('#') != std::string::npos) {
    return bad_request("the request target contains a byte that must be percent-encoded");
  }
  if (std::optional<SplitTarget> absolute = split_absolute_target(request.target)) {
    const std::string* host = request.header("host");
    if (host == nullptr || !equal_ignoring_case(absolute->authority, *host)) {
      return bad_request("the host in the request target does not match the Host header");
    }
    request.target = absolute->rest;
  }
  const bool asterisk = request.target == "*" && request.method == "OPTIONS";
  if (!request.target.starts_with('/') && !asterisk) {
    return bad_request("the target must begin with '/'");
  }
  const std::size_t mark = std::min(request.target.find('?'), request.target.size());
  request.path = request.target.substr(0, mark);
  request.query = request.target.substr(std::min(mark + 1, request.target.size()));
  if (!percent_encoding_is_valid(request.target)) {
    return bad_request("a '%' in the target must be followed by two hex digits");
  }
  return std::nullopt;
}

// HTTP/1.0 has no Host; the checks of some balancers still use it.
Refusal check_host(const HeadParser& parser) {
  if (parser.hosts == 0 && parser.head.http10) {
    return std::nullopt;
  }
  if (parser.hosts != 1) {
    return bad_request("a request needs exactly one Host header, this one has " +
                       std::to_string(parser.hosts));
  }
  if (!is_host(*parser.head.request.header("host"))) {
    return bad_request("the Host header is not a host name or address with an optional port");
  }
  return std::nullopt;
}

Refusal take_transfer_encoding(HeadParser& parser) {
  if (!parser.transfer_encoding) {
    return std::nullopt;
  }
  if (parser.head.http10) {
    return bad_request("HTTP/1.0 does not support Transfer-Encoding");
  }
  if (parser.head.request.header("content-length") != nullptr) {
    return bad_request("Transfer-Encoding and Content-Length are mutually exclusive");
  }
  if (*parser.transfer_encoding != "chunked") {
    return json_error(501, "not_implemented", "only Transfer-Encoding: chunked is supported");
  }
  parser.head.chunked = true;
  return std::nullopt;
}

std::size_t body_bytes_max(const HttpRequest& request, const HttpServerOptions& options) {
  if (options.body_bytes_max_of) {
    return options.body_bytes_max_of(request.path).value_or(options.body_bytes_max);
  }
  return options.body_bytes_max;
}

Refusal check_body(HeadParser& parser, const HttpServerOptions& options) {
  const HttpRequest& request = parser.head.request;
  const bool carries_body =
      request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (!carries_body && !parser.head.chunked && parser.head.body_bytes == 0) {
    return std::nullopt;
  }
  const std::size_t limit = body_bytes_max(request, options);
  parser.head.body_bytes_max = limit;
  if (carries_body && limit > 0 && !parser.head.chunked &&
      request.header("content-length") == nullptr) {
    return json_error(
        411,
        "length_required",
        request.method + " requires Content-Length (0 if there is no body) or chunked encoding");
  }
  if (parser.head.body_bytes > limit) {
    return json_error(413,
                      "too_large",
                      "the body has " + bytes_text(parser.head.body_bytes) + ", the limit is " +
                          bytes_text(limit));
  }
  return std::nullopt;
}

Refusal take_expectation(HeadParser& parser) {
  if (parser.expectations == 0 || parser.head.http10) {
    return std::nullopt;
  }
  if (parser.expectations > 1 ||
      !equal_ignoring_case(*parser.head.request.header("expect"), "100-continue")) {
    return json_error(417, "expectation_failed", "only Expect: 100-continue is supported");
  }
  parser.head.expects_continue = parser.head.body_bytes > 0 || parser.head.chunked;
  return std::nullopt;
}

Refusal check_sizes(const HttpRequest& request, const HttpServerOptions& options) {
  if (request.target.size() > options.target_bytes_max) {
    return json_error(
        414, "uri_too_long", "the target is longer than " + bytes_text(options.target_bytes_max));
  }
  if (request.headers.size() > options.headers_max) {
    return json_error(431,
                      "headers_too_large",
                      "more than " + std::to_string(options.headers_max) + " header fields");
  }
  return std::nullopt;
}

Refusal apply_rules(HeadParser& parser, const HttpServerOptions& options) {
  if (Refusal refusal = check_sizes(parser.head.request, options)) {
    return refusal;
  }
  if (Refusal refusal = check_method(parser.head.request)) {
    return refusal;
  }
  if (Refusal refusal = check_host(parser)) {
    return refusal;
  }
  if (Refusal refusal = take_target(parser.head.request)) {
    return refusal;
  }
  if (parser.is_of_page || !options.guard.page_paths.empty()) {
    if (Refusal refusal = refuse_foreign(parser.head.request, options.guard)) {
      return refusal;
    }
  }
  if (Refusal refusal = take_transfer_encoding(parser)) {
    return refusal;
  }
  if (Refusal refusal = check_body(parser, options)) {
    return refusal;
  }
  return take_expectation(parser);
}

bool wants_websocket(const HeadParser& parser) {
  if (!parser.upgrade() || parser.head.request.method != "GET") {
    return false;
  }
  const std::string* upgrade = parser.head.request.header("upgrade");
  return upgrade != nullptr && equal_ignoring_case(*upgrade, "websocket");
}

char clean(char c) { return static_cast<std::uint8_t>(c) < 0x20 || c == 0x7f ? ' ' : c; }

// Room is made once: to append each of the small parts costs more than their bytes.
void append_headers(std::string& out, const HttpHeaders& headers) {
  constexpr std::string_view line_break = "\r\n";
  constexpr std::string_view colon = ": ";
  std::size_t size = 0;
  for (const auto& [name, value] : headers) {
    size += line_break.size() + name.size() + colon.size() + value.size();
  }
  out.resize(out.size() + size);
  char* at = out.data() + out.size() - size;
  for (const auto& [name, value] : headers) {
    at = std::ranges::copy(line_break, at).out;
    at = std::ranges::copy(name, at).out;
    at = std::ranges::copy(colon, at).out;
    at = std::ranges::transform(value, at, clean).out;
  }
}

}  // namespace

HeadEnd::Verdict HeadEnd::look(std::string_view bytes) {
  if (lines_ == 0 && !bytes.empty() && !is_token_character(bytes.front())) {
    return Verdict::malformed;
  }
  for (;;) {
    const std::size_t feed = bytes.find('\n', scanned_);
    if (feed == std::string_view::npos) {
      scanned_ = bytes.size();
      return Verdict::incomplete;
    }
    if (feed == 0 || bytes[feed - 1] != '\r') {
      return Verdict::malformed;
    }
    scanned_ = feed + 1;
    const bool blank = feed - line_begin_ == 1;
    line_begin_ = scanned_;
    ++lines_;
    if (blank) {
      return Verdict::complete;
    }
  }
}

std::variant<HttpHead, HttpResponse> read_head(std::string_view bytes,
                                               const HttpServerOptions& options) {
  if (has_forbidden_byte(bytes)) {
    return bad_request("the header has a control character");
  }
  if (has_folded_line(bytes)) {
    return bad_request("folded header lines are not allowed");
  }
  HeadParser parser;
  beast::error_code ec;
  parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), ec);
  if (ec) {
    return refuse_grammar(bytes, ec);
  }
  parser.head.body_bytes = parser.content_length().value_or(0);
  parser.head.keep_alive = parser.keep_alive();
  if (Refusal refusal = apply_rules(parser, options)) {
    return *std::move(refusal);
  }
  parser.head.wants_websocket = wants_websocket(parser);
  return std::move(parser.head);
}

void write_answer_head(std::string& out,
                       const HttpResponse& response,
                       const HttpHeaders& common,
                       const AnswerFraming& framing) {
  out.assign("HTTP/1.1 ");
  append_number(out, std::uint64_t{response.status});
  out += ' ';
  out += reason_phrase(response.status);
  append_headers(out, response.headers);
  append_headers(out, common);
  if (response.header("Cache-Control") == nullptr) {
    out += "\r\nCache-Control: no-store";  // else a cache may keep it (RFC 9111 §4.2.2)
  }
  if (response.more) {
    out += framing.http10 ? "" : "\r\nTransfer-Encoding: chunked";  // there, the end is the end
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

}  // namespace graftd
