#include "viz/server/routes.hpp"
#include "viz/server/state.hpp"

#include <sstream>

// The login form, and the Server::Impl methods for authentication.

namespace graftd::viz::server {
namespace {

// All URLs are relative, because a reverse proxy may serve vizor under a path prefix.
constexpr std::string_view login_form_prefix = R"(<!doctype html>
<html lang="en"><meta charset="utf-8"><title>Log in · graftd vizor</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<link rel="icon" href="data:,"><link rel="stylesheet" href="style.css">
<header class="top wrap"><div class="brand"><b>graftd</b> <span>vizor</span></div></header>
<main class="wrap"><form class="login" method="post" action="login">
<h1>Log in</h1>
<label for="token">Your token</label>
<input id="token" name="token" type="password" autocomplete="current-password" required autofocus>
<p role="alert">)";
constexpr std::string_view login_form_suffix = R"(</p>
<button>Log in</button>
<p class="muted">The operator of this vizor can create a token with
<code>graftd vizor token FILE NAME view</code></p>
</form></main></html>
)";

// `notice_html` is inserted without escaping.
http::Response login_form(std::string_view notice_html) {
  return {.status = 401,
          .headers = {{"Content-Type", "text/html; charset=utf-8"},
                      {"WWW-Authenticate", "Bearer"},
                      {"Cache-Control", "no-store"},
                      {"X-Content-Type-Options", "nosniff"},
                      {"Content-Security-Policy",
                       "default-src 'none'; style-src 'self'; img-src data:; base-uri 'none'; "
                       "form-action 'self'; frame-ancestors 'none'"}},
          .body = std::string(login_form_prefix).append(notice_html).append(login_form_suffix)};
}

// Returns a hint on why the session cookie may be missing. Browsers send Sec-Fetch-Site only where
// they also keep Secure cookies: over TLS and on localhost. They withhold a SameSite=Strict cookie
// when the user follows a link from another site.
std::string_view login_hint(const http::Request& request) {
  const std::string* site = request.header("sec-fetch-site");
  if (site == nullptr) {
    return "Login sessions require HTTPS, except on localhost.";
  }
  return *site == "cross-site" ? R"(Logged in already? <a href="./">Continue to the web UI.</a>)"
                               : "";
}

// Returns the form's "token" field without any whitespace that was pasted along with it.
std::string parse_form_token(const std::string& body) {
  const http::Request form{.query = body};
  std::string token;
  std::istringstream(form.query_value("token").value_or("")) >> token;
  return token;
}

http::Response redirect_to_ui(const std::string& cookie) {
  http::Response response{.status = 303,
                          .headers = {{"Location", "./"}, {"Cache-Control", "no-store"}}};
  if (!cookie.empty()) {
    response.headers.emplace_back("Set-Cookie", cookie);
  }
  return response;
}

}  // namespace

std::expected<void, http::Response> Server::Impl::admit(const http::Request& request) {
  if (!authenticator) {
    return {};
  }
  if (request.account->trust() == net::Trust::anonymous) {
    const Identity identity = authenticator->authenticate(request);
    if (identity.permission != Permission::none) {
      request.account->identify(
          identity.name,
          identity.permission == Permission::command ? net::Trust::admin : net::Trust::user);
    }
  }
  const Route& route = find_route(request.path);
  auto permitted = authenticator->require_permission(request, route.path, route.permission);
  if (!permitted && route.path == "/") {
    return std::unexpected(login_form(login_hint(request)));
  }
  return permitted;
}

http::Response Server::Impl::handle_login(const http::Request& request) {
  const std::optional<std::string> cookie =
      authenticator ? authenticator->log_in(request, parse_form_token(request.body)) : "";
  return cookie ? redirect_to_ui(*cookie) : login_form("This token is not valid for the web UI.");
}

http::Response Server::Impl::handle_logout(const http::Request& request) {
  return {.status = 204,
          .headers = authenticator ? http::Headers{{"Set-Cookie", authenticator->log_out(request)}}
                                   : http::Headers()};
}

Identity Server::Impl::authenticate_socket(const http::WebSocket& socket) const {
  return authenticator ? authenticator->authenticate(socket.request())
                       : Identity{.permission = Permission::command};
}

// The web UI reconnects automatically, and the new welcome message lists the features that its new
// permission allows.
void Server::Impl::disconnect_revoked_clients() {
  std::erase_if(ui_clients, [this](const auto& entry) {
    return authenticate_socket(*entry.second.socket) != entry.second.identity;
  });
}

}  // namespace graftd::viz::server
