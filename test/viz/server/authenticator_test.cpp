#include "viz/server/authenticator.hpp"

#include "net/auth/password_hash.hpp"
#include "net/encoding/base64.hpp"
#include "test/viz/notice_text.hpp"
#include "test/viz/server/fixture.hpp"
#include "viz/server/routes.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <set>

// Tests vizor's tokens, login sessions, per-route permissions and audit log.

using namespace graftd::viz::server;

namespace graftd::test {
namespace {

// A temporary token file with the tokens "ada" (view), "bob" (command) and "logs" (ingest). The
// secret of each is "secret-NAME".
struct TokenFile {
  TokenFile() {
    write(line("ada", Permission::view) + line("bob", Permission::command) +
          line("logs", Permission::ingest));
  }

  ~TokenFile() { std::filesystem::remove(path); }

  static std::string line(const std::string& name, Permission permission) {
    return format_token_line({name, permission, net::sha256("secret-" + name)});
  }

  void write(const std::string& text) const { std::ofstream(path) << text; }

  std::string path = std::filesystem::temp_directory_path() / ("graftd-" + net::random_secret());
};

// An Authenticator that reads the TokenFile and collects its log output in `log_lines`.
struct AuthenticatorFixture : TokenFile {
  // Logs in as `name` and returns a request that carries the session cookie among other cookies.
  http::Request logged_in_request(const std::string& name) {
    const std::string cookie =
        authenticator.log_in({.remote = "10.0.0.1:5"}, "secret-" + name).value();
    return {.headers = {{"cookie", "a=b; " + cookie.substr(0, cookie.find(';')) + "; c=d"}}};
  }

