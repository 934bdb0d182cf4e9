#include "cmd/vizor/explain.hpp"

#include "cmd/cli/usage_error.hpp"
#include "cmd/subcommands.hpp"
#include "test/cmd/command_line.hpp"
#include "test/store/scratch.hpp"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

// Tests `graftd vizor explain`, which finds incidents in log files.

using namespace graftd::vizor;

namespace graftd::test {
namespace {

std::string etcd_log_line(const std::string& clock, const std::string& message) {
  return R"({"level":"info","ts":"2026-12-18T)" + clock +
         R"(Z","caller":"raft/raft.go:1","msg":")" + message + "\"}\n";
}

// Writes the etcd log of a follower and returns its path. If `leader_changes` is true, the follower
// loses its leader and is elected.
std::string write_log(const ScratchDirectory& scratch, bool leader_changes) {
  std::ofstream file(scratch / "node0.log");
  file << etcd_log_line("21:17:00.000", "aa became follower at term 2")
       << etcd_log_line("21:17:00.100", "raft.node: aa elected leader bb at term 2")
       << etcd_log_line("21:17:01.000", "aa switched to configuration voters=(170 187 204)");
  if (leader_changes) {
    file << etcd_log_line("21:17:20.000", "aa became candidate at term 3")
         << etcd_log_line("21:17:20.000", "raft.node: aa lost leader bb at term 3")
         << etcd_log_line("21:17:20.010", "aa received MsgVoteResp from cc at term 3")
         << etcd_log_line("21:17:20.010", "aa became leader at term 3")
         << etcd_log_line("21:17:20.010", "raft.node: aa elected leader aa at term 3");
  }
  return scratch / "node0.log";
}

std::string explain_output(const std::vector<std::string>& arguments) {
  std::ostringstream out;
  CHECK(run_command_line(add_vizor_command, {"vizor", "explain"}, arguments, out) == 0);
  return out.str();
}

bool contains_text(const std::string& text, const std::string& substring) {
  return text.find(substring) != std::string::npos;
}

}  // namespace

TEST_CASE("explain -o json prints one line per incident, and nothing if there is none") {
  const ScratchDirectory scratch;
  const std::string json = explain_output({"-o", "json", write_log(scratch, true)});
  CHECK(std::count(json.begin(), json.end(), '\n') == 1);
  CHECK(contains_text(json, R"({"type":"incident","start":"2026-12-18T21:17:20.000Z",)"));
  CHECK(contains_text(json, R"("leader":"node0","term":3,)"));
  CHECK(contains_text(json, R"("certainty":")"));
  CHECK(explain_output({"-o=json", write_log(scratch, false)}).empty());
}

TEST_CASE("explain summarizes its input and names the missing logs") {
  const ScratchDirectory scratch;
  const std::string text = explain_output({write_log(scratch, false)});
  CHECK(contains_text(text,
                      "1 file of etcd, 3 lines, written by node0, from 2026-12-18T21:17:00.000Z"));
  CHECK(contains_text(text, "Missing logs of bb and cc"));
  CHECK(contains_text(text, "No incident"));
  CHECK(contains_text(explain_output({"-help"}), "Usage: graftd vizor explain"));
}

TEST_CASE("explain prints findings and other warnings, escaped, instead of no incidents") {
  const ScratchDirectory scratch;
  std::ofstream(scratch / "a.log")
      << "[ERROR] raft: no space left on device\a\n[WARN] odd\a 17\n[WARN] odd\a 18\n";
  const std::string text = explain_output({scratch / "a.log"});
  CHECK(contains_text(text, "critical disk-full: a could not write"));
  CHECK(contains_text(text, "2 x a: odd\\u0007 *"));
  CHECK_FALSE(contains_text(text, "\a"));
  CHECK_FALSE(contains_text(text, "No incident"));
  const std::string json = explain_output({"-o", "json", scratch / "a.log"});
  CHECK(
      json.starts_with(R"({"type":"finding","start":null,"end":null,"members":["a"],"count":1,)"));
  CHECK(contains_text(json, R"("cause":"disk-full")"));
  CHECK(contains_text(json, R"({"type":"warning",)"));
}

TEST_CASE("explain reports invalid arguments and unusable files") {
  const ScratchDirectory scratch;
  std::ofstream(scratch / "noise") << "hello\n";
  std::ostringstream out;
  CHECK_THROWS_AS(run_command_line(add_vizor_command, {"vizor", "explain"}, {}, out),
                  cli::UsageError);
  CHECK_THROWS_AS(
      run_command_line(
          add_vizor_command, {"vizor", "explain"}, {"-o", "xml", write_log(scratch, true)}, out),
      cli::UsageError);
  CHECK_THROWS_WITH_AS(
      run_command_line(add_vizor_command, {"vizor", "explain"}, {scratch / ""}, out),
      doctest::Contains("is a directory; pass the log files in it"),
      std::runtime_error);
  CHECK_THROWS_WITH_AS(
      run_command_line(add_vizor_command, {"vizor", "explain"}, {scratch / "missing"}, out),
      doctest::Contains("cannot read"),
      std::runtime_error);
  CHECK_THROWS_WITH_AS(
      run_command_line(add_vizor_command, {"vizor", "explain"}, {scratch / "noise"}, out),
      doctest::Contains("no recognized log lines in"),
      std::runtime_error);
}

TEST_CASE("explain analyzes the other files when one file is missing") {
  const ScratchDirectory scratch;
  std::ostringstream out;
  CHECK(run_command_line(add_vizor_command,
                         {"vizor", "explain"},
                         {scratch / "missing", write_log(scratch, true)},
                         out) == 1);
  CHECK(contains_text(out.str(), "node0 took over"));
}

TEST_CASE("explain counts thousands of similar incidents and shows a few of them") {
  const ScratchDirectory scratch;
  std::ofstream file(scratch / "node0.log");
  for (int i = 0; i <= 2500; ++i) {
    const std::string clock = fmt::format("{:02}:{:02}:{:02}", i / 180, i / 3 % 60, i % 3 * 20);
    file << etcd_log_line(clock, fmt::format("aa became candidate at term {}", i + 2))
         << etcd_log_line(clock, fmt::format("aa became leader at term {}", i + 2));
  }
  file.close();
  const std::string text = explain_output({scratch / "node0.log"});
  CHECK(contains_text(text, "2500 x leader-lost of node0: unknown (2000), not examined (500)\n"));
  CHECK(contains_text(text, "13:53:20 node0"));
  CHECK(std::count(text.begin(), text.end(), '\n') < 50);
}

}  // namespace graftd::test
