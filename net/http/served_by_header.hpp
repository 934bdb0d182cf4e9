#pragma once

#include "net/http/message.hpp"

#include <string_view>

namespace graftd {

// The header that every answer of a node has, whatever it says; its value is the node's id. Whoever
// asks a node believes no answer without it: a proxy gave it, or a server that is no node. Nor one
// with a coding, which no node uses: a proxy that nobody asked has packed it.
constexpr std::string_view node_mark = "X-Graftd-Served-By";

inline bool is_of_node(const HttpResponse& response) {
  return response.header(node_mark) != nullptr && response.header("Content-Encoding") == nullptr;
}

}  // namespace graftd
