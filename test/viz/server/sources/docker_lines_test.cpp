#include "viz/server/sources/docker_lines.hpp"

#include "test/viz/server/sources/fake_docker.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

// Tests DockerLogParser, which splits a container's log stream into lines, and DockerLogCursor,
// which skips the lines that a reopened stream repeats.

using namespace graftd::viz::sources;
using namespace graftd;
using namespace graftd::test;

namespace {

std::vector<std::string> texts(const std::vector<DockerLine>& lines) {
  std::vector<std::string> out;
  out.reserve(lines.size());
  for (const DockerLine& line : lines) {
    out.push_back(line.stream + " " + line.text);
  }
  return out;
}

// Feeds `bytes` to a new parser in chunks of `chunk_size` bytes and returns the complete lines.
std::vector<DockerLine> parse_in_chunks(bool tty,
                                        const std::string& bytes,
                                        std::size_t chunk_size) {
  DockerLogParser parser(tty);
  std::vector<DockerLine> lines;
  for (std::size_t at = 0; at < bytes.size(); at += chunk_size) {
    CHECK(parser.feed(std::string_view(bytes).substr(at, chunk_size), lines).has_value());
  }
  return lines;
}

// Returns the log that Podman's driver k8s-file makes of `reads`, which are a second apart. The log
// begins with reads[first].
std::string podman_log(bool tty, const std::vector<std::string>& reads, std::size_t first = 0) {
  std::string log;
  for (std::size_t read = first; read < reads.size(); ++read) {
    const std::int64_t time_ns = start_ns + static_cast<std::int64_t>(read) * 1'000'000'000;
    for (std::string rest = reads[read]; !rest.empty();) {
      const std::string chunk = rest.substr(0, std::min(rest.find('\n'), rest.size()) + 1);
      log += tty ? docker_timestamp(time_ns) + " " + chunk : docker_frame(1, time_ns, chunk);
      rest.erase(0, chunk.size());
    }
  }
  return log;
}

DockerLine line_at(std::int64_t time_ns, const std::string& text) {
  return {
      .stream = "stdout", .timestamp = docker_timestamp(time_ns), .time_ns = time_ns, .text = text};
}

}  // namespace

TEST_CASE("a frame in Docker's documented format is parsed") {
  const std::string bytes =
      std::string("\x01\0\0\0\0\0\0\x25", 8) + "2026-11-23T06:49:32.685165000Z hello\n";
  const auto lines = parse_in_chunks(false, bytes, bytes.size());
  REQUIRE(lines.size() == 1);
  CHECK(lines[0] == DockerLine{.stream = "stdout",
                               .timestamp = "2026-11-23T06:49:32.685165000Z",
                               .time_ns = 1795416572685165000,
                               .text = "hello"});
}

TEST_CASE("frames are parsed from chunks of any size") {
  std::string bytes = docker_frame(1, start_ns, "one\n") + docker_frame(2, start_ns + 1, "two\n") +
                      docker_frame(0, start_ns + 2, "three\n") +
                      docker_frame(1, start_ns + 3, "\n");
  for (std::size_t size = 1; size <= bytes.size(); ++size) {
    CHECK(texts(parse_in_chunks(false, bytes, size)) ==
          std::vector<std::string>{"stdout one", "stderr two", "stdout three", "stdout "});
  }
}

TEST_CASE("the fragments of a long line are reassembled") {
  const std::string first(16384, 'a');
  const std::string second(16384, 'b');
  const std::string bytes = docker_frame(1, start_ns, first) +
                            docker_frame(2, start_ns + 5, "between\n") +
                            docker_frame(1, start_ns, second) + docker_frame(1, start_ns, "c\n");
  const auto lines = parse_in_chunks(false, bytes, 4096);
  REQUIRE(lines.size() == 2);
  CHECK(lines[0].text == "between");
  CHECK(lines[1].text == first + second + "c");
  CHECK(lines[1].time_ns == start_ns);
}

