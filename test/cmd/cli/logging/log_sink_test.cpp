#include "cmd/cli/logging/log_sink.hpp"

#include <doctest/doctest.h>

#include <array>
#include <fcntl.h>
#include <string>
#include <unistd.h>

// Tests NonBlockingSink, which writes log lines without blocking.

using namespace graftd::logging;
using namespace graftd;

namespace {

struct Pipe {
  Pipe() { REQUIRE(::pipe2(fds.data(), O_CLOEXEC) == 0); }

  ~Pipe() {
    ::close(fds[0]);
    ::close(fds[1]);
  }

  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  std::string read() const {
    std::string text(1 << 20, '\0');
    const ssize_t count = ::read(fds[0], text.data(), text.size());
    text.resize(count < 0 ? 0 : static_cast<std::size_t>(count));
    return text;
  }

  std::array<int, 2> fds{};
};

std::string sample_drop_notice(std::uint64_t count) {
  return "dropped " + std::to_string(count) + " lines\n";
}

}  // namespace

TEST_CASE("R9 log lines for a full pipe are dropped and counted, and do not block") {
  const Pipe pipe;
  NonBlockingSink sink(pipe.fds[1], sample_drop_notice);
  sink.write_line("first\n");
  CHECK(pipe.read() == "first\n");
  // This is more than a pipe can buffer, so a blocking sink would hang here.
  for (int i = 0; i < 2000; ++i) {
    sink.write_line(std::string(1000, 'x') + "\n");
  }
  while (pipe.read().size() == 1 << 20) {
  }
  sink.write_line("again\n");
  const std::string text = pipe.read();
  CHECK(text.find(" lines\nagain\n") != std::string::npos);
  CHECK(text.find("dropped ") == 0);
  sink.write_line("and on\n");
  CHECK(pipe.read() == "and on\n");
}

TEST_CASE("a log line that is too long for a pipe is truncated") {
  const Pipe pipe;
  NonBlockingSink sink(pipe.fds[1], sample_drop_notice);
  sink.write_line(std::string(100'000, 'x') + "\n");
  const std::string text = pipe.read();
  CHECK(text.size() == 4096);
  CHECK(text.back() == '\n');
}
