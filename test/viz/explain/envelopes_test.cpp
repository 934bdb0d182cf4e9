// Tests that logs yield the same observations when kubectl, Docker, journald or another tool has
// wrapped their lines, and when they are gzipped or a clock is wrong.
#include "core/json_writer.hpp"
#include "test/viz/explain/fixture.hpp"
#include "test/viz/fixture.hpp"
#include "viz/explain/summary.hpp"

#include <doctest/doctest.h>
#include <zlib.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

using namespace graftd::viz::explain;
using namespace graftd;
using namespace graftd::test;

namespace {

// Wraps a member's log line in an envelope. `time` is the line's timestamp, for example
// "2026-12-18T21:17:37.350Z".
using WrapLine = std::function<std::string(
    const std::string& member, const std::string& time, const std::string& line)>;

std::string member_of(const LogFile& file) { return file.name.substr(0, file.name.find('.')); }

std::string join_lines(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) {
    text += line + "\n";
  }
  return text;
}

std::string quoted(const std::string& text) {
  std::string out;
  append_json_string(out, text);
  return out;
}

// Returns one file with the wrapped logs of all members in sequence, as `kubectl logs -l` prints
// them.
std::vector<LogFile> wrapped_logs(const std::string& run, const WrapLine& wrap) {
  LogFile all{"all.log", ""};
  for (const LogFile& file : recorded_logs(run)) {
    for (const std::string& line : split_lines(file.text)) {
      const std::size_t at = line.find("\"ts\":\"");
      const std::string time = at == std::string::npos ? "" : line.substr(at + 6, 24);
      all.text += wrap(member_of(file), time, line);
    }
  }
  return {all};
}

std::string gzip_compress(const std::string& text) {
  z_stream stream = {};
  REQUIRE(deflateInit2(&stream, 6, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  std::string out(text.size() + 1024, '\0');
  std::string input = text;
  stream.next_in = reinterpret_cast<Bytef*>(input.data());
  stream.avail_in = static_cast<uInt>(input.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  REQUIRE(deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

struct EnvelopeFormat {
  const char* name;
  WrapLine wrap;
};

const std::vector<EnvelopeFormat>& envelope_formats() {
  static const std::vector<EnvelopeFormat> all = {
      {"plain lines, concatenated", [](auto&, auto&, auto& line) { return line + "\n"; }},
      {"kubectl logs --prefix",
       [](auto& member, auto&, auto& line) { return "[pod/" + member + "/etcd] " + line + "\n"; }},
      {"stern", [](auto& member, auto&, auto& line) { return member + " etcd " + line + "\n"; }},
      {"docker compose logs, with colors",
       [](auto& member, auto&, auto& line) {
         return "\x1b[36m" + member + "  |\x1b[0m " + line + "\n";
       }},
      {"docker's json-file",
       [](auto&, auto& time, auto& line) {
         return "{\"log\":" + quoted(line + "\n") + R"(,"stream":"stderr","time":")" + time +
                "\"}\n";
       }},
      {"docker's json-file, with split lines",
       [](auto&, auto& time, auto& line) {
         const std::string end = R"(,"stream":"stderr","time":")" + time + "\"}\n";
         return "{\"log\":" + quoted(line.substr(0, 99)) + end +
                "{\"log\":" + quoted(line.substr(std::min<std::size_t>(99, line.size())) + "\n") +
                end;
       }},
      {"CRI, with split lines",
       [](auto&, auto& time, auto& line) {
         return time + " stderr P " + line.substr(0, 99) + "\n" + time + " stderr F " +
                line.substr(std::min<std::size_t>(99, line.size())) + "\n";
       }},
      {"kubectl logs --timestamps",
       [](auto&, auto& time, auto& line) { return time + " " + line + "\n"; }},
      {"journalctl -o short-iso",
       [](auto& member, auto& time, auto& line) {
         return time.substr(0, 19) + "+0000 " + member + " etcd[712]: " + line + "\n";
       }},
      {"journalctl",
       [](auto& member, auto& time, auto& line) {
         return "Dec 18 " + time.substr(11, 8) + " " + member + " etcd[712]: " + line + "\n";
       }},
      {"journalctl -o json",
       [](auto& member, auto&, auto& line) {
         return R"({"_HOSTNAME":")" + member +
                R"(","__REALTIME_TIMESTAMP":"1797628657350000","MESSAGE":)" + quoted(line) + "}\n";
       }},
      {"grep -Hn",
       [](auto& member, auto&, auto& line) { return member + ".log:17:" + line + "\n"; }},
      {"quoted with > and CRLF line endings",
       [](auto&, auto&, auto& line) { return "  > " + line + "\r\n"; }}};
  return all;
}

}  // namespace

TEST_CASE("logs yield the same observations in every envelope format") {
  for (const std::string& run : recorded_runs()) {
    const std::vector<LogFile> plain = recorded_logs(run);
    if (plain.front().text.find("\"ts\"") == std::string::npos) {
      continue;  // These logs have no "ts" field to copy into an envelope.
    }
    CAPTURE(run);
    const std::vector<std::string> original = describe_observations(analyze_logs(plain));
    for (const EnvelopeFormat& format : envelope_formats()) {
      const std::string name = format.name;
      CAPTURE(name);
      const Analysis analysis = analyze_logs(wrapped_logs(run, format.wrap));
      CHECK(analysis.stats.unparsed == 0);
      CHECK(join_lines(describe_observations(analysis)) == join_lines(original));
    }
  }
}

TEST_CASE("gzipped files are read, even if they are truncated") {
  for (const std::string& run : recorded_runs()) {
    CAPTURE(run);
    std::vector<LogFile> files = recorded_logs(run);
    const std::vector<std::string> original = describe_observations(analyze_logs(files));
    for (LogFile& file : files) {
      file = {file.name + ".gz", gzip_compress(file.text)};
    }
    CHECK(join_lines(describe_observations(analyze_logs(files))) == join_lines(original));
    files.front().text.resize(files.front().text.size() / 2);
    const Analysis truncated = analyze_logs(files);
    CHECK(truncated.stats.corrupt_files == std::vector<std::string>{files.front().name});
    CHECK(truncated.stats.lines > 0);
  }
}

TEST_CASE("clock skew is corrected using the timestamps of an election") {
  for (const std::string& run : recorded_runs()) {
    std::vector<LogFile> files = recorded_logs(run);
    if (run != "slow-disk" && run != "leader-killed") {
      continue;
    }
    CAPTURE(run);
    const Analysis original = analyze_logs(files);
    std::string& text = files.at(0).text;
    for (std::size_t at = text.find("T21:1"); at != std::string::npos;
         at = text.find("T21:1", at)) {
      text.replace(at, 4, "T04:");  // node0 is 17 hours behind
    }
    CHECK(join_lines(describe_observations(analyze_logs(files))) ==
          join_lines(describe_observations(original)));
  }
}
