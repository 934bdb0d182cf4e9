#include "cmd/vizor/tail_targets.hpp"

#include "cmd/cli/usage_error.hpp"
#include "cmd/vizor/vizor.hpp"
#include "test/cmd/command_line.hpp"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

// Tests vizor's -tail flag, which follows log files.

using namespace graftd::vizor;
using namespace graftd;

namespace {

std::string tail_error(const std::vector<std::string>& values) {
  try {
    parse_tail_targets(values);
  } catch (const cli::UsageError& error) {
    return error.what();
  }
  return {};
}

}  // namespace

TEST_CASE("a followed file belongs to the node in its file name, unless NODE= is given") {
  const auto targets =
      parse_tail_targets({"logs/node0.log", "n1=/var/log/consul.log", "/a=b/node2.jsonl", "-"});
  CHECK(targets == std::vector<viz::sources::TailTarget>{{"logs/node0.log", "node0"},
                                                         {"/var/log/consul.log", "n1"},
                                                         {"/a=b/node2.jsonl", "node2"},
                                                         {"-", "stdin"}});
  CHECK(parse_tail_targets({"n1=-"}) == std::vector<viz::sources::TailTarget>{{"-", "n1"}});
}

TEST_CASE("invalid -tail values, such as two files with one node name, are rejected") {
  CHECK(tail_error({"/a/consul.log", "/b/consul.log"}) ==
        "-tail: /a/consul.log and /b/consul.log would both be node \"consul\"; name them: -tail "
        "n1=/a/consul.log -tail n2=/b/consul.log");
  CHECK(tail_error({"a=-", "b=-"}) == "-tail: - is given twice");
  CHECK(tail_error({"n1="}) == "-tail: \"n1=\" is incomplete; use NODE=FILE or FILE");
  CHECK(tail_error({""}) == "-tail: specify a file, or - for standard input");
  CHECK(tail_error(std::vector<std::string>(65, "x")) ==
        "-tail: vizor can follow at most 64 files");
}

TEST_CASE("-tail can be repeated with serve, and is rejected with replay") {
  const auto parse = [](const std::vector<std::string>& arguments) {
    return parse_options_for<ServeConfig>(declare_vizor, "vizor", arguments);
  };
  CHECK(parse({"serve", "-tail", "a.log", "-tail=b.log"}).server.tails.size() == 2);
  CHECK(parse({"-tail", "-"}).server.tails.at(0).path == "-");
  CHECK_THROWS_WITH_AS(parse({"replay", "run.ndjson", "-tail", "a.log"}),
                       "-tail: cannot be used with replay; follow files with vizor serve",
                       cli::UsageError);
}
