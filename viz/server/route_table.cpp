#include "viz/server/route_table.hpp"

#include "viz/server/state.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <type_traits>

namespace graftd::viz {
namespace {

using State = VizorServer::State;

HttpResponse method_not_allowed(std::string_view allowed) {
  HttpResponse response =
      json_error(405, "method_not_allowed", "this path supports only " + std::string(allowed));
  response.headers.emplace_back("Allow", allowed);
  return response;
}

bool is_read(const HttpRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

HttpResponse lives(const State&) {
  return {.status = 200, .headers = {{"Content-Type", "text/plain"}}, .body = "ok\n"};
}

HttpResponse asset(const State& state, const HttpRequest& request) {
  return state.assets.answer(request);
}

HttpResponse no_such_api(const State&) {
  return json_error(
      404,
      "not_found",
      "no such endpoint; use /api/status, /api/story, /api/events, /api/checks, /api/search, "
      "/api/histogram, /api/compare or /api/lessons");
}

// Gives a function as much as it takes.
template <auto Function>
void by(State& state, HttpRequest&& request, const HttpRespond& respond) {
  if constexpr (std::is_invocable_v<decltype(Function), State&>) {
    respond(std::invoke(Function, state));
  } else if constexpr (std::is_invocable_v<decltype(Function), State&, HttpRequest>) {
    respond(std::invoke(Function, state, request));
  } else {
    std::invoke(Function, state, std::move(request), respond);
  }
}

}  // namespace

std::span<const Route> all_routes() {
  constexpr bool get = false;
  constexpr bool post = true;
  static constexpr std::array routes = {
      Route{"/livez", Right::none, get, by<lives>},
      Route{"/style.css", Right::none, get, by<asset>},
      Route{"/login", Right::none, post, by<&State::log_in>},
      Route{"/logout", Right::none, post, by<&State::log_out>},
      Route{"/log", Right::send, post, by<&State::ingest>},
      Route{"/ingest", Right::send, post, by<&State::ingest>},
      Route{"/api/command", Right::command, post, by<&State::command>},
      Route{"/api/explain", Right::look, post, by<&State::explain>},
      Route{"/api/status", Right::look, get, by<&State::status>},
      Route{"/api/events", Right::look, get, by<&State::events>},
      Route{"/api/checks", Right::look, get, by<&State::checks>},
      Route{"/api/story", Right::look, get, by<&State::story>},
      Route{"/api/search", Right::look, get, by<&State::found>},
      Route{"/api/histogram", Right::look, get, by<&State::bins>},
      Route{"/api/compare", Right::look, get, by<&State::compared>},
      Route{"/api/lessons", Right::look, get, by<&State::lessons>},
      Route{"/api/*", Right::look, get, by<no_such_api>},
      Route{"/metrics", Right::look, get, by<&State::metrics>},
      Route{"/ws", Right::look, get, by<asset>},  // HttpServer upgrades it, once it is admitted
      Route{"/", Right::look, get, by<asset>},
      Route{"/*", Right::look, get, by<asset>},
  };
  return routes;
}

const Route& route_of(std::string_view path) {
  const std::span<const Route> routes = all_routes();
  return *std::find_if(routes.begin(), routes.end() - 1, [path](const Route& one) {
    return one.path.ends_with('*') ? path.starts_with(one.path.substr(0, one.path.size() - 1))
                                   : path == one.path;
  });
}

void VizorServer::State::handle(HttpRequest request, HttpRespond respond) {
  // Once more: a token may have been revoked while the body came.
  if (std::optional<HttpResponse> refusal = admit(request)) {
    return respond(*std::move(refusal));
  }
  const Route& route = route_of(request.path);
  if (route.posted ? request.method == "POST" : is_read(request)) {
    return route.answer(*this, std::move(request), respond);
  }
  if (route.posted) {
    return respond(method_not_allowed("POST"));
  }
  respond(request.method == "OPTIONS" ? options_answer("GET, HEAD")
                                      : method_not_allowed("GET, HEAD"));
}

}  // namespace graftd::viz
