#include "cmd/client/supervised_process.hpp"

#include "cmd/client/descendants.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <iostream>
#include <limits>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>

namespace graftd::client {
namespace {

[[noreturn]] void throw_watchdog_error(int error, const std::string& step) {
  throw std::system_error(
      error, std::generic_category(), "the program did not run, because " + step + " failed");
}

}  // namespace

SupervisedProcess::SupervisedProcess(const cli::SpawnOptions& program, SignalDeadlines deadlines)
    : bystanders_(find_descendants()) {
  if (!can_signal_descendants()) {
    throw_watchdog_error(errno, "a trial of /proc and pidfd_send_signal, which would end it,");
  }
  std::array<int, 2> sockets{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    throw_watchdog_error(errno, "creating a socket for its watchdog");
  }
  socket_ = store::FileDescriptor(sockets[0]);
  const store::FileDescriptor watchdog_end(sockets[1]);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // In case the watchdog is killed.
  sigset_t all_signals;
  sigset_t previous_mask;
  sigfillset(&all_signals);
  ::pthread_sigmask(SIG_SETMASK, &all_signals, &previous_mask);
  watchdog_ = ::fork();
  if (watchdog_ == 0) {
    ::close(socket_.get());
    run_watchdog(watchdog_end.get(), program, deadlines);
  }
  const int fork_error = errno;
  ::pthread_sigmask(SIG_SETMASK, &previous_mask, nullptr);
  if (watchdog_ < 0) {
    throw_watchdog_error(fork_error, "starting its watchdog process");
  }
}

SupervisedProcess::~SupervisedProcess() {
  while (!wait(std::chrono::seconds(1))) {
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);  // Nothing here would reap the processes that keep running.
  if (watchdog_ >= 0) {
    send({.kind = WatchdogOrder::Kind::dismiss});
    socket_ = store::FileDescriptor();
    cli::wait_for_program(watchdog_);
  }
}

void SupervisedProcess::postpone(SignalDeadlines deadlines) {
  send({.kind = WatchdogOrder::Kind::postpone, .deadlines = deadlines});
}

void SupervisedProcess::forward_signal(int signal) {
  send({.kind = WatchdogOrder::Kind::forward_signal, .signal = signal});
}

void SupervisedProcess::shut_down() {
  is_ending_ = true;
  send({.kind = WatchdogOrder::Kind::shut_down});
}

void SupervisedProcess::terminate() {
  is_ending_ = true;
  send({.kind = WatchdogOrder::Kind::terminate});
}

std::optional<ProgramExit> SupervisedProcess::wait(Duration timeout) {
  const auto timeout_ms = static_cast<int>(
      std::min<std::int64_t>(timeout.count() / 1000, std::numeric_limits<int>::max()));
  pollfd entry{.fd = socket_.get(), .events = POLLIN, .revents = 0};
  if (!has_result() && ::poll(&entry, 1, timeout_ms) > 0) {
    ProgramExit message;
    const ssize_t size = ::recv(socket_.get(), &message, sizeof message, 0);
    // A watchdog that exits with unread orders causes one ECONNRESET, ahead of its last message.
    if (size > 0) {
      exit_ = message;
    } else if (size == 0) {
      reap_watchdog();
    }
  }
  return has_result() ? exit_ : std::nullopt;
}

// A watchdog that was stopped must not keep this process from renewing its lease.
void SupervisedProcess::send(const WatchdogOrder& order) {
  ::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

bool SupervisedProcess::has_result() const {
  return watchdog_ < 0 || (exit_ && !exit_->was_terminated && !is_ending_);
}

void SupervisedProcess::reap_watchdog() {
  const int watchdog_exit_code = cli::wait_for_program(std::exchange(watchdog_, -1));
  if (watchdog_exit_code == 0 && exit_) {
    return;
  }
  while (signal_descendants(SIGKILL, bystanders_) > 0) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    while (::waitpid(-1, nullptr, WNOHANG) > 0) {
    }
  }
  std::cerr << "graftd client: killed the program and its descendants, because their watchdog "
               "process had died\n";
  exit_ = exit_.value_or(ProgramExit{.code = cli::signal_exit_base + SIGKILL});
}

}  // namespace graftd::client
