#pragma once

#include "net/http/server.hpp"
#include "viz/server/server.hpp"
#include "viz/server/tokens.hpp"

#include <span>
#include <string_view>

namespace graftd::viz::server {

// One entry of vizor's HTTP routing table: a path, the permission and method that it requires, and
// its handler.
struct Route {
  std::string_view path;  // An exact path, or a prefix followed by '*'.
  Permission permission;  // Enforced only if vizor has a token file.
  bool is_post;           // True: POST only. False: GET and HEAD.
  // Handles an authorized request and calls `respond` once, possibly after returning.
  void (*handler)(Server::Impl& server, http::Request&& request, const http::Responder& respond);
};

// Returns vizor's complete HTTP routing table, in the order in which the routes are matched.
std::span<const Route> all_routes();
// Returns the first route that matches the URL path `path`. There always is one, because the last
// route is a catch-all for the web UI's files.
const Route& find_route(std::string_view path);

}  // namespace graftd::viz::server
