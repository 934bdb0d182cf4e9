#include "cmd/subcommands.hpp"

#include <doctest/doctest.h>

using namespace graftd;

TEST_CASE("restore refuses what it cannot carry out before it touches a directory") {
  CHECK_THROWS_AS(restore_main({}), BadUsage);
  CHECK_THROWS_AS(restore_main({"-id", "node0"}), BadUsage);
  CHECK_THROWS_AS(restore_main({"-strange", "store.backup", "/nowhere"}), BadUsage);
}
