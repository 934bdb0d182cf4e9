#include "test/scenarios/script.hpp"

#include "test/scenarios/commands.hpp"

#include <doctest/doctest.h>

// Tests the handling of malformed scenario files.

namespace graftd::scenarios {

TEST_CASE("final commands without an expected output form a block") {
  const Script script = parse_script("cluster n0\n---\nnothing\n\nstatus\n");
  REQUIRE(script.blocks.size() == 2);
  CHECK(script.blocks[1].commands == std::vector<std::string>{"status"});
  CHECK(script.blocks[1].expected.empty());
}

TEST_CASE("a line of whitespace is not a command") {
  CHECK(parse_script("cluster n0\n---\nnothing\n\n  \n").blocks.size() == 1);
  CHECK(Interpreter().run(" \t").empty());
}

}  // namespace graftd::scenarios
