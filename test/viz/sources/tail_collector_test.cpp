#include "viz/sources/tail_collector.hpp"

#include "test/viz/fixture.hpp"
#include "viz/ingest/ingest.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <utility>
#include <vector>

// Tests TailCollector, which follows log files, and the documents that it builds from their lines.

using namespace graftd::viz::sources;
using namespace graftd;
using namespace graftd::test;

namespace {

namespace files = std::filesystem;

constexpr std::int64_t now_us = 1'700'000'000'000'000;

// Returns a JSON log line written `ago_ms` milliseconds before now_us. Its message is that number.
std::string line(int ago_ms) {
  return R"({"@message":")" + std::to_string(ago_ms) + R"(","@timestamp":")" +
         std::to_string(now_us - ago_ms * 1000) + "\"}\n";
}

// Runs a TailCollector on the files "a" and "b" in a temporary directory and collects its output.
class TailFixture {
 public:
  TailFixture() {
    std::string pattern = (files::temp_directory_path() / "graftd-tails-XXXXXX").string();
    directory_ = ::mkdtemp(pattern.data());
  }

  ~TailFixture() { files::remove_all(directory_); }

  std::string path(const std::string& name) const { return directory_ / name; }

  void write(const std::string& name, const std::string& text) const {
    std::ofstream(path(name), std::ios::app) << text;
  }

  // Runs until `count` documents have been delivered, or for 10 s. Returns their messages, each
  // followed by a space.
  std::string follow(std::size_t count) {
    TailCollector collector(loop_,
                            {{path("a"), "a"}, {path("b"), "b"}},
                            4 << 20,
                            {.deliver =
                                 [this](std::string documents, std::function<void()> done) {
                                   return deliver(documents, std::move(done));
                                 },
                             .logger = [](const viz::LogNotice&) {},
                             .now_us = [] { return now_us; }});
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    const auto received_count = [&] {
      return static_cast<std::size_t>(std::count(documents_.begin(), documents_.end(), '\n'));
    };
    while (received_count() < count && std::chrono::steady_clock::now() < deadline) {
      loop_.run_one_for(std::chrono::milliseconds(100));
    }
    return messages();
  }

  int rejections_left = 0;  // Deliveries still to reject, as if the ingest queue were full.

 private:
  bool deliver(const std::string& documents, std::function<void()> done) {
    if (rejections_left-- > 0) {
      return false;
    }
    documents_ += documents;
    boost::asio::post(loop_, std::move(done));
    return true;
  }

  std::string messages() const {
    constexpr std::string_view prefix = R"(@message\":\")";
    std::string out;
    for (std::size_t at = documents_.find(prefix); at != std::string::npos;
         at = documents_.find(prefix, at)) {
      at += prefix.size();
      out += documents_.substr(at, documents_.find('\\', at) - at) + " ";
    }
    return out;
  }

  files::path directory_;
  boost::asio::io_context loop_;
  std::string documents_;
};

}  // namespace

TEST_CASE("the backlogs of several files are merged by time") {
  TailFixture logs;
  logs.write("a", line(50) + line(30) + line(10));
  logs.write("b", line(40) + line(20));
  CHECK(logs.follow(5) == "50 40 30 20 10 ");
}

TEST_CASE("rejected deliveries are retried without losing or repeating lines") {
  TailFixture logs;
  std::string text;
  std::string expected;
  for (int ago_ms = 20'000; ago_ms > 0; --ago_ms) {
    text += line(ago_ms);
    expected += std::to_string(ago_ms) + " ";
  }
  logs.write("b", text);
  logs.rejections_left = 5;
  const bool all_received = logs.follow(20'000) == expected;
  CHECK(all_received);  // Checked as a bool so that a failure does not print both strings.
}

namespace {

constexpr std::int64_t later_us = start_us + 3'600'000'000;

std::string hclog(const std::string& message, const std::string& time) {
  return R"({"@level":"info","@message":")" + message + R"(","@module":"raft","@timestamp":")" +
         time + "\"}";
}

// Ingests `lines` as the contents of node0's log file, read an hour after start_us, and returns the
// events.
std::vector<viz::ingest::StoredEvent> ingest_lines(const std::vector<TailLine>& lines,
                                                   viz::ingest::Ingester& ingester,
                                                   std::uint64_t generation = 0) {
  TailDocumentBuilder builder("node0", "/logs/node0.log");
  std::string body;
  for (const TailDocument& document : builder.build(lines, generation, later_us)) {
    body += document.text;
  }
  return ingest_plain(ingester, body, later_us).events;
}

}  // namespace

TEST_CASE("the timestamp is extracted from hclog lines and from graftd events") {
  CHECK(parse_line_time_ns(hclog("x", "2023-11-14T22:13:20.000001Z")) == start_us * 1000 + 1000);
  CHECK(parse_line_time_ns(R"({"@timestamp": "1700000000000000001"})") == start_us * 1000 + 1);
  CHECK(parse_line_time_ns(event_line({})) == start_us * 1000);
  CHECK_FALSE(parse_line_time_ns("panic: nothing"));
  CHECK_FALSE(parse_line_time_ns(R"({"@timestamp":"yesterday"})"));
  CHECK_FALSE(parse_line_time_ns(R"({"wall":)"));
}

TEST_CASE("log lines belong to the file's node, but graftd events keep their own node") {
  viz::ingest::Ingester ingester;
  const auto events = ingest_lines({{hclog("entering leader state", "2023-11-14T22:13:20Z"), 0},
                                    {event_line({.node = "n7"}), 200}},
                                   ingester);
  REQUIRE(events.size() == 2);
  CHECK(events[0].node == "node0");
  CHECK(events[0].inferred);
  CHECK(events[0].change.role == "leader");
  CHECK(events[1].node == "n7");
  CHECK(events[1].origin == viz::ingest::Origin::native);
}

TEST_CASE("a line without a timestamp takes that of a neighboring line, not the time of reading") {
  viz::ingest::Ingester ingester;
  const auto events = ingest_lines({{"==> banner", 0},
                                    {hclog("x", "2023-11-14T22:13:20Z"), 11},
                                    {"panic: nothing", 200},
                                    {hclog("y", "2023-11-14T22:13:21Z"), 300}},
                                   ingester);
  REQUIRE(events.size() == 4);
  CHECK(events[0].time_ns == start_us * 1000);
  CHECK(events[2].time_ns == start_us * 1000);
  viz::ingest::Ingester other;
  CHECK(ingest_lines({{"panic: nothing", 0}}, other).at(0).time_ns == later_us * 1000);
}

TEST_CASE("rereading a file yields only duplicates, except untimed lines of a new generation") {
  viz::ingest::Ingester ingester;
  const std::vector<TailLine> lines{{"==> banner", 0}, {hclog("x", "2023-11-14T22:13:20Z"), 11}};
  CHECK(ingest_lines(lines, ingester).size() == 2);
  CHECK(ingest_lines(lines, ingester).empty());
  const auto again = ingest_lines(lines, ingester, 1);
  REQUIRE(again.size() == 1);
  CHECK(again[0].message == "==> banner");
}
