#include "cmd/cli/system/log_reopen.hpp"

#include "net/sinks/sinks.hpp"
#include "net/tls/certificates.hpp"

#include <climits>
#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

namespace graftd::cli {
namespace {

// Standard output or standard error. The path is recorded at startup, because /proc shows the new
// name once the file has been rotated.
struct StandardStream {
  int fd;
  mode_t mode = 0;
  std::array<char, PATH_MAX> path{};  // Empty if the stream is not a regular file.
};

std::array<StandardStream, 2> standard_streams = {{{.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}}};

void record_path(StandardStream& stream) {
  struct stat open_file{};

  struct stat named_file{};

  const std::string link = fmt::format("/proc/self/fd/{}", stream.fd);
  const ssize_t size = readlink(link.c_str(), stream.path.data(), stream.path.size() - 1);
  const bool is_named_file =
      size > 0 && fstat(stream.fd, &open_file) == 0 && S_ISREG(open_file.st_mode) &&
      stat(stream.path.data(), &named_file) == 0 && named_file.st_ino == open_file.st_ino &&
      named_file.st_dev == open_file.st_dev;
  stream.mode = open_file.st_mode & 0777;
  if (!is_named_file) {
    stream.path.fill('\0');
  }
}

// Runs in the signal handler, so it may call only async-signal-safe functions.
void log_reopen_failure(const StandardStream& stream) {
  const auto print = [](const char* text) {
    [[maybe_unused]] const ssize_t ignored = write(STDERR_FILENO, text, std::strlen(text));
  };
  print("graftd: SIGHUP: cannot reopen ");
  print(stream.path.data());
  print("; still writing to the old file. Check that this user has write permission\n");
}

void reopen_stream(const StandardStream& stream) {
  if (stream.path.front() == '\0') {
    return;
  }
  const int fd = open(stream.path.data(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, stream.mode);
  if (fd < 0) {
    return log_reopen_failure(stream);
  }
  dup2(fd, stream.fd);
  close(fd);
}

void on_sighup(int /*signal*/) {
  const int saved_errno = errno;
  for (const StandardStream& stream : standard_streams) {
    reopen_stream(stream);
  }
  sinks::request_reopen();
  tls::request_reload();
  errno = saved_errno;
}

}  // namespace

void install_sighup_handler() {
  for (StandardStream& stream : standard_streams) {
    record_path(stream);
  }

  struct sigaction action{};

  action.sa_handler = on_sighup;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  sigaction(SIGHUP, &action, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

}  // namespace graftd::cli
