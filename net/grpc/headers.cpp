#include "net/grpc/headers.hpp"

#include "core/text/number.hpp"

#include <fmt/format.h>

#include <cstdint>

namespace graftd::grpc {

std::optional<Duration> parse_timeout(std::string_view text) {
  constexpr std::size_t digits_max = 8;
  if (text.size() < 2 || text.size() > digits_max + 1) {
    return std::nullopt;
  }
  const std::int64_t number =
      parse_number<std::int64_t>(text.substr(0, text.size() - 1)).value_or(-1);
  if (number < 0) {
    return std::nullopt;
  }
  switch (text.back()) {
    case 'H':
      return std::chrono::hours(number);
    case 'M':
      return std::chrono::minutes(number);
    case 'S':
      return std::chrono::seconds(number);
    case 'm':
      return std::chrono::milliseconds(number);
    case 'u':
      return std::chrono::microseconds(number);
    case 'n':
      return std::chrono::microseconds(number / 1000);
    default:
      return std::nullopt;
  }
}

std::string encode_status_message(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return encoded;
}

void HeaderParser::add(std::string_view name, std::string_view value) {
  if (name == ":method") {
    is_post_ = is_post_ || value == "POST";
  } else if (name == ":path") {
    metadata_.method = value;
  } else if (name == "content-type") {
    is_grpc_ = is_grpc_ || value.starts_with("application/grpc");
  } else if (name == "grpc-timeout") {
    metadata_.timeout = parse_timeout(value);
  } else if (name == "grpc-encoding" && value != "identity") {
    encoding_ = value == "gzip" ? Encoding::gzip : Encoding::unsupported;
  } else if (name == "origin") {
    has_origin_ = true;
  } else if (name == "grpcgateway-accept") {
    metadata_.is_from_gateway = true;
  } else if (name == "hasleader") {
    metadata_.requires_leader = value == "true";
  } else if (name == "client-api-version") {
    metadata_.client_api_version = value.substr(0, 8);
  } else if (name == "token" || name == "authorization") {
    metadata_.authorization = value;
  }
}

}  // namespace graftd::grpc