TEST_CASE("an unterminated line is emitted before a line with a new timestamp, or by finish()") {
  DockerLogParser parser(false);
  std::vector<DockerLine> lines;
  CHECK(parser.feed(docker_frame(1, start_ns, "killed in mid-se"), lines).has_value());
  CHECK(lines.empty());
  CHECK(parser.feed(docker_frame(1, start_ns + 9, "up again\n"), lines).has_value());
  CHECK(texts(lines) == std::vector<std::string>{"stdout killed in mid-se", "stdout up again"});
  lines.clear();
  CHECK(parser.feed(docker_frame(2, start_ns + 10, "last words"), lines).has_value());
  parser.finish(lines);
  CHECK(texts(lines) == std::vector<std::string>{"stderr last words"});
}

TEST_CASE("an invalid log stream fails with a descriptive error") {
  const auto error_for = [](const std::string& bytes) {
    DockerLogParser parser(false);
    std::vector<DockerLine> lines;
    return parser.feed(bytes, lines).error_or("");
  };
  CHECK(error_for("HTTP/1.1 200 OK\r\n") == "invalid frame in the container's log");
  CHECK(error_for(std::string("\x01\0\0\0\x7f\xff\xff\xff", 8)).find("exceeds the limit") !=
        std::string::npos);
  CHECK(error_for(std::string("\x01\0\0\0\0\0\0\x02hi", 10)).find("no time") != std::string::npos);
  CHECK(error_for(raw_docker_frame(3, "disk is broken\n")) ==
        "the engine reported: disk is broken");
}

TEST_CASE("an overlong line is truncated at the limit") {
  DockerLogParser parser(false);
  std::vector<DockerLine> lines;
  const std::string chunk(16384, 'x');
  for (std::size_t i = 0; i < 100; ++i) {
    CHECK(parser.feed(docker_frame(1, start_ns, chunk), lines).has_value());
  }
  CHECK(parser.feed(docker_frame(1, start_ns, "end\n"), lines).has_value());
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].text.size() == DockerLogParser::line_bytes_max);
}

TEST_CASE("with a TTY, lines have no frames and end with CRLF") {
  const std::string bytes = docker_timestamp(start_ns) + " hello\r\n" +
                            docker_timestamp(start_ns + 1) + " ^Cbye\r\n" +
                            docker_timestamp(start_ns + 2) + " no end";
  for (std::size_t size = 1; size <= bytes.size(); ++size) {
    DockerLogParser parser(true);
    std::vector<DockerLine> lines;
    for (std::size_t at = 0; at < bytes.size(); at += size) {
      CHECK(parser.feed(std::string_view(bytes).substr(at, size), lines).has_value());
    }
    CHECK(texts(lines) == std::vector<std::string>{"stdout hello", "stdout ^Cbye"});
    parser.finish(lines);
    CHECK(texts(lines).back() == "stdout no end");
  }
}

TEST_CASE("with a TTY, the timestamps inside a long line are removed") {
  const std::string first(16384, 'a');
  const std::string second(16381, 'b');  // Shorter, as when the split falls in a character.
  const std::string bytes = docker_timestamp(start_ns) + " " + first + docker_timestamp(start_ns) +
                            " " + second + docker_timestamp(start_ns) + " c\r\n";
  const auto lines = parse_in_chunks(true, bytes, 1000);
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].text == first + second + "c");
}

TEST_CASE("with a TTY, an overlong line is truncated and the next line is intact") {
  const std::string bytes = docker_timestamp(start_ns) + " " + std::string(3 << 20, 'x') + "\r\n" +
                            docker_timestamp(start_ns + 1) + " next\r\n";
  const auto lines = parse_in_chunks(true, bytes, 16384);
  REQUIRE(lines.size() == 2);
  CHECK(lines[0].text.size() <= DockerLogParser::line_bytes_max);
  CHECK(lines[1].text == "next");
}

