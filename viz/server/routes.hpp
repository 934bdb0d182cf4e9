#pragma once

#include "net/http/server.hpp"
#include "viz/server/server.hpp"
#include "viz/server/tokens.hpp"

#include <span>
#include <string_view>

namespace graftd::viz::server {

struct Route {
  std::string_view path;  // with a '*' at its end: all that begin so
  Permission permission;  // where vizor is closed
  bool is_post;           // else it takes GET and HEAD
  void (*handler)(Server::Impl& server, http::Request&& request, const http::Responder& respond);
};

// All that vizor answers.
std::span<const Route> all_routes();
// The first that fits; the last one fits all.
const Route& find_route(std::string_view path);

}  // namespace graftd::viz::server
