#include "net/sinks/stream.hpp"

#include "test/net/sinks/fixture.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <numeric>
#include <stdlib.h>
#include <string>
#include <vector>

// Tests EventStream, which delivers events to stdout, a file and vizor and reports the lost ones.

namespace graftd::sinks {

using namespace stream_test;
using namespace std::chrono_literals;

namespace {

using Clock = std::chrono::steady_clock;

struct TemporaryFile {
  TemporaryFile() {
    std::string pattern = std::filesystem::temp_directory_path() / "graftd-events-XXXXXX";
    directory = ::mkdtemp(pattern.data());
  }

  ~TemporaryFile() { std::filesystem::remove_all(directory); }

  std::string path() const { return directory / "events"; }

  std::string content() const {
    std::ifstream in(path());
    return {std::istreambuf_iterator<char>(in), {}};
  }

  std::filesystem::path directory;
};

std::vector<std::uint64_t> sequence_to(std::uint64_t last) {
  std::vector<std::uint64_t> numbers(last);
  std::iota(numbers.begin(), numbers.end(), std::uint64_t{1});
  return numbers;
}

Options fast_options() {
  Options options;
  options.retry_min = 5ms;
  options.retry_max = 20ms;
  return options;
}

unsigned accept_all(std::uint64_t) { return 200; }

void push_in_batches(EventStream& stream, std::uint64_t last, std::uint64_t batch) {
  for (std::uint64_t seq = 1; seq <= last; seq += batch) {
    stream.push(make_events(seq, std::min(last, seq + batch - 1)));
  }
}

}  // namespace

TEST_CASE("every sink gets every line, in order") {
  TemporaryFile file;
  Pipe pipe;
  FakeVizor vizor(accept_all);
  vizor.start();
  GapRecorder gaps;
  Options options = fast_options();
  options.descriptor = pipe.write_end();
  options.file = file.path();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(), gaps.listener());
  std::string piped;
  for (std::uint64_t seq = 1; seq <= 10000; seq += 10) {
    stream.push(make_events(seq, seq + 9));
    piped += pipe.read();
  }
  REQUIRE(eventually([&] { return (piped += pipe.read()).find("10000") != std::string::npos; }));
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(parse_seqs(piped + pipe.read()) == sequence_to(10000));
  CHECK(parse_seqs(file.content()) == sequence_to(10000));
  CHECK(vizor.seqs() == sequence_to(10000));
  CHECK(vizor.duplicates() == 0);
  CHECK(gaps.all().empty());
  CHECK(stream.stats().dropped == 0);
  CHECK(stream.stats().queued == 0);
}

TEST_CASE("an event with an empty encoding writes no line, and a trailing newline is not doubled") {
  TemporaryFile file;
  Options options = fast_options();
  options.file = file.path();
  EventStream stream(options,
                     [](const event::Event& event, std::string& out) {
                       if (event.seq % 2 == 0) {
                         out += std::to_string(event.seq) + "\n";
                       }
                     },
                     {});
  stream.push(make_events(1, 6));
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(file.content() == "2\n4\n6\n");
}

TEST_CASE("a file is appended to, never truncated") {
  TemporaryFile file;
  Options options = fast_options();
  options.file = file.path();
  for (int run = 0; run < 2; ++run) {
    EventStream stream(options, encode_seq(), {});
    stream.push(make_events(1, 3));
    CHECK(stream.flush_and_stop(Clock::now() + 8s));
  }
  CHECK(parse_seqs(file.content()) == std::vector<std::uint64_t>{1, 2, 3, 1, 2, 3});
}

TEST_CASE("a sink that cannot be opened fails the constructor with a descriptive error") {
  Options no_directory;
  no_directory.file = "/nonexistent/events";
  CHECK_THROWS_WITH(EventStream(no_directory, encode_seq(), {}),
                    doctest::Contains("cannot write events to /nonexistent/events"));
  Options no_url;
  no_url.vizor = "ftp://x";
  CHECK_THROWS_WITH(EventStream(no_url, encode_seq(), {}),
                    doctest::Contains("cannot send events to ftp://x"));
}

