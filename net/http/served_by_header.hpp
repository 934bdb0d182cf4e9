#pragma once

#include "net/http/message.hpp"

#include <string_view>

namespace graftd::http {

// The header that every answer of a node has, whatever it says; its value is the node's id. Whoever
// asks a node believes no answer without it: a proxy gave it, or a server that is no node. Nor one
// with a coding, which no node uses: a proxy that nobody asked has packed it.
constexpr std::string_view served_by_header = "X-Graftd-Served-By";

inline bool is_from_node(const Response& response) {
  return response.header(served_by_header) != nullptr &&
         response.header("Content-Encoding") == nullptr;
}

}  // namespace graftd::http
