#include "viz/server/eventlog/files.hpp"

#include "test/viz/fixture.hpp"
#include "test/viz/notice_text.hpp"

#include <boost/json/array.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <sys/resource.h>
#include <vector>

// Tests storing events on disk (EventFiles), restoring them, and replaying recordings.

using namespace graftd::viz::eventlog;
using namespace graftd;
using namespace graftd::test;

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t all_bytes = std::uint64_t{1} << 30;

// A temporary directory that is removed on destruction.
struct Directory {
  Directory() {
    std::string pattern = (fs::temp_directory_path() / "event-files-XXXXXX").string();
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    path = pattern;
  }

  ~Directory() { fs::remove_all(path); }

  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  std::vector<std::string> files() const {
    std::vector<std::string> names;
    for (const auto& entry : fs::directory_iterator(path)) {
      if (entry.path().extension() == ".ndjson") {
        names.push_back(entry.path().string());
      }
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  std::string path;
};

// Returns the stored lines, each formatted as "TIME NODE DOCUMENT".
std::vector<std::string> stored_lines(const EventFiles& files,
                                      std::uint64_t bytes_max = all_bytes) {
  std::vector<std::string> lines;
  files.for_each_line(
      bytes_max, [&](std::string_view line, std::string_view node, std::int64_t at_us) {
        lines.push_back(std::to_string(at_us) + " " + std::string(node) + " " + std::string(line));
      });
  return lines;
}

// Simulates a full disk: while this object exists, a write that would grow a file beyond `bytes`
// fails with an error (RLIMIT_FSIZE, with SIGXFSZ ignored).
class FullDisk {
 public:
  explicit FullDisk(rlim_t bytes) {
    ::getrlimit(RLIMIT_FSIZE, &saved_limit_);
    saved_handler_ = std::signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{.rlim_cur = bytes, .rlim_max = saved_limit_.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_FSIZE, &limit) == 0);
  }

  ~FullDisk() {
    ::setrlimit(RLIMIT_FSIZE, &saved_limit_);
    std::signal(SIGXFSZ, saved_handler_);
  }

  FullDisk(const FullDisk&) = delete;
  FullDisk& operator=(const FullDisk&) = delete;

 private:
  rlimit saved_limit_{};
  void (*saved_handler_)(int) = nullptr;
};

// The node of a replayed event, and its time relative to start_us.
struct ReplayedEvent {
  std::string node;
  std::int64_t offset_us = 0;
  bool operator==(const ReplayedEvent&) const = default;
};

// Replays a recording and returns its events in the order of the event log.
std::vector<ReplayedEvent> replayed_events(const std::string& lines) {
  EventLog event_log;
  viz::check::Recording recording;
  viz::check::FileStats stats;
  recording.add_lines(lines, stats);
  replay_recording(recording, event_log);
  std::vector<ReplayedEvent> events;
  for (std::uint64_t number = 0; number < event_log.journal().next(); ++number) {
    const std::string_view text = event_log.journal().at(number).json;
    const auto event = parse(text).as_object();
    CHECK(text.find("\"n\":") == text.rfind("\"n\":"));
    CHECK(event.at("n").to_number<std::uint64_t>() == number);
    events.push_back({std::string(event.at("node").as_string()),
                      event.at("at").to_number<std::int64_t>() - start_us});
  }
  return events;
}

// The offset by which the clock of node "b" is ahead in skewed_line().
constexpr std::int64_t hour_us = 3'600'000'000;

std::string skewed_line(const std::string& node, std::uint64_t seq, std::int64_t offset_us) {
  const std::int64_t skew_us = node == "b" ? hour_us : 0;
  return event_line({.node = node, .seq = seq, .hlc_us = start_us + offset_us + skew_us});
}

// Adds the "n" and "at" fields that an event log assigns when it orders an event.
std::string numbered_line(std::string line, std::uint64_t number, std::int64_t offset_us) {
  line.resize(line.rfind('}'));
  return line + ",\"n\":" + std::to_string(number) +
         ",\"at\":" + std::to_string(start_us + offset_us) + "}\n";
}

}  // namespace