  std::vector<std::string> log_lines;
  Authenticator authenticator{
      path,
      1,
      [this](const viz::LogNotice& notice) { log_lines.push_back(viz::notice_text(notice)); },
      0};
};

std::string format_request(const Route& route, const std::string& header) {
  std::string text = (route.is_post ? "POST " : "GET ") + std::string(route.path) +
                     " HTTP/1.1\r\nHost: localhost\r\n" + header + "\r\n";
  if (route.path == "/ws") {
    text +=
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
  }
  return text + (route.is_post ? "Content-Length: 16\r\n\r\ntoken=secret-ada" : "\r\n");
}

unsigned request_status(const TestServer& server, const Route& route, const std::string& header) {
  RawClient client(server.port);
  client.send(format_request(route, header));
  return status_of(client.read_response(true));
}

// Logs in as `name` and returns the session's Cookie header line.
std::string login_cookie(const TestServer& server, const std::string& name) {
  const std::string response = server.post("/login", "token=+secret-" + name);
  REQUIRE(contains(response, "; Secure; HttpOnly; SameSite=Strict\r\n"));
  const std::size_t begin = response.find("Cookie: ");
  return response.substr(begin, response.find(';', begin) - begin);
}

// Returns valid and invalid credential header lines, each with the permissions that it grants.
std::map<std::string, std::set<Permission>> credentials_for(const TestServer& server) {
  const std::string bearer = "Authorization: Bearer ";
  const std::string basic = "Authorization: Basic ";
  return {{"Accept: */*", {}},
          {bearer, {}},
          {bearer + "wrong", {}},
          {bearer + net::sha256("secret-bob"), {}},
          {basic + "!", {}},
          {basic + net::encode_base64(":"), {}},
          {basic + net::encode_base64("bob:secret-ada"), {}},
          {"Cookie: graftd_vizor_0=", {}},
          {"Cookie: graftd_vizor_0=secret-bob", {}},
          {bearer + "secret-logs", {Permission::ingest}},
          {basic + net::encode_base64("logs:secret-logs"), {Permission::ingest}},
          {bearer + "secret-ada", {Permission::view}},
          {login_cookie(server, "ada"), {Permission::view}},
          {bearer + "secret-bob", {Permission::view, Permission::command}},
          {login_cookie(server, "bob"), {Permission::view, Permission::command}}};
}

TEST_CASE("every route requires the view permission, with these exceptions") {
  std::map<Permission, std::string> paths;
  for (const Route& route : all_routes()) {
    paths[route.permission] += " " + std::string(route.path);
    CHECK(&find_route(route.path) == &route);
  }
  CHECK(paths[Permission::none] == " /livez /style.css /login /logout");
  CHECK(paths[Permission::ingest] == " /log /ingest");
  CHECK(paths[Permission::command] == " /api/command");
  for (const char* path : {"",
                           "*",
                           "/livez/../api/events",
                           "//log",
                           "/style.css/",
                           "/lessons.html",
                           "/api/lessons/replay",
                           "/new"}) {
    CHECK(find_route(path).permission == Permission::view);
  }
}

TEST_CASE("every route serves authorized clients as it does without auth, and denies others") {
  const TokenFile file;
  const auto run_command = [](const CommandLine&, const auto&) { return CommandResult(); };
  const TestServer without_auth({.run_command = run_command});
  const TestServer with_auth({.token_file = file.path, .run_command = run_command});
  for (const Route& route : all_routes()) {
    const unsigned allowed_status = request_status(without_auth, route, "Accept: */*");
    REQUIRE(std::set<unsigned>{101, 200, 204, 303, 400, 404, 422}.contains(allowed_status));
    for (const auto& credential : credentials_for(with_auth)) {
      INFO(std::string(route.path), " with ", credential.first);
      const bool allowed =
          route.permission == Permission::none || credential.second.contains(route.permission);
      const unsigned denied_status = credential.second.empty() || route.path == "/" ? 401 : 403;
      CHECK(request_status(with_auth, route, credential.first) ==
            (allowed ? allowed_status : denied_status));
    }
  }
  CHECK(status_of(with_auth.post("/login", "token=secret-logs")) == 401);
  CHECK(status_of(with_auth.post("/login", "%")) == 401);
}

TEST_CASE_FIXTURE(AuthenticatorFixture,
                  "a member certificate permits ingestion, and no certificate permits more") {
  for (const Route& route : all_routes()) {
    for (const bool is_member : {false, true}) {
      const http::Request request{.peer_identity = std::make_shared<net::PeerIdentity>(
                                      net::PeerIdentity{"bob", is_member})};
      const bool allowed = route.permission == Permission::none ||
                           (is_member && route.permission == Permission::ingest);
      CHECK(authenticator.require_permission(request, route.path, route.permission).has_value() ==
            allowed);
    }
  }
}

TEST_CASE("revoking a token closes its WebSocket") {
  const TokenFile file;
  const TestServer server({.token_file = file.path});
  RawClient ui_client(server.port);
  ui_client.send(format_request(find_route("/ws"), login_cookie(server, "ada")));
  REQUIRE(status_of(ui_client.read_response(true)) == 101);
  file.write("");
  CHECK(ui_client.receive(1) == "\x88");  // the first byte of a close frame
}

TEST_CASE_FIXTURE(AuthenticatorFixture, "a login session becomes invalid") {
  const http::Request ada = logged_in_request("ada");
  authenticator.tick(0);
  REQUIRE(authenticator.authenticate(ada).name == "ada");
  std::int64_t now_us = Authenticator::reload_interval_us;
  SUBCASE("on logout") { authenticator.log_out(ada); }
  SUBCASE("when its TTL expires") { now_us = Authenticator::session_ttl_us; }
  SUBCASE("when its token is replaced by one with the same name") {
    write(format_token_line({"ada", Permission::view, net::sha256("x")}));
  }
  SUBCASE("when the token file is deleted") { std::filesystem::remove(path); }
  SUBCASE("when its token has too many sessions, without affecting other tokens") {
    const http::Request bob = logged_in_request("bob");
    for (std::size_t i = 0; i < 2 * Authenticator::sessions_per_token_max; ++i) {
      logged_in_request("ada");
    }
    CHECK(authenticator.authenticate(bob).name == "bob");
  }
  CHECK(authenticator.tick(now_us));
  CHECK(authenticator.authenticate(ada).permission == Permission::none);
}

TEST_CASE_FIXTURE(AuthenticatorFixture,
                  "an invalid token line is logged by line number, and valid lines still apply") {
  write("# people\nbob view secret-bob\n" + line("ada", Permission::view));
  authenticator.tick(Authenticator::reload_interval_us);
  CHECK(log_lines.back().ends_with(" line=2 hint=use NAME PERMISSION SHA256"));
  CHECK(log_lines.at(log_lines.size() - 2).ends_with(" count=1"));
  CHECK(authenticator.log_in({}, "secret-ada"));
  CHECK_FALSE(authenticator.log_in({}, "secret-bob"));
}

TEST_CASE_FIXTURE(AuthenticatorFixture, "a flood of denials is summarized and hides no login") {
  log_lines.clear();
  for (int i = 0; i < 1000; ++i) {
    authenticator.log_in({.remote = "10.0.0.9:5"}, "guess");
  }
  CHECK(log_lines.size() == Authenticator::audit_lines_per_minute_max);
  CHECK(log_lines.back() ==
        "audit: request denied who=unauthenticated from=10.0.0.9:5 what=/login");
  logged_in_request("ada");
  CHECK(log_lines.back() == "audit: request allowed who=ada from=10.0.0.1:5 what=/login");
  authenticator.tick(60'000'000);
  CHECK(log_lines.back() == "audit: lines suppressed in the last minute denied=940 allowed=0");
  CHECK(authenticator.denied_count() == 1000);
}

TEST_CASE("the session cookie is named after the bound port") {
  const TokenFile tokens;
  Options options;
  options.token_file = tokens.path;
  const TestServer server(options);
  const std::string response = server.post("/login", "token=secret-ada");
  CHECK(response.find("graftd_vizor_" + std::to_string(server.port) + "=") != std::string::npos);
}

}  // namespace
}  // namespace graftd::test