TEST_CASE("a vizor that starts late receives every event that fit into the buffer") {
  FakeVizor vizor(accept_all);
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(), gaps.listener());
  push_in_batches(stream, 5000, 7);
  REQUIRE(eventually([&] { return stream.stats().queued == 0; }));
  REQUIRE(eventually([&] { return stream.stats().stall.has_value(); }));
  CHECK(stream.stats().stall->reason.starts_with("vizor: "));
  CHECK(vizor.seqs().empty());
  vizor.start();
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(vizor.seqs() == sequence_to(5000));
  CHECK(gaps.all().empty());
}

TEST_CASE("a vizor that is down too long misses the oldest events, reported as one gap" *
          doctest::test_suite("slow")) {
  FakeVizor vizor(accept_all);
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = vizor.url();
  options.sink_bytes_max = 100000;
  EventStream stream(options, encode_seq(1000), gaps.listener());
  for (std::uint64_t seq = 1; seq <= 1000; ++seq) {
    stream.push(make_events(seq, seq));
    REQUIRE(eventually([&] { return stream.stats().queued == 0; }));
  }
  CHECK(gaps.all().empty());
  vizor.start();
  REQUIRE(eventually([&] { return !gaps.all().empty(); }));
  stream.push(make_events(1001, 1001));
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(is_accounted_for(vizor.seqs(), gaps.all(), 1001));
  CHECK(gaps.all().size() == 1);
  CHECK(gaps.all()[0].reason == "vizor: the reader was too slow");
  CHECK(vizor.seqs().back() == 1001);
  CHECK(stream.stats().dropped == gaps.all()[0].to - gaps.all()[0].from + 1);
}

TEST_CASE("lines that vizor rejects with 429 are retried and delivered exactly once") {
  FakeVizor vizor([](std::uint64_t request) { return request % 3 == 0 ? 200U : 429U; });
  vizor.start();
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(100), gaps.listener());
  push_in_batches(stream, 3000, 50);
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(vizor.seqs() == sequence_to(3000));
  CHECK(vizor.duplicates() == 0);
  CHECK(gaps.all().empty());
}

TEST_CASE("lines are resent in order if vizor closes the connection without responding") {
  FakeVizor vizor([](std::uint64_t request) { return request % 2 == 0 ? 200U : hang_up; });
  vizor.start();
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(100), gaps.listener());
  push_in_batches(stream, 3000, 50);
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(vizor.seqs() == sequence_to(3000));
  CHECK(vizor.duplicates() > 0);
  CHECK(gaps.all().empty());
}

TEST_CASE("lines that vizor rejects with 400 are reported as lost and do not block later ones") {
  FakeVizor vizor([](std::uint64_t request) { return request == 2 ? 400U : 200U; });
  vizor.start();
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(), gaps.listener());
  for (std::uint64_t seq = 1; seq <= 4; ++seq) {
    stream.push(make_events(seq, seq));
    REQUIRE(eventually([&] { return vizor.requests() == seq; }));
  }
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(vizor.seqs() == std::vector<std::uint64_t>{1, 3, 4});
  REQUIRE(gaps.all().size() == 1);
  CHECK(gaps.all()[0].from == 2);
  CHECK(gaps.all()[0].to == 2);
  CHECK(gaps.all()[0].reason == "vizor: HTTP status 400");
}

TEST_CASE("a slow vizor receives all events in a few large requests" *
          doctest::test_suite("timing")) {
  FakeVizor vizor([](std::uint64_t) {
    std::this_thread::sleep_for(20ms);
    return 200U;
  });
  vizor.start();
  Options options = fast_options();
  options.vizor = vizor.url();
  EventStream stream(options, encode_seq(), {});
  push_in_batches(stream, 20000, 1);
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(vizor.seqs().size() == 20000);
  CHECK(vizor.requests() < 200);
}

TEST_CASE(
    "a blocked stdout stalls neither the caller nor the file, and its loss is reported once") {
  TemporaryFile file;
  Pipe pipe;
  GapRecorder gaps;
  Options options = fast_options();
  options.descriptor = pipe.write_end();
  options.file = file.path();
  options.sink_bytes_max = 200000;
  EventStream stream(options, encode_seq(300), gaps.listener());
  std::uint64_t seq = 0;
  for (; seq < 5000; seq += 50) {
    stream.push(make_events(seq + 1, seq + 50));
    REQUIRE(eventually([&] { return stream.stats().queued == 0; }));
  }
  REQUIRE(eventually([&] { return parse_seqs(file.content()).size() == 5000; }));
  CHECK(gaps.all().empty());
  CHECK(stream.stats().dropped > 1000);
  std::string piped;
  REQUIRE(eventually([&] { return (piped += pipe.read()).find("\"seq\":5000,") != piped.npos; }));
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(parse_seqs(file.content()) == sequence_to(5000));
  CHECK(is_accounted_for(parse_seqs(piped + pipe.read()), gaps.all(), 5000));
  CHECK(gaps.all().size() == 1);
}

