#include "cmd/cli/parsing/hints.hpp"

#include "cmd/cli/parsing/command_line.hpp"
#include "test/cmd/cli/fixture.hpp"

#include <doctest/doctest.h>

// Tests the "did you mean" hints for unknown commands, flags and environment variables.

namespace graftd::cli {
namespace {

TEST_CASE("a typo is one letter, or two in a long word") {
  CHECK(nearest_name("stauts", {"put", "status"}) == "status");
  CHECK(nearest_name("gte", {"put", "get"}) == "get");
  CHECK(nearest_name("enpoint", {"endpoints"}) == "endpoints");
  for (const char* typo : {"xyz", "x", "2s", "user", "lease", "leave", "port"}) {
    CAPTURE(typo);
    CHECK(nearest_name(typo, {"put", "get", "set", "o", "ls", "leader", "host"}).empty());
  }
}

TEST_CASE("an unknown command gets the nearest name or the list of commands") {
  CHECK(usage_error({"ndoe"}) == "unknown command \"ndoe\"; did you mean `graftd node`?");
  CHECK(usage_error({"SET", "a", "b"}).ends_with("`graftd client put`?"));
  CHECK(usage_error({"client", "member", "list"}).ends_with("`graftd client members`?"));
  CHECK(usage_error({"client", "server"}).ends_with("the commands are put, get and members"));
  CHECK(usage_error({""}).ends_with("the commands are node and client"));
}

TEST_CASE("an unknown flag gets the nearest name, but no dangerous guess") {
  CHECK(usage_error({"node", "-idd", "x"}) == "unknown flag -idd; did you mean -id?");
  CHECK(usage_error({"node", "---id", "x"}) == "unknown flag ---id; did you mean -id?");
  CHECK(usage_error({"node", "--heartbeet=1s"}) ==
        "unknown flag --heartbeet; did you mean -heartbeat?");
  CHECK(usage_error({"client", "--name=x"}).ends_with("write -- before it"));
  CHECK(usage_error({"node", "-chao"}) ==
        "unknown flag -chao; if it is not a flag, write -- before it");
}

// Returns the usage error when `args` runs with environment variables of these names, or an empty
// string if there is none.
std::string variable_error(const Args& args, const Args& variables) {
  Command graftd({.name = "graftd"});
  Sample sample;
  declare_sample(graftd, sample);
  CommandLine line(graftd, empty_environment);
  std::stringstream unused;
  line.parse(args, {.in = unused, .out = unused, .err = unused});
  try {
    reject_misspelled_variables(line.command(), variables);
  } catch (const UsageError& error) {
    return error.what();
  }
  return "";
}

TEST_CASE("a misspelled variable is rejected with the name that was meant") {
  CHECK(variable_error({"node"}, {"GRAFTD_HADR"}) ==
        "GRAFTD_HADR is set but not recognized; did you mean GRAFTD_HADDR?");
  CHECK(variable_error({"client", "put"}, {"GRAFTD_ENDPOINT"}).ends_with("GRAFTD_ENDPOINTS?"));
  CHECK(variable_error({"client", "get"}, {"GRAFTD_LOCL"}).ends_with("GRAFTD_LOCAL?"));
}

TEST_CASE("a variable that belongs to another program or would change nothing is accepted") {
  CHECK(variable_error({"node"}, {"GRAFTD_LOCAL", "GRAFTD_ENDPOINT", "GRAFTD_", "HADR"}).empty());
  CHECK(variable_error({"node"}, {"GRAFTD_HADR", "GRAFTD_HADDR"}).empty());
  CHECK(variable_error({"node", "--haddr=x"}, {"GRAFTD_HADR"}).empty());
}

}  // namespace
}  // namespace graftd::cli
