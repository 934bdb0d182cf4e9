#include "cmd/cli/env_typos.hpp"

#include <doctest/doctest.h>

namespace graftd {
namespace {

using Words = std::vector<std::string>;

Manual graftd() {
  const Manual get{.name = "get", .summary = "", .flags = {{.name = "local"}}};
  return {
      .name = "graftd",
      .summary = "",
      .commands = {
          {.name = "node", .summary = "", .flags = {{.name = "haddr"}, {.name = "id"}}},
          {.name = "client", .summary = "", .flags = {{.name = "endpoints"}}, .commands = {get}},
          {.name = "vizor", .summary = "", .flags = {{.name = "addr"}}},
          {.name = "chaos", .summary = "", .flags = {{.name = "dry-run"}}}}};
}

std::string misspelt(const std::string& program, const Words& names, const Words& arguments = {}) {
  const Manual all = graftd();
  return misspelt_variable(*find_command(all, program), graftd, arguments, names);
}

TEST_CASE("a variable that nothing reads is told of with the name that was meant") {
  CHECK(misspelt("node", {"GRAFTD_HADR"}) ==
        "GRAFTD_HADR is set but not recognized; did you mean GRAFTD_HADDR?");
  CHECK(misspelt("client", {"GRAFTD_ENDPOINT"}).ends_with("GRAFTD_ENDPOINTS?"));
  CHECK(misspelt("client", {"GRAFTD_LOCL"}).ends_with("GRAFTD_LOCAL?"));
  CHECK(misspelt("chaos", {"GRAFTD_CHAOS_DRYRUN"}).ends_with("GRAFTD_CHAOS_DRY_RUN?"));
}

TEST_CASE("what belongs to another program, or changes nothing, is left alone") {
  CHECK(misspelt("node", {"GRAFTD_ADDR", "GRAFTD_ENDPOINT", "GRAFTD_", "HADR", "PATH"}).empty());
  CHECK(misspelt("node", {"GRAFTD_HADR", "GRAFTD_HADDR"}).empty());
  CHECK(misspelt("node", {"GRAFTD_HADR"}, {"-id", "a", "--haddr=x"}).empty());
  CHECK(misspelt("chaos", {"GRAFTD_CHAOS_DRYRUN"}, {"-dry-run"}).empty());
}

}  // namespace
}  // namespace graftd
