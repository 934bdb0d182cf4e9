#include "cmd/vizor/explain.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/subcommands.hpp"
#include "test/cmd/command_line.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd::test {
namespace {

std::string line_at(const std::string& clock, const std::string& message) {
  return R"({"level":"info","ts":"2026-12-18T)" + clock +
         R"(Z","caller":"raft/raft.go:1","msg":")" + message + "\"}\n";
}

// A member that saw its leader go, and took over.
std::string log_of(const Scratch& scratch, bool changes) {
  std::ofstream file(scratch / "node0.log");
  file << line_at("21:17:00.000", "aa became follower at term 2")
       << line_at("21:17:00.100", "raft.node: aa elected leader bb at term 2")
       << line_at("21:17:01.000", "aa switched to configuration voters=(170 187 204)");
  if (changes) {
    file << line_at("21:17:20.000", "aa became candidate at term 3")
         << line_at("21:17:20.000", "raft.node: aa lost leader bb at term 3")
         << line_at("21:17:20.010", "aa received MsgVoteResp from cc at term 3")
         << line_at("21:17:20.010", "aa became leader at term 3")
         << line_at("21:17:20.010", "raft.node: aa elected leader aa at term 3");
  }
  return scratch / "node0.log";
}

std::string explained(const std::vector<std::string>& arguments) {
  std::ostringstream out;
  CHECK(run_words(add_vizor_command, {"vizor", "explain"}, arguments, out) == 0);
  return out.str();
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("explain prints one object a line and incident, and nothing without one") {
  const Scratch scratch;
  const std::string json = explained({"-o", "json", log_of(scratch, true)});
  CHECK(std::count(json.begin(), json.end(), '\n') == 1);
  CHECK(has(json, R"({"start":"2026-12-18T21:17:20.000Z",)"));
  CHECK(has(json, R"("leader":"node0","term":3,)"));
  CHECK(has(json, R"("certainty":")"));
  CHECK(explained({"-o=json", log_of(scratch, false)}).empty());
}

TEST_CASE("explain says what it read, and what would help") {
  const Scratch scratch;
  const std::string text = explained({log_of(scratch, false)});
  CHECK(has(text, "1 file of etcd, 3 lines, written by node0, from 2026-12-18T21:17:00.000Z"));
  CHECK(has(text, "Missing logs of bb and cc"));
  CHECK(has(text, "No incident"));
  CHECK(has(explained({"-help"}), "Usage: graftd vizor explain"));
}

TEST_CASE("explain says what is wrong with a file") {
  const Scratch scratch;
  std::ofstream(scratch / "noise") << "hello\n";
  std::ostringstream out;
  CHECK_THROWS_AS(run_words(add_vizor_command, {"vizor", "explain"}, {}, out), BadUsage);
  CHECK_THROWS_AS(
      run_words(add_vizor_command, {"vizor", "explain"}, {"-o", "xml", log_of(scratch, true)}, out),
      BadUsage);
  CHECK_THROWS_WITH_AS(run_words(add_vizor_command, {"vizor", "explain"}, {scratch / ""}, out),
                       doctest::Contains("is a directory; pass the log files in it"),
                       std::runtime_error);
  CHECK_THROWS_WITH_AS(
      run_words(add_vizor_command, {"vizor", "explain"}, {scratch / "missing"}, out),
      doctest::Contains("cannot read"),
      std::runtime_error);
  CHECK_THROWS_WITH_AS(run_words(add_vizor_command, {"vizor", "explain"}, {scratch / "noise"}, out),
                       doctest::Contains("no recognized log lines in"),
                       std::runtime_error);
}

TEST_CASE("explain tells what it can when one of the files is missing") {
  const Scratch scratch;
  std::ostringstream out;
  CHECK(run_words(add_vizor_command,
                  {"vizor", "explain"},
                  {scratch / "missing", log_of(scratch, true)},
                  out) == 1);
  CHECK(has(out.str(), "node0 took over"));
}

}  // namespace graftd::test
