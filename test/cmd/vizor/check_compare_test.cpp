#include "cmd/vizor/check_compare.hpp"

#include "cmd/cli/usage_error.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/vizor/vizor.hpp"
#include "test/cmd/command_line.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// Tests `graftd vizor compare` and the -compare flag of `graftd vizor replay`.

using namespace graftd::vizor;

namespace graftd::test {
namespace {

// Writes an event file in which n1 is elected leader in each term from 1 to `terms`. Returns its
// path.
std::string write_run(const ScratchDirectory& scratch, const std::string& name, int terms) {
  std::ofstream file(scratch / name);
  for (int term = 1; term <= terms; ++term) {
    file << R"({"v":1,"run":"r","node":"n1","inc":1,"seq":)" << term << R"(,"hlc":[)"
         << 1'700'000'000'000'000 + term << R"(,0],"wall":1700000000000000,"type":"role.change",)"
         << R"("term":)" << term << R"(,"d":{"from":"candidate","to":"leader","votes":["n1"]}})"
         << "\n";
  }
  return scratch / name;
}

struct CompareResult {
  int exit_code = 0;
  std::string output;
};

CompareResult compare_files(const std::vector<std::string>& arguments) {
  std::ostringstream out;
  const int exit_code = run_command_line(add_vizor_command, {"vizor", "compare"}, arguments, out);
  return {exit_code, out.str()};
}

ServeConfig parse_replay_args(const std::vector<std::string>& arguments) {
  return parse_options_for<ServeConfig>(declare_vizor, "vizor", arguments);
}

}  // namespace

TEST_CASE("compare exits with 0 for runs with the same history, and with 1 otherwise") {
  const ScratchDirectory scratch;
  const std::string two = write_run(scratch, "two", 2);
  const std::string three = write_run(scratch, "three", 3);
  CHECK(compare_files({two, two}).exit_code == 0);
  const CompareResult differs = compare_files({two, three});
  CHECK(differs.exit_code == 1);
  CHECK(differs.output.find("leaders: differ after the first 2") != std::string::npos);
  CHECK(differs.output.find("n1 in term 3, +0.000 s (n1/1/3)") != std::string::npos);
  const CompareResult json = compare_files({two, three, "-json"});
  CHECK(json.exit_code == 1);
  CHECK(json.output.starts_with("{\"names\":[\""));
  CHECK(compare_files({"-help"}).output.find("Usage: graftd vizor compare") != std::string::npos);
}

TEST_CASE("compare names a file that is empty or unreadable") {
  const ScratchDirectory scratch;
  const std::string two = write_run(scratch, "two", 2);
  const std::string empty = write_run(scratch, "empty", 0);
  CHECK_THROWS_AS(compare_files({two}), cli::UsageError);
  CHECK_THROWS_AS(compare_files({two, two, two}), cli::UsageError);
  CHECK_THROWS_WITH_AS(compare_files({two, empty}),
                       ("no events found in " + empty +
                        "; vizor compare expects the output of `graftd node -events FILE`")
                           .c_str(),
                       std::runtime_error);
  CHECK_THROWS_WITH_AS(
      compare_files({two, scratch / "none"}),
      ("cannot read " + (scratch / "none") + ": No such file or directory").c_str(),
      std::runtime_error);
}

TEST_CASE("-compare is accepted only with replay") {
  CHECK(parse_replay_args({"replay", "a", "-compare", "b"}).compare_file == "b");
  CHECK_THROWS_AS(parse_replay_args({"serve", "-compare", "b"}), cli::UsageError);
}

}  // namespace graftd::test
