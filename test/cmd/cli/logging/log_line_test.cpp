#include "cmd/cli/logging/log_line.hpp"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

// Tests the format of log lines and the detection of the systemd journal.

using namespace graftd::logging;
using namespace graftd;

namespace {

std::string sample_line(Layout style) {
  const Message message{"peer lost",
                        {{"term", std::uint64_t{7}},
                         {"peer", "node1"},
                         {"empty", ""},
                         {"error", "a \"word\"\nand more"}}};
  const std::string body = format_message(message, style.format);
  return format_line(
      style,
      {.level = Level::warn,
       .time = std::chrono::system_clock::time_point(std::chrono::milliseconds(1007)),
       .node = "node0",
       .body = body});
}

}  // namespace

TEST_CASE("a line is a message plus fields, as text, as JSON and for the journal") {
  const std::string text =
      "node0 warning: peer lost term=7 peer=node1 error=\"a \\\"word\\\"\\nand more\"\n";
  CHECK(sample_line({}) == "1970-01-01T00:00:01.007Z " + text);
  CHECK(sample_line({.journal = true}) == "<4>" + text);
  const std::string json =
      R"({"time":"1970-01-01T00:00:01.007Z","level":"warning","node":"node0",)"
      R"("msg":"peer lost","term":7,"peer":"node1","error":"a \"word\"\nand more"})"
      "\n";
  CHECK(sample_line({.format = Format::json}) == json);
  CHECK(sample_line({.format = Format::json, .journal = true}) == "<4>" + json);
}

TEST_CASE("a descriptor is the journal only if its device and inode match JOURNAL_STREAM") {
  std::array<int, 2> pipe_ends{};
  REQUIRE(::pipe(pipe_ends.data()) == 0);

  struct stat info{};

  REQUIRE(::fstat(pipe_ends[1], &info) == 0);
  const std::string stream = std::to_string(info.st_dev) + ":" + std::to_string(info.st_ino);
  CHECK(is_journal_stream(pipe_ends[1], stream));
  CHECK_FALSE(is_journal_stream(pipe_ends[1], stream + "1"));
  CHECK_FALSE(is_journal_stream(pipe_ends[1], std::nullopt));
  CHECK_FALSE(is_journal_stream(pipe_ends[1], ""));
  ::close(pipe_ends[0]);
  ::close(pipe_ends[1]);
  CHECK_FALSE(is_journal_stream(pipe_ends[1], stream));
}

TEST_CASE("a long value is shortened so that a JSON line fits into one write to a pipe") {
  const Message message{"failed", {{"error", std::string(100'000, '\n')}, {"peer", "node1"}}};
  const std::string body = format_message(message, Format::json);
  const std::string node(64, 'n');
  const std::string line =
      format_line({.format = Format::json, .journal = true},
                  {.level = Level::warn, .time = {}, .node = node, .body = body});
  CHECK(line.size() <= 4096);
  CHECK(line.ends_with("...\",\"peer\":\"node1\"}\n"));
}
