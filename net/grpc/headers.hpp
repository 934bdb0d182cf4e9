#pragma once

#include "net/grpc/call.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace graftd::grpc {

// "2951261u"; units are H M S m u n. Nothing for anything else.
std::optional<Duration> parse_timeout(std::string_view text);

// For a header: what is not visible ASCII, and '%', as %XX.
std::string encode_status_message(std::string_view text);

// The header fields of a request, as they come.
class HeaderParser {
 public:
  void add(std::string_view name, std::string_view value);

  // Nothing: it is no call of gRPC.
  std::optional<CallMetadata> finish() &&;

 private:
  CallMetadata metadata_;
  bool is_post_ = false;
  bool is_grpc_ = false;
};

}  // namespace graftd::grpc
