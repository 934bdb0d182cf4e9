#include "viz/server/authenticator.hpp"

#include "net/base64.hpp"
#include "net/password_hash.hpp"
#include "test/viz/notice_text.hpp"
#include "test/viz/server/fixture.hpp"
#include "viz/server/routes.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <set>

namespace graftd::test {
namespace {

using viz::Gate;
using viz::Right;

struct TokenFile {
  TokenFile() {
    write(line("ada", Right::look) + line("bob", Right::command) + line("logs", Right::send));
  }

  ~TokenFile() { std::filesystem::remove(path); }

  static std::string line(const std::string& name, Right right) {
    return viz::line_of({name, right, sha256("secret-" + name)});
  }

  void write(const std::string& text) const { std::ofstream(path) << text; }

  std::string path = std::filesystem::temp_directory_path() / ("graftd-" + random_secret());
};

struct OwnGate : TokenFile {
  HttpRequest logged_in(const std::string& name) {
    const std::string cookie = gate.log_in({.remote = "10.0.0.1:5"}, "secret-" + name).value();
    return {.headers = {{"cookie", "a=b; " + cookie.substr(0, cookie.find(';')) + "; c=d"}}};
  }

  std::vector<std::string> said;
  Gate gate{path,
            1,
            [this](const graftd::viz::LogNotice& notice) { said.push_back(notice_text(notice)); },
            0};
};

std::string request_to(const viz::Route& route, const std::string& header) {
  std::string text = (route.posted ? "POST " : "GET ") + std::string(route.path) +
                     " HTTP/1.1\r\nHost: localhost\r\n" + header + "\r\n";
  if (route.path == "/ws") {
    text +=
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
  }
  return text + (route.posted ? "Content-Length: 16\r\n\r\ntoken=secret-ada" : "\r\n");
}

unsigned status_at(const Vizor& vizor, const viz::Route& route, const std::string& header) {
  RawClient client(vizor.port);
  client.send(request_to(route, header));
  return status_of(client.answer(true));
}

std::string cookie_of(const Vizor& vizor, const std::string& name) {
  const std::string answer = vizor.post("/login", "token=+secret-" + name);
  REQUIRE(contains(answer, "; Secure; HttpOnly; SameSite=Strict\r\n"));
  const std::size_t begin = answer.find("Cookie: ");
  return answer.substr(begin, answer.find(';', begin) - begin);
}

// Headers, and what each of them opens.
std::map<std::string, std::set<Right>> credentials_for(const Vizor& vizor) {
  const std::string bearer = "Authorization: Bearer ";
  const std::string basic = "Authorization: Basic ";
  return {{"Accept: */*", {}},
          {bearer, {}},
          {bearer + "wrong", {}},
          {bearer + sha256("secret-bob"), {}},
          {basic + "!", {}},
          {basic + encode_base64(":"), {}},
          {basic + encode_base64("bob:secret-ada"), {}},
          {"Cookie: graftd_vizor_0=", {}},
          {"Cookie: graftd_vizor_0=secret-bob", {}},
          {bearer + "secret-logs", {Right::send}},
          {basic + encode_base64("logs:secret-logs"), {Right::send}},
          {bearer + "secret-ada", {Right::look}},
          {cookie_of(vizor, "ada"), {Right::look}},
          {bearer + "secret-bob", {Right::look, Right::command}},
          {cookie_of(vizor, "bob"), {Right::look, Right::command}}};
}

TEST_CASE("a route needs the right to look, but for these") {
  std::map<Right, std::string> paths;
  for (const viz::Route& route : viz::all_routes()) {
    paths[route.needs] += " " + std::string(route.path);
    CHECK(&viz::route_of(route.path) == &route);
  }
  CHECK(paths[Right::none] == " /livez /style.css /login /logout");
  CHECK(paths[Right::send] == " /log /ingest");
  CHECK(paths[Right::command] == " /api/command");
  for (const char* path : {"", "*", "/livez/../api/events", "//log", "/style.css/", "/new"}) {
    CHECK(viz::route_of(path).needs == Right::look);
  }
}

TEST_CASE("every route answers who has its right as an open vizor does, and refuses the others") {
  const TokenFile file;
  const auto carry_out = [](const viz::CommandLine&) { return viz::CommandOutcome(); };
  const Vizor open({.carry_out = carry_out});
  const Vizor closed({.token_file = file.path, .carry_out = carry_out});
  for (const viz::Route& route : viz::all_routes()) {
    const unsigned usual = status_at(open, route, "Accept: */*");
    REQUIRE(std::set<unsigned>{101, 200, 204, 303, 400, 404, 422}.contains(usual));
    for (const auto& one : credentials_for(closed)) {
      INFO(std::string(route.path), " with ", one.first);
      const bool may = route.needs == Right::none || one.second.contains(route.needs);
      const unsigned refusal = one.second.empty() || route.path == "/" ? 401 : 403;
      CHECK(status_at(closed, route, one.first) == (may ? usual : refusal));
    }
  }
  CHECK(status_of(closed.post("/login", "token=secret-logs")) == 401);
  CHECK(status_of(closed.post("/login", "%")) == 401);
}

TEST_CASE_FIXTURE(OwnGate, "a member's certificate sends events, and no certificate does more") {
  for (const viz::Route& route : viz::all_routes()) {
    for (const bool member : {false, true}) {
      const HttpRequest request{.certified = std::make_shared<Certified>(Certified{"bob", member})};
      const bool may = route.needs == Right::none || (member && route.needs == Right::send);
      CHECK(gate.refuse(request, route.path, route.needs).has_value() != may);
    }
  }
}

TEST_CASE("a revoked token ends its WebSocket") {
  const TokenFile file;
  const Vizor vizor({.token_file = file.path});
  RawClient page(vizor.port);
  page.send(request_to(viz::route_of("/ws"), cookie_of(vizor, "ada")));
  REQUIRE(status_of(page.answer(true)) == 101);
  file.write("");
  CHECK(page.receive(1) == "\x88");  // the frame that closes
}

TEST_CASE_FIXTURE(OwnGate, "a login ends") {
  const HttpRequest ada = logged_in("ada");
  gate.advance(0);
  REQUIRE(gate.identify(ada).name == "ada");
  std::int64_t now_us = Gate::read_every_us;
  SUBCASE("when it is told to") { gate.log_out(ada); }
  SUBCASE("in time") { now_us = Gate::login_lasts_us; }
  SUBCASE("with a new token of that name") {
    write(viz::line_of({"ada", Right::look, sha256("x")}));
  }
  SUBCASE("with the file") { std::filesystem::remove(path); }
  SUBCASE("when its token has too many, which ends nobody else's") {
    const HttpRequest bob = logged_in("bob");
    for (std::size_t i = 0; i < 2 * Gate::logins_max; ++i) {
      logged_in("ada");
    }
    CHECK(gate.identify(bob).name == "bob");
  }
  CHECK(gate.advance(now_us));
  CHECK(gate.identify(ada).right == Right::none);
}

TEST_CASE_FIXTURE(OwnGate, "a wrong line is told by its number, and the others count") {
  write("# people\nbob view secret-bob\n" + line("ada", Right::look));
  gate.advance(Gate::read_every_us);
  CHECK(said.back().ends_with(" line=2 hint=use NAME PERMISSION SHA256"));
  CHECK(said.at(said.size() - 2).ends_with(" count=1"));
  CHECK(gate.log_in({}, "secret-ada"));
  CHECK_FALSE(gate.log_in({}, "secret-bob"));
}

TEST_CASE_FIXTURE(OwnGate, "a flood of refusals is counted, and hides no login") {
  said.clear();
  for (int i = 0; i < 1000; ++i) {
    gate.log_in({.remote = "10.0.0.9:5"}, "guess");
  }
  CHECK(said.size() == Gate::lines_per_minute_max);
  CHECK(said.back() == "audit: request denied who=unauthenticated from=10.0.0.9:5 what=/login");
  logged_in("ada");
  CHECK(said.back() == "audit: request allowed who=ada from=10.0.0.1:5 what=/login");
  gate.advance(60'000'000);
  CHECK(said.back() == "audit: lines suppressed in the last minute denied=940 allowed=0");
  CHECK(gate.refusals() == 1000);
}

}  // namespace
}  // namespace graftd::test
