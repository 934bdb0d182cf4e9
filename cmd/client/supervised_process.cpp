#include "cmd/client/supervised_process.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <ctime>
#include <new>
#include <poll.h>
#include <stdexcept>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

namespace graftd {

// In microseconds of that clock. The guard reads it whenever it looks.
struct GuardedProgram::Limits {
  std::atomic<std::int64_t> ask = 0;    // from then on it is told to end
  std::atomic<std::int64_t> force = 0;  // from then on it is killed
};

namespace {

std::int64_t now_us() { return awake_or_asleep().time_since_epoch().count(); }

bool has_ended(int handle, std::int64_t wait_ms) {
  pollfd entry{.fd = handle, .events = POLLIN, .revents = 0};
  return ::poll(&entry, 1, static_cast<int>(wait_ms)) > 0;
}

// Calls nothing that a process with threads may not call behind fork().
template <class Limits>
[[noreturn]] void guard(int handle, pid_t target, const Limits& limits) {
  constexpr std::int64_t look_every_ms = 500;  // limits are moved away, and seldom brought near
  ::setsid();
  bool was_asked = false;
  while (!has_ended(handle, 0)) {
    const std::int64_t now = now_us();
    const std::int64_t force = limits.force;
    const std::int64_t ask = limits.ask;
    const std::int64_t due = was_asked ? force : std::min(ask, force);
    if (now >= force) {
      ::kill(target, SIGKILL);
    } else if (now >= ask && !was_asked) {
      was_asked = true;
      ::kill(target, SIGTERM);
    }
    if (has_ended(handle, std::clamp<std::int64_t>((due - now) / 1000 + 1, 1, look_every_ms))) {
      break;
    }
  }
  ::_exit(0);
}

}  // namespace

Instant awake_or_asleep() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant(std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec / 1000));
}

// On a terminal it stays in our group, to which Ctrl-C and Ctrl-Z go.
GuardedProgram::GuardedProgram(const std::vector<std::string>& words,
                               const Variables& variables,
                               Duration time,
                               Instant ends)
    : time_(time), own_group_(::isatty(STDIN_FILENO) == 0) {
  static_assert(std::atomic<std::int64_t>::is_always_lock_free);
  void* page =
      ::mmap(nullptr, sizeof(Limits), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) {
    throw std::runtime_error("cannot allocate memory for the watchdog process: " +
                             std::generic_category().message(errno));
  }
  limits_ = new (page) Limits;
  prolong(ends);
  // The watchdog starts first, because this process may be stopped at any moment.
  int error = 0;
  const auto start_guard = [&](pid_t child) {
    // The header that has pidfd_open() is for C alone in glibc 2.36.
    handle_ = static_cast<int>(::syscall(SYS_pidfd_open, child, 0));
    guard_ = handle_ < 0 ? -1 : ::fork();
    if (guard_ == 0) {
      guard(handle_, own_group_ ? -child : child, *limits_);
    }
    if (guard_ < 0) {
      error = errno;
      ::kill(child, SIGKILL);
    }
  };
  program_ = start_program({.words = words,
                            .variables = variables,
                            .own_group = own_group_,
                            .before_exec = start_guard});
  if (program_ < 0) {
    exit_code_ = exit_not_found;
  } else if (error != 0) {
    throw std::runtime_error("cannot start the watchdog process, so the program did not run: " +
                             std::generic_category().message(error));
  }
}

GuardedProgram::~GuardedProgram() {
  while (program_ >= 0 && !wait(std::chrono::seconds(1))) {
  }
  if (guard_ > 0) {
    while (::waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  if (handle_ >= 0) {
    ::close(handle_);
  }
  ::munmap(limits_, sizeof(Limits));
}

void GuardedProgram::prolong(Instant ends) {
  const std::int64_t end = ends.time_since_epoch().count();
  limits_->force = end - time_.count() / 10;
  limits_->ask = end - time_.count() / 3;
}

void GuardedProgram::end_now() {
  constexpr std::int64_t a_moment = 1'000'000;
  send(SIGTERM);
  limits_->force = std::min(limits_->force.load(), now_us() + a_moment);
}

void GuardedProgram::send(int signal) {
  if (!exit_code_) {
    ::kill(own_group_ ? -program_ : program_, signal);
  }
}

std::optional<int> GuardedProgram::wait(Duration most) {
  if (exit_code_ || (handle_ >= 0 && !has_ended(handle_, most.count() / 1000))) {
    return exit_code_;
  }
  int status = 0;
  if (::waitpid(program_, &status, 0) == program_) {
    exit_code_ = exit_code_of(status);
  }
  return exit_code_;
}

}  // namespace graftd
