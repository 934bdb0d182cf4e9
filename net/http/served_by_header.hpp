#pragma once

#include "net/http/message.hpp"

#include <string_view>

namespace graftd::http {

// The name of the header that a graftd node adds to every HTTP response, including errors. Its
// value is the node's ID. Clients use it to recognize responses that come from a proxy or an
// unrelated server.
constexpr std::string_view served_by_header = "X-Graftd-Served-By";

// Returns true if `response` came unaltered from a graftd node: it has the X-Graftd-Served-By
// header and no Content-Encoding. Nodes never compress responses, so an encoding means that a proxy
// has rewritten the body.
inline bool is_from_node(const Response& response) {
  return response.header(served_by_header) != nullptr &&
         response.header("Content-Encoding") == nullptr;
}

}  // namespace graftd::http
