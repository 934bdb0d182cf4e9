#include "cmd/logging/log_sink.hpp"

#include <doctest/doctest.h>

#include <array>
#include <fcntl.h>
#include <string>
#include <unistd.h>

using namespace graftd;

namespace {

struct Pipe {
  Pipe() { REQUIRE(::pipe2(ends.data(), O_CLOEXEC) == 0); }

  ~Pipe() {
    ::close(ends[0]);
    ::close(ends[1]);
  }

  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  std::string read() const {
    std::string text(1 << 20, '\0');
    const ssize_t count = ::read(ends[0], text.data(), text.size());
    text.resize(count < 0 ? 0 : static_cast<std::size_t>(count));
    return text;
  }

  std::array<int, 2> ends{};
};

std::string sample_drop_notice(std::uint64_t count) {
  return "dropped " + std::to_string(count) + " lines\n";
}

}  // namespace

TEST_CASE("R9 a log line that nobody reads holds up nobody, and is counted") {
  const Pipe pipe;
  LogSink sink(pipe.ends[1], sample_drop_notice);
  sink.take("first\n");
  CHECK(pipe.read() == "first\n");
  // More than any pipe holds: with a sink that waits this test would never end.
  for (int i = 0; i < 2000; ++i) {
    sink.take(std::string(1000, 'x') + "\n");
  }
  while (pipe.read().size() == 1 << 20) {
  }
  sink.take("again\n");
  const std::string text = pipe.read();
  CHECK(text.find(" lines\nagain\n") != std::string::npos);
  CHECK(text.find("dropped ") == 0);
  sink.take("and on\n");
  CHECK(pipe.read() == "and on\n");
}

TEST_CASE("a log line that is too long for a pipe is cut") {
  const Pipe pipe;
  LogSink sink(pipe.ends[1], sample_drop_notice);
  sink.take(std::string(100'000, 'x') + "\n");
  const std::string text = pipe.read();
  CHECK(text.size() == 4096);
  CHECK(text.back() == '\n');
}
