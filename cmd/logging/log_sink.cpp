#include "cmd/logging/log_sink.hpp"

#include <climits>

#include <poll.h>
#include <string>
#include <unistd.h>

namespace graftd {
namespace {

// A pipe that polls as writable takes so much without blocking, and surely no more.
constexpr std::size_t line_bytes_max = PIPE_BUF;

}  // namespace

void LogSink::take(std::string_view whole) {
  std::string line(whole.substr(0, line_bytes_max));
  line.back() = '\n';
  if (dropped_ > 0 && write(drop_notice_(dropped_))) {
    dropped_ = 0;
  }
  if (dropped_ > 0 || !write(line)) {
    ++dropped_;
  }
}

bool LogSink::write(std::string_view line) const {
  pollfd ready{.fd = descriptor_, .events = POLLOUT, .revents = 0};
  return ::poll(&ready, 1, 0) == 1 && (ready.revents & POLLOUT) != 0 &&
         ::write(descriptor_, line.data(), line.size()) == static_cast<ssize_t>(line.size());
}

}  // namespace graftd
