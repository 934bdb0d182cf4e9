#include "net/rest/not_found_hints.hpp"

#include "test/net/rest/fixture.hpp"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Tests the hints in 404 responses.

using namespace graftd::rest;
using namespace graftd;
using namespace graftd::test;

namespace {

// Returns true if `path` has a route. No route allows TRACE, so a known path yields 405.
bool route_exists(const std::string& path) {
  return expect_rejection(make_request("TRACE", path)).status == 405;
}

// Returns the URL paths that `message` mentions.
std::vector<std::string> extract_paths(std::string_view message) {
  std::vector<std::string> paths;
  for (std::size_t pos = message.find(" /"); pos != std::string_view::npos;
       pos = message.find(" /", pos + 1)) {
    const std::string_view rest = message.substr(pos + 1);
    paths.emplace_back(rest.substr(0, rest.find_first_of(" ,;:")));
  }
  return paths;
}

}  // namespace

TEST_CASE("a misspelled path or one of vizor's paths gets a hint") {
  const std::array<std::pair<const char*, const char*>, 3> rows = {{
      {"/", "/v1/status for its status"},
      {"/api/story", "`graftd vizor` serves that path"},
      {"/livez/", "write it as /livez"},
  }};
  for (const auto& [requested, expected_hint] : rows) {
    const std::string path(requested);
    CAPTURE(path);
    const http::Response rejection = expect_rejection(make_request("GET", path));
    CHECK(rejection.status == 404);
    const std::string message(error_json(rejection).at("message").as_string());
    CHECK(message.starts_with("no endpoint at " + path + "; "));
    CHECK_MESSAGE(message.find(expected_hint) != std::string::npos, message);
  }
}

TEST_CASE("an unknown path without a hint gets a list of the existing endpoints") {
  const std::string message = not_found_message("/colour");
  CHECK(extract_paths(message).size() > 10);
  for (const std::string& path : extract_paths(message)) {
    CHECK_MESSAGE((path == "/colour" || route_exists(path)), path);
  }
}
