#include "net/http/request_serializer.hpp"

#include "net/http/syntax.hpp"

#include <boost/beast/http/message.hpp>
#include <boost/beast/http/write.hpp>

#include <cstddef>
#include <sstream>
#include <utility>

namespace graftd::http {
namespace {

// Beast stores the sizes of a header field in 16 bits, and throws if they do not fit.
constexpr std::size_t field_bytes_max = 65'000;

constexpr const char* injection_error = "the request contains an illegal line break or space";

// Beast writes all text as it is, so the caller has to keep these bytes out.
bool can_end_line(std::string_view text) {
  return text.find_first_of(std::string_view("\r\n\0", 3)) != std::string_view::npos;
}

Headers complete_headers(const Request& request, std::string_view host, std::string_view token) {
  Headers headers = request.headers;
  headers.emplace(headers.begin(), "Host", host);
  if (!token.empty() && request.header("authorization") == nullptr) {
    headers.emplace_back("Authorization", "Bearer " + std::string(token));
  }
  if (request.header("user-agent") == nullptr) {
    headers.emplace_back("User-Agent", "graftd");
  }
  const bool expects_body =
      request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (expects_body || !request.body.empty()) {
    headers.emplace_back("Content-Length", std::to_string(request.body.size()));
  }
  return headers;
}

}  // namespace

std::expected<std::string, std::string> serialize_request(const Request& request,
                                                          std::string_view host,
                                                          std::string_view token) {
  if (can_end_line(request.method) || !is_printable_ascii(request.target)) {
    return std::unexpected(injection_error);
  }
  boost::beast::http::request_header<> header;
  header.method_string(request.method);
  header.target(request.target);
  for (const auto& [name, value] : complete_headers(request, host, token)) {
    if (can_end_line(name) || can_end_line(value)) {
      return std::unexpected(injection_error);
    }
    if (name.size() + value.size() > field_bytes_max) {
      return std::unexpected("the request's " + name + " header is too long");
    }
    header.insert(name, value);
  }
  // The body needs no encoding, and Beast's templates for writing one are slow to compile.
  std::ostringstream out;
  out << header;
  return std::move(out).str() + request.body;
}

}  // namespace graftd::http
