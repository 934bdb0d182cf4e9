#include "net/api/not_found_hints.hpp"

#include "test/net/api/fixture.hpp"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

bool is_there(const std::string& path) {
  const auto read = read_api(request_of("TRACE", path), {});
  return std::get<HttpResponse>(read).status == 405;
}

// The paths that a sentence names.
std::vector<std::string> paths_in(std::string_view sentence) {
  std::vector<std::string> paths;
  for (std::size_t at = sentence.find(" /"); at != std::string_view::npos;
       at = sentence.find(" /", at + 1)) {
    const std::string_view rest = sentence.substr(at + 1);
    paths.emplace_back(rest.substr(0, rest.find_first_of(" ,;:")));
  }
  return paths;
}

}  // namespace

TEST_CASE("who asks for what others have is told how it is done here") {
  const std::array<std::pair<const char*, const char*>, 16> rows = {{
      {"/", "/v1/status for its status"},
      {"/health", "use /livez for liveness and /readyz for readiness"},
      {"/healthz/", "/livez"},
      {"/Ready", "/readyz"},
      {"/status", "/v1/status"},
      {"/v1/status/leader", "/v1/leader"},
      {"/v1/status/peers", "/v1/members"},
      {"/v1/agent/members", "/v1/members"},
      {"/v1/agent/service/register", "has no service catalog"},
      {"/kv/colour", "/v1/kv/NAME"},
      {"/keys/colour", "/v1/kv/NAME"},
      {"/v2/keys/colour", "/v1/kv/NAME"},
      {"/v2/members", "/v1/members"},
      {"/db/query", "does not support SQL"},
      {"/api/story", "`graftd vizor` serves that path"},
      {"/livez/", "write it as /livez"},
  }};
  for (const auto& [typed, here] : rows) {
    const std::string path(typed);  // clang 14 captures no structured binding
    CAPTURE(path);
    const auto read = read_api(request_of("GET", path), {});
    const auto* refusal = std::get_if<HttpResponse>(&read);
    REQUIRE(refusal != nullptr);
    CHECK(refusal->status == 404);
    const std::string message(error_of(*refusal).at("message").as_string());
    CHECK(message.starts_with("no endpoint at " + path + "; "));
    CHECK_MESSAGE(message.find(here) != std::string::npos, message);
  }
}

TEST_CASE("what nobody has is answered with all that there is") {
  const std::string all = nothing_at("/colour");
  CHECK(paths_in(all).size() > 10);
  for (const std::string& path : paths_in(all)) {
    CHECK_MESSAGE((path == "/colour" || is_there(path)), path);
  }
}

TEST_CASE("habits lead to paths that are there, from paths that are not") {
  for (const PathHabit& habit : path_habits()) {
    CAPTURE(habit.typed);
    std::string typed(habit.typed);
    if (typed.ends_with('*')) {
      typed.pop_back();
    }
    CHECK_FALSE(is_there(typed));
    for (const std::string& path : paths_in(" " + std::string(habit.here))) {
      CHECK_MESSAGE(is_there(path), path);
    }
  }
}
