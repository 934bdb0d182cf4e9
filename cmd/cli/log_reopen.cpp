#include "cmd/cli/log_reopen.hpp"

#include "net/sinks/sinks.hpp"
#include "net/tls/certificates.hpp"

#include <climits>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

namespace graftd {
namespace {

// A standard stream that is a file. The kernel knows its name only until it is renamed.
struct Stream {
  int descriptor;
  mode_t mode = 0;
  std::array<char, PATH_MAX> path{};  // empty: no file
};

std::array<Stream, 2> standard_streams = {
    {{.descriptor = STDOUT_FILENO}, {.descriptor = STDERR_FILENO}}};

void remember(Stream& stream) {
  struct stat open_file {};

  struct stat named_file {};

  const std::string link = "/proc/self/fd/" + std::to_string(stream.descriptor);
  const ssize_t size = readlink(link.c_str(), stream.path.data(), stream.path.size() - 1);
  const bool known = size > 0 && fstat(stream.descriptor, &open_file) == 0 &&
                     S_ISREG(open_file.st_mode) && stat(stream.path.data(), &named_file) == 0 &&
                     named_file.st_ino == open_file.st_ino && named_file.st_dev == open_file.st_dev;
  stream.mode = open_file.st_mode & 0777;
  if (!known) {
    stream.path.fill('\0');
  }
}

// Only what a signal handler may call.
void say_kept(const Stream& stream) {
  const auto say = [](const char* text) {
    [[maybe_unused]] const ssize_t ignored = write(STDERR_FILENO, text, std::strlen(text));
  };
  say("graftd: SIGHUP: cannot reopen ");
  say(stream.path.data());
  say("; still writing to the old file. Check that this user has write permission\n");
}

void open_anew(const Stream& stream) {
  if (stream.path.front() == '\0') {
    return;
  }
  const int file = open(stream.path.data(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, stream.mode);
  if (file < 0) {
    return say_kept(stream);
  }
  dup2(file, stream.descriptor);
  close(file);
}

void on_hangup(int /*signal*/) {
  const int error = errno;
  for (const Stream& stream : standard_streams) {
    open_anew(stream);
  }
  open_event_files_anew();
  read_certificates_anew();
  errno = error;
}

}  // namespace

void outlive_hangups() {
  for (Stream& stream : standard_streams) {
    remember(stream);
  }

  struct sigaction action {};

  action.sa_handler = on_hangup;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  sigaction(SIGHUP, &action, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

}  // namespace graftd
