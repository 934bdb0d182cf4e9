#include "viz/server/routes.hpp"
#include "viz/server/state.hpp"

#include <sstream>

namespace graftd::viz {
namespace {

// Every address is relative, for vizor may be below a path of a proxy.
constexpr std::string_view form_begin = R"(<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Log in · graftd vizor</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,"><link rel="stylesheet" href="style.css">
<header class="top wrap"><div class="brand"><b>graftd</b> <span>vizor</span></div></header>
<main class="wrap"><form class="login" method="post" action="login">
<h1>Log in</h1>
<label for="token">Your token</label>
<input id="token" name="token" type="password" autocomplete="current-password" required autofocus>
<p role="alert">)";
constexpr std::string_view form_end = R"(</p>
<button>Log in</button>
<p class="muted">The operator of this vizor can create a token with
<code>graftd vizor token FILE NAME view</code></p>
</form></main></html>
)";

// `remark` is markup.
HttpResponse login_form(std::string_view remark) {
  return {.status = 401,
          .headers = {{"Content-Type", "text/html; charset=utf-8"},
                      {"WWW-Authenticate", "Bearer"},
                      {"Cache-Control", "no-store"},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Content-Security-Policy",
                       "default-src 'none'; style-src 'self'; img-src data:; base-uri 'none'; "
                       "form-action 'self'; frame-ancestors 'none'"}},
          .body = std::string(form_begin).append(remark).append(form_end)};
}

// Browsers tell Sec-Fetch-Site just where they keep a Secure cookie: over TLS and on their own
// machine. After a link from another site they hold a Strict one back.
std::string_view remark_for(const HttpRequest& request) {
  const std::string* site = request.header("sec-fetch-site");
  if (site == nullptr) {
    return "Login sessions require HTTPS, except on localhost.";
  }
  return *site == "cross-site" ? R"(Logged in already? <a href="./">Continue to the web UI.</a>)"
                               : "";
}

// Without the blanks that are copied along.
std::string token_in_form(const std::string& body) {
  const HttpRequest form{.query = body};
  std::string token;
  std::istringstream(form.query_value("token").value_or("")) >> token;
  return token;
}

HttpResponse to_the_page(const std::string& cookie) {
  HttpResponse response{.status = 303,
                        .headers = {{"Location", "./"}, {"Cache-Control", "no-store"}}};
  if (!cookie.empty()) {
    response.headers.emplace_back("Set-Cookie", cookie);
  }
  return response;
}

}  // namespace

std::optional<HttpResponse> VizorServer::State::admit(const HttpRequest& head) {
  if (!gate) {
    return std::nullopt;
  }
  const Route& route = route_of(head.path);
  std::optional<HttpResponse> refusal = gate->refuse(head, route.path, route.needs);
  if (refusal && route.path == "/") {
    return login_form(remark_for(head));
  }
  return refusal;
}

HttpResponse VizorServer::State::log_in(const HttpRequest& request) {
  const std::optional<std::string> cookie =
      gate ? gate->log_in(request, token_in_form(request.body)) : "";
  return cookie ? to_the_page(*cookie) : login_form("This token is not valid for the web UI.");
}

HttpResponse VizorServer::State::log_out(const HttpRequest& request) {
  return {.status = 204,
          .headers = gate ? HttpHeaders{{"Set-Cookie", gate->log_out(request)}} : HttpHeaders()};
}

Visitor VizorServer::State::visitor_at(const WebSocket& socket) const {
  return gate ? gate->identify(socket.request()) : Visitor{.right = Right::command};
}

// A page whose right is another one now comes back by itself, and is told what it is offered.
void VizorServer::State::dismiss_pages() {
  std::erase_if(pages, [this](const auto& one) {
    return visitor_at(*one.second.socket) != one.second.visitor;
  });
}

}  // namespace graftd::viz
