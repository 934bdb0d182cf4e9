#include "cmd/cli/logging/log_sink.hpp"

#include <climits>

#include <poll.h>
#include <string>
#include <unistd.h>

namespace graftd::logging {
namespace {

// A pipe that polls as writable accepts this many bytes without blocking; a longer write might
// block.
constexpr std::size_t line_bytes_max = PIPE_BUF;

}  // namespace

void NonBlockingSink::write_line(std::string_view full_line) {
  std::string line(full_line.substr(0, line_bytes_max));
  line.back() = '\n';
  if (dropped_ > 0 && try_write(format_drop_notice_(dropped_))) {
    dropped_ = 0;
  }
  if (dropped_ > 0 || !try_write(line)) {
    ++dropped_;
  }
}

bool NonBlockingSink::try_write(std::string_view line) const {
  pollfd poll_fd{.fd = descriptor_, .events = POLLOUT, .revents = 0};
  return ::poll(&poll_fd, 1, 0) == 1 && (poll_fd.revents & POLLOUT) != 0 &&
         ::write(descriptor_, line.data(), line.size()) == static_cast<ssize_t>(line.size());
}

}  // namespace graftd::logging
