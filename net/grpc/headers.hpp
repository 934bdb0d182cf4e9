#pragma once

#include "net/grpc/call.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace graftd::grpc {

// Parses a grpc-timeout value such as "2951261u": up to eight digits and a unit (H, M, S, m, u or
// n). Rounds nanoseconds down to microseconds. Returns nullopt if `text` is malformed.
std::optional<Duration> parse_timeout(std::string_view text);

// Encodes `text` for the grpc-message header: '%' and all bytes outside printable ASCII become %XX.
std::string encode_status_message(std::string_view text);

// Collects the HTTP/2 header fields of one request into a CallMetadata.
class HeaderParser {
 public:
  // Records one header field, whose `name` must be lowercase. Ignores unknown fields.
  void add(std::string_view name, std::string_view value);

  // Returns the collected metadata, without the client's address and identity. Returns nullopt if
  // the request is not gRPC, that is, not a POST with an application/grpc content type.
  std::optional<CallMetadata> finish() &&;

 private:
  CallMetadata metadata_;
  bool is_post_ = false;
  bool is_grpc_ = false;
};

}  // namespace graftd::grpc