TEST_CASE("a broken stdout pipe is reported once and does not affect the other sinks") {
  TemporaryFile file;
  Pipe pipe;
  pipe.close_reader();
  GapRecorder gaps;
  Options options = fast_options();
  options.descriptor = pipe.write_end();
  options.file = file.path();
  EventStream stream(options, encode_seq(), gaps.listener());
  stream.push(make_events(1, 10));
  REQUIRE(eventually([&] { return gaps.all().size() == 1; }));
  stream.push(make_events(11, 20));
  CHECK_FALSE(stream.flush_and_stop(Clock::now() + 8s));
  CHECK(parse_seqs(file.content()) == sequence_to(20));
  REQUIRE(gaps.all().size() == 1);
  CHECK(gaps.all()[0].reason == "stdout: Broken pipe");
  CHECK(stream.stats().dropped == 20);
}

TEST_CASE("when the encoder falls behind, the oldest events are dropped and reported") {
  TemporaryFile file;
  GapRecorder gaps;
  Options options = fast_options();
  options.file = file.path();
  options.queue_events_max = 100;
  std::atomic<bool> entered = false;
  std::atomic<bool> release = false;
  const auto encode = encode_seq();
  EventStream stream(
      options,
      [&](const event::Event& event, std::string& out) {
        entered = true;
        eventually([&] { return release.load(); });
        encode(event, out);
      },
      gaps.listener());
  stream.push(make_events(1, 1));
  REQUIRE(eventually([&] { return entered.load(); }));
  for (std::uint64_t seq = 2; seq <= 1000; ++seq) {
    stream.push(make_events(seq, seq));
    CHECK(stream.stats().queued <= 100);
  }
  release = true;
  CHECK(stream.flush_and_stop(Clock::now() + 8s));
  REQUIRE(gaps.all().size() == 1);
  CHECK(gaps.all()[0].from == 2);
  CHECK(gaps.all()[0].to == 900);
  CHECK(is_accounted_for(parse_seqs(file.content()), gaps.all(), 1000));
}

TEST_CASE("the queue is bounded in bytes too") {
  Options options = fast_options();
  options.queue_bytes_max = 1;
  std::atomic<bool> entered = false;
  std::atomic<bool> release = false;
  EventStream stream(options,
                     [&](const event::Event&, std::string&) {
                       entered = true;
                       eventually([&] { return release.load(); });
                     },
                     {});
  stream.push(make_events(1, 1));
  REQUIRE(eventually([&] { return entered.load(); }));
  stream.push(make_events(2, 5));
  stream.push(make_events(6, 7));
  CHECK(stream.stats().queued == 2);
  CHECK(stream.stats().dropped == 4);
  release = true;
}

TEST_CASE("flush_and_stop respects its deadline and reports the undelivered events") {
  FakeVizor absent(accept_all);
  GapRecorder gaps;
  Options options = fast_options();
  options.vizor = absent.url();
  EventStream stream(options, encode_seq(), gaps.listener());
  push_in_batches(stream, 500, 5);
  const auto before = Clock::now();
  CHECK_FALSE(stream.flush_and_stop(before + 200ms));
  CHECK(Clock::now() - before >= 200ms);
  CHECK(Clock::now() - before < 5s);
  REQUIRE(gaps.all().size() == 1);
  CHECK(is_accounted_for({}, gaps.all(), 500));
}

TEST_CASE("destroying a stream with a blocked stdout does not hang") {
  Pipe unread;
  Options options = fast_options();
  options.descriptor = unread.write_end();
  const auto before = Clock::now();
  {
    EventStream stream(options, encode_seq(1000), {});
    stream.push(make_events(1, 1000));
  }
  CHECK(Clock::now() - before < 5s);
}

}  // namespace graftd::sinks