TEST_CASE("stored lines are read back in order, with their times and node names") {
  const Directory directory;
  {
    EventFiles files({.directory = directory.path});
    files.append(R"({"a":1})", "", 10);
    files.append("{\"b\":\n 2}", "", 10);
    files.append(R"({"c":3})", "node\"7", 10);
    files.flush(11);
    files.append(R"({"d":4})", "node\"7", 12);
    files.close(12);
  }
  const EventFiles reopened({.directory = directory.path});
  const std::vector<std::string> all = {
      "10  {\"a\":1}", "10  {\"b\":  2}", "10 node\"7 {\"c\":3}", "12 node\"7 {\"d\":4}"};
  CHECK(stored_lines(reopened) == all);
  CHECK(reopened.bytes() == fs::file_size(directory.files().at(0)));
}

TEST_CASE("each restart begins a new file, and order is kept even if the clock went back") {
  const Directory directory;
  for (const std::int64_t now_us : {100, 50, 60}) {
    EventFiles files({.directory = directory.path});
    files.append(std::to_string(now_us), "", now_us);
    files.close(now_us);
  }
  CHECK(directory.files().size() == 3);
  const EventFiles reopened({.directory = directory.path});
  CHECK(stored_lines(reopened) == std::vector<std::string>{"100  100", "50  50", "60  60"});
}

TEST_CASE("beyond the size limit, whole files are deleted, oldest first") {
  const Directory directory;
  EventFiles files({.directory = directory.path, .file_bytes_max = 1000, .bytes_max = 4000});
  const std::string document = "\"" + std::string(198, 'x') + "\"";
  for (std::int64_t i = 0; i < 100; ++i) {
    files.append(document, "", i);
    files.flush(i);
    // The total may exceed the limit by the size of the file that is being written.
    CHECK(files.bytes() <= 4000 + 1300);
  }
  files.close(100);
  CHECK(files.bytes() <= 4000);
  const std::vector<std::string> lines = stored_lines(files);
  CHECK(lines.size() >= 10);
  CHECK(lines.size() < 20);
  CHECK(lines.back().starts_with("99 "));
  CHECK(stored_lines(files, 1500).size() < lines.size());
  CHECK(stored_lines(files, 1500).back() == lines.back());
}

TEST_CASE("expired files are deleted, but not a file that may contain newer lines") {
  const Directory directory;
  EventFiles files(
      {.directory = directory.path, .file_bytes_max = 1, .age_us_max = 10 * second_us});
  for (std::int64_t second = 0; second < 30; ++second) {
    files.append(std::to_string(second), "", second * second_us);
    files.flush(second * second_us);
  }
  const std::vector<std::string> lines = stored_lines(files);
  REQUIRE(lines.size() == 12);
  CHECK(lines.front() == "18000000  18");
}

TEST_CASE("a torn last line loses only that line") {
  const Directory directory;
  {
    EventFiles files({.directory = directory.path});
    files.append(event_line({.seq = 1}), "", start_us);
    files.append(event_line({.seq = 2}), "", start_us);
    files.close(start_us);
  }
  const std::string file = directory.files().at(0);
  fs::resize_file(file, fs::file_size(file) - 10);
  const EventFiles reopened({.directory = directory.path});
  viz::ingest::Ingester ingester;
  EventLog event_log;
  CHECK(viz::eventlog::restore(reopened, all_bytes, ingester, event_log) == 1);
}

TEST_CASE("a second vizor cannot use the same directory") {
  const Directory directory;
  const EventFiles files({.directory = directory.path});
  CHECK_THROWS_WITH_AS(EventFiles({.directory = directory.path}),
                       doctest::Contains("another vizor is using"),
                       std::runtime_error);
}

TEST_CASE("the error for an unusable directory names the directory") {
  CHECK_THROWS_WITH_AS(EventFiles({.directory = "/dev/null/x"}),
                       doctest::Contains("cannot create the directory /dev/null/x"),
                       std::runtime_error);
}

TEST_CASE("a full disk drops the lines that do not fit, is logged once, and is recovered from") {
  const Directory directory;
  std::vector<std::string> log_lines;
  EventFiles files({.directory = directory.path, .logger = [&](const viz::LogNotice& notice) {
                      log_lines.push_back(viz::notice_text(notice));
                    }});
  const std::string document = "\"" + std::string(998, 'x') + "\"";
  {
    const FullDisk full(2500);
    for (std::int64_t i = 0; i < 5; ++i) {
      files.append(document, "", i);
      files.flush(i);
    }
  }
  CHECK(files.lost_lines() == 3);
  REQUIRE(log_lines.size() == 1);
  CHECK(log_lines[0].find("cannot store events; continuing in memory directory=" +
                          directory.path) == 0);
  files.append("\"after\"", "", 6);
  files.close(6);
  REQUIRE(log_lines.size() == 2);
  CHECK(log_lines[1].ends_with(" lost_lines=3"));
  // The partially written line has been removed.
  CHECK(stored_lines(files) ==
        std::vector<std::string>{"0  " + document, "1  " + document, "6  \"after\""});
}

