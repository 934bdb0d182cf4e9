#include "cmd/subcommands.hpp"
#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

using namespace graftd::restore;
using namespace graftd;

TEST_CASE("restore refuses what it cannot carry out before it touches a directory") {
  CHECK_THROWS_AS(command_output(add_restore_command, {"restore"}), cli::UsageError);
  CHECK_THROWS_AS(command_output(add_restore_command, {"restore", "-id", "node0"}),
                  cli::UsageError);
  CHECK_THROWS_AS(
      command_output(add_restore_command, {"restore", "-strange", "store.backup", "/nowhere"}),
      cli::UsageError);
}
