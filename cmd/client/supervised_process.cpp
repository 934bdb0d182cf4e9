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

namespace graftd::client {

// Times in microseconds of CLOCK_BOOTTIME. The watchdog rereads them each time it wakes up.
struct SupervisedProcess::Deadlines {
  std::atomic<std::int64_t> sigterm_at_us = 0;
  std::atomic<std::int64_t> sigkill_at_us = 0;
};

namespace {

std::int64_t boottime_us() { return boottime_now().time_since_epoch().count(); }

bool wait_for_exit(int pidfd, std::int64_t timeout_ms) {
  pollfd entry{.fd = pidfd, .events = POLLIN, .revents = 0};
  return ::poll(&entry, 1, static_cast<int>(timeout_ms)) > 0;
}

// The main loop of the watchdog. It runs after fork() in a process that may have had threads, so it
// calls only async-signal-safe functions. `target` is a PID, or a negated process group ID.
template <class Deadlines>
[[noreturn]] void run_watchdog(int pidfd, pid_t target, const Deadlines& deadlines) {
  // Polling is enough, because deadlines are usually postponed and only rarely brought forward.
  constexpr std::int64_t poll_interval_ms = 500;
  ::setsid();
  bool sent_sigterm = false;
  while (!wait_for_exit(pidfd, 0)) {
    const std::int64_t now = boottime_us();
    const std::int64_t sigkill_at_us = deadlines.sigkill_at_us;
    const std::int64_t sigterm_at_us = deadlines.sigterm_at_us;
    const std::int64_t next_deadline_us =
        sent_sigterm ? sigkill_at_us : std::min(sigterm_at_us, sigkill_at_us);
    if (now >= sigkill_at_us) {
      ::kill(target, SIGKILL);
    } else if (now >= sigterm_at_us && !sent_sigterm) {
      sent_sigterm = true;
      ::kill(target, SIGTERM);
    }
    if (wait_for_exit(
            pidfd,
            std::clamp<std::int64_t>((next_deadline_us - now) / 1000 + 1, 1, poll_interval_ms))) {
      break;
    }
  }
  ::_exit(0);
}

}  // namespace

Instant boottime_now() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant(std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec / 1000));
}

// On a terminal the program stays in our process group, so that it receives Ctrl-C and Ctrl-Z.
SupervisedProcess::SupervisedProcess(cli::SpawnOptions program, Duration ttl, Instant lease_expiry)
    : ttl_(ttl), new_process_group_(::isatty(STDIN_FILENO) == 0) {
  static_assert(std::atomic<std::int64_t>::is_always_lock_free);
  void* page =
      ::mmap(nullptr, sizeof(Deadlines), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) {
    throw std::runtime_error("cannot allocate memory for the watchdog process: " +
                             std::generic_category().message(errno));
  }
  deadlines_ = new (page) Deadlines;
  extend_deadlines(lease_expiry);
  // The watchdog starts first, because this process may be stopped at any moment.
  int error = 0;
  const auto start_watchdog = [&](pid_t child) {
    // The glibc 2.36 header that declares pidfd_open() cannot be used from C++.
    pidfd_ = static_cast<int>(::syscall(SYS_pidfd_open, child, 0));
    watchdog_pid_ = pidfd_ < 0 ? -1 : ::fork();
    if (watchdog_pid_ == 0) {
      run_watchdog(pidfd_, new_process_group_ ? -child : child, *deadlines_);
    }
    if (watchdog_pid_ < 0) {
      error = errno;
      ::kill(child, SIGKILL);
    }
  };
  program.new_process_group = new_process_group_;
  program.before_exec = start_watchdog;
  child_pid_ = cli::spawn_program(program);
  if (child_pid_ < 0) {
    exit_code_ = cli::exit_not_found;
  } else if (error != 0) {
    throw std::runtime_error("cannot start the watchdog process, so the program did not run: " +
                             std::generic_category().message(error));
  }
}

SupervisedProcess::~SupervisedProcess() {
  while (child_pid_ >= 0 && !wait(std::chrono::seconds(1))) {
  }
  if (watchdog_pid_ > 0) {
    while (::waitpid(watchdog_pid_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  if (pidfd_ >= 0) {
    ::close(pidfd_);
  }
  ::munmap(deadlines_, sizeof(Deadlines));
}

void SupervisedProcess::extend_deadlines(Instant lease_expiry) {
  const std::int64_t expiry_us = lease_expiry.time_since_epoch().count();
  deadlines_->sigkill_at_us = expiry_us - ttl_.count() / 10;
  deadlines_->sigterm_at_us = expiry_us - ttl_.count() / 3;
}

void SupervisedProcess::terminate() {
  constexpr std::int64_t grace_period_us = 1'000'000;
  send_signal(SIGTERM);
  deadlines_->sigkill_at_us =
      std::min(deadlines_->sigkill_at_us.load(), boottime_us() + grace_period_us);
}

void SupervisedProcess::send_signal(int signal) {
  if (!exit_code_) {
    ::kill(new_process_group_ ? -child_pid_ : child_pid_, signal);
  }
}

std::optional<int> SupervisedProcess::wait(Duration timeout) {
  if (exit_code_ || (pidfd_ >= 0 && !wait_for_exit(pidfd_, timeout.count() / 1000))) {
    return exit_code_;
  }
  int status = 0;
  if (::waitpid(child_pid_, &status, 0) == child_pid_) {
    exit_code_ = cli::to_exit_code(status);
  }
  return exit_code_;
}

}  // namespace graftd::client