TEST_CASE("the first line stored after a write failure still has its node name and time") {
  const Directory directory;
  EventFiles files({.directory = directory.path});
  fs::remove_all(directory.path);
  files.append("\"lost\"", "node7", 5);
  files.flush(5);
  CHECK(files.lost_lines() == 1);
  fs::create_directory(directory.path);
  files.append("\"kept\"", "node7", 5);
  files.close(9);
  CHECK(stored_lines(files) == std::vector<std::string>{"5 node7 \"kept\""});
}

TEST_CASE("a restored event log equals the original and detects duplicates") {
  const Directory directory;
  std::vector<std::string> bodies;
  for (std::uint64_t seq = 1; seq <= 40; ++seq) {
    const auto at_us = static_cast<std::int64_t>(seq) * 20'000;
    bodies.push_back(event_line({.node = "node" + std::to_string(seq % 3),
                                 .seq = seq / 3 + 1,
                                 .hlc_us = start_us + at_us,
                                 .term = seq / 10 + 1}) +
                     "\n" + log_document("node9", "line " + std::to_string(seq), seq));
  }
  EventLog original;
  std::int64_t now_us = start_us;
  {
    EventFiles files({.directory = directory.path});
    viz::ingest::Ingester ingester;
    ingester.on_accepted([&](std::string_view document, std::string_view node, std::int64_t at_us) {
      files.append(document, node, at_us);
    });
    for (const std::string& body : bodies) {
      now_us += 20'000;
      viz::ingest::IngestResult result = ingest_plain(ingester, body, now_us);
      CHECK(result.accepted == 2);
      CHECK(ingest_plain(ingester, body, now_us).accepted == 0);
      original.flush_ordered(now_us);
      original.add(std::move(result.events), now_us);
    }
    files.close(now_us);
  }
  original.flush_ordered(now_us + 10 * second_us);

  const EventFiles files({.directory = directory.path});
  viz::ingest::Ingester ingester;
  EventLog restored;
  CHECK(viz::eventlog::restore(files, all_bytes, ingester, restored) == 80);
  restored.flush_ordered(now_us + 10 * second_us);
  REQUIRE(restored.journal().next() == original.journal().next());
  for (std::uint64_t n = 0; n < restored.journal().next(); ++n) {
    CHECK(restored.journal().at(n).json == original.journal().at(n).json);
  }
  for (const std::string& body : bodies) {
    CHECK(ingest_plain(ingester, body, now_us).duplicate == 2);
  }
}

TEST_CASE("recorded events are replayed in the order of their hybrid logical clocks") {
  const std::string lines = skewed_line("b", 1, 1) + "\n" + skewed_line("a", 1, 2) + "\n";
  CHECK(replayed_events(lines) == std::vector<ReplayedEvent>{{"a", 2}, {"b", hour_us + 1}});
}

TEST_CASE("events that an event log has already numbered keep their order and times") {
  const std::string first = numbered_line(skewed_line("b", 1, 1), 7, 1);
  const std::string second = numbered_line(skewed_line("a", 1, 2), 9, 2);
  CHECK(replayed_events(first + second) == std::vector<ReplayedEvent>{{"b", 1}, {"a", 2}});
  SUBCASE("unless two such recordings were concatenated") {
    const std::string other = numbered_line(skewed_line("a", 2, 3), 8, 3);
    CHECK(replayed_events(first + second + other).front() == ReplayedEvent{"a", 2});
  }
}

TEST_CASE("the newest documents are read from a file that exceeds the limit") {
  const Directory directory;
  EventFiles files({.directory = directory.path});
  for (int i = 100; i < 200; ++i) {
    files.append(std::to_string(i), "n1", 7);
  }
  files.close(8);
  CHECK(stored_lines(files, 10) == std::vector<std::string>{"7 n1 198", "7 n1 199"});
}