TEST_CASE("events are reassembled wherever Podman cuts them") {
  const std::string first =
      R"({"v":1,"seq":1,"key":")" + docker_timestamp(start_ns - 1) + R"( a"})";
  const std::string second = R"({"v":1,"seq":2,"peer":{"id":"a b"}})";
  for (const bool tty : {false, true}) {
    const std::string line_end = tty ? "\r\n" : "\n";
    const std::string output = first + line_end + second + line_end;
    for (std::size_t size = 1; size <= output.size(); ++size) {
      std::vector<std::string> reads;
      for (std::size_t at = 0; at < output.size(); at += size) {
        reads.push_back(output.substr(at, size));
      }
      CHECK(texts(parse_in_chunks(tty, podman_log(tty, reads), 100)) ==
            std::vector<std::string>{"stdout " + first, "stdout " + second});
    }
  }
}

TEST_CASE("the unfinished event of a killed node does not swallow the next event") {
  for (const bool tty : {false, true}) {
    const std::string log = podman_log(tty, {R"({"v":1,"se)", "{\"v\":1,\"seq\":1}\n"});
    CHECK(texts(parse_in_chunks(tty, log, 100)) ==
          std::vector<std::string>{R"(stdout {"v":1,"se)", R"(stdout {"v":1,"seq":1})"});
  }
}

TEST_CASE("the end of a line that a reopened stream begins with is not new") {
  const std::vector<std::string> reads = {R"({"v":1,"se)", "q\":1}\n", "{\"v\":1,\"seq\":2}\n"};
  for (const bool tty : {false, true}) {
    DockerLogCursor cursor;
    CHECK(cursor.record_if_new(parse_in_chunks(tty, podman_log(tty, reads), 100).at(0)));
    CHECK(cursor.since() == "1700000000.900000000");
    cursor.start_stream();
    const auto lines = parse_in_chunks(tty, podman_log(tty, reads, /*first=*/1), 100);
    CHECK_FALSE(cursor.record_if_new(lines.at(0)));
    CHECK(cursor.record_if_new(lines.at(1)));
  }
}

TEST_CASE("lines repeated by a reopened stream are distinguished from new lines") {
  DockerLogCursor cursor;
  CHECK(cursor.since() == "0");
  cursor.start_stream();
  CHECK(cursor.record_if_new(line_at(start_ns, "a")));
  CHECK(cursor.record_if_new(line_at(start_ns + 2'000'000'000, "b")));
  CHECK(cursor.record_if_new(line_at(start_ns + 2'000'000'000, "b")));  // Equal lines are both new.
  // The timestamps of stdout and stderr can be out of order by a few microseconds.
  CHECK(cursor.record_if_new(line_at(start_ns + 1'999'999'000, "c")));
  CHECK(cursor.since() == "1700000001.900000000");
  cursor.start_stream();
  CHECK_FALSE(cursor.record_if_new(line_at(start_ns + 2'000'000'000, "b")));
  CHECK_FALSE(cursor.record_if_new(line_at(start_ns + 2'000'000'000, "b")));
  CHECK(cursor.record_if_new(line_at(start_ns + 2'000'000'000, "b")));  // the third one is new
  CHECK_FALSE(cursor.record_if_new(line_at(start_ns + 1'999'999'000, "c")));
  CHECK(cursor.record_if_new(line_at(start_ns + 2'000'000'001, "d")));
}

TEST_CASE("the cursor remembers a limited number of lines") {
  DockerLogCursor cursor;
  const std::int64_t count = DockerLogCursor::lines_max + 100;
  for (std::int64_t i = 0; i < count; ++i) {
    CHECK(cursor.record_if_new(line_at(start_ns + i, "x")));
  }
  // All lines are within the 100 ms that a reopened stream normally repeats, so since() must
  // exclude the evicted ones.
  CHECK(cursor.since() == "1700000000.000000100");
  cursor.start_stream();
  for (std::int64_t i = 100; i < count; ++i) {
    REQUIRE_FALSE(cursor.record_if_new(line_at(start_ns + i, "x")));
  }
  CHECK(cursor.record_if_new(line_at(start_ns + count, "x")));
}
