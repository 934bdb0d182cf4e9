#include "cmd/client/watchdog.hpp"

#include "cmd/client/descendants.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <ctime>
#include <optional>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

namespace graftd::client {
namespace {

// The time between SIGTERM and SIGKILL after the order to terminate.
constexpr Duration termination_grace = std::chrono::seconds(1);
// The timeout of poll() stands still while the machine is suspended, so no wait may be long.
constexpr Duration watchdog_wait_max = std::chrono::milliseconds(500);
// A process may fork while the descendants are listed, so SIGKILL is repeated.
constexpr Duration sigkill_interval = std::chrono::milliseconds(10);

void send_program_exit(int socket, const ProgramExit& program_exit) {
  ::send(socket, &program_exit, sizeof program_exit, MSG_NOSIGNAL);
}

class Watchdog {
 public:
  Watchdog(int socket, pid_t client, pid_t program, bool has_own_group, SignalDeadlines deadlines)
      : socket_(socket),
        client_(client),
        program_(program),
        has_own_group_(has_own_group),
        deadlines_(deadlines) {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGCHLD, SIGHUP, SIGINT, SIGTERM}) {
      sigaddset(&signals, signal);
    }
    signal_fd_ = ::signalfd(-1, &signals, SFD_NONBLOCK);
  }

  // Returns when nothing is left to watch.
  void run() {
    for (;;) {
      read_orders();
      read_signals();
      if (phase_ != Phase::finished && boottime_now() >= deadlines_.sigterm_at) {
        terminate();
      }
      if (!reap_children() || (phase_ == Phase::finished && socket_ < 0)) {
        return;
      }
      if (phase_ == Phase::terminating && boottime_now() >= deadlines_.sigkill_at &&
          signal_descendants(SIGKILL) == 0 && has_program_exited_) {
        return;  // The remaining processes belong to other users.
      }
      wait_for_event();
    }
  }

 private:
  enum class Phase : std::uint8_t {
    running,
    finished,       // The program has exited normally, so the deadlines do not apply.
    shutting_down,  // SIGTERM was sent, but the program may take as long as the lease is renewed.
    terminating,    // SIGTERM was sent, and SIGKILL follows whatever the client does.
  };

  void read_orders() {
    while (socket_ >= 0) {
      WatchdogOrder order;
      const ssize_t size = ::recv(socket_, &order, sizeof order, MSG_DONTWAIT);
      if (size > 0) {
        obey(order);
      } else if (size < 0 && errno == EAGAIN) {
        return;
      } else {
        ::close(std::exchange(socket_, -1));
      }
    }
  }

  void obey(const WatchdogOrder& order) {
    switch (order.kind) {
      case WatchdogOrder::Kind::postpone:
        if (phase_ != Phase::terminating && !has_program_exited_) {
          deadlines_ = order.deadlines;
        }
        return;
      case WatchdogOrder::Kind::forward_signal:
        if (!has_program_exited_) {
          ::kill(has_own_group_ ? -program_ : program_, order.signal);
        }
        return;
      case WatchdogOrder::Kind::shut_down:
        shut_down();
        return;
      case WatchdogOrder::Kind::terminate:
        deadlines_.sigkill_at = std::min(deadlines_.sigkill_at, boottime_now() + termination_grace);
        terminate();
        return;
      case WatchdogOrder::Kind::dismiss:
        if (phase_ == Phase::running && has_program_exited_) {
          phase_ = Phase::finished;
        }
        return;
    }
  }

  void shut_down() {
    if (phase_ != Phase::terminating) {
      phase_ = Phase::shutting_down;
      signal_descendants(SIGTERM);
      signal_descendants(SIGCONT);  // A stopped process would never act on SIGTERM.
    }
  }

  // A stopped process stays stopped, because the lock may belong to another client already.
  void terminate() {
    if (phase_ != Phase::terminating) {
      phase_ = Phase::terminating;
      signal_descendants(SIGTERM);
    }
  }

  // A program that signals its parent means the command that has started it.
  void read_signals() const {
    signalfd_siginfo info{};
    while (::read(signal_fd_, &info, sizeof info) > 0) {
      if (info.ssi_signo != SIGCHLD && std::cmp_equal(info.ssi_pid, program_) &&
          ::getppid() == client_) {
        ::kill(client_, static_cast<int>(info.ssi_signo));
      }
    }
  }

  // Returns true if a child is left.
  bool reap_children() {
    for (;;) {
      int status = 0;
      const pid_t child = ::waitpid(-1, &status, WNOHANG);
      if (child <= 0) {
        return child == 0;
      }
      if (child == program_ && !has_program_exited_) {
        report_exit(status);
      }
    }
  }

  void report_exit(int status) {
    read_signals();  // The client must have the program's last signal before it sees the exit.
    has_program_exited_ = true;
    if (phase_ == Phase::running && WIFEXITED(status)) {
      phase_ = Phase::finished;
    }
    send_program_exit(
        socket_,
        {.code = cli::to_exit_code(status), .was_terminated = phase_ == Phase::terminating});
  }

  void wait_for_event() const {
    const Instant deadline =
        phase_ == Phase::terminating ? deadlines_.sigkill_at : deadlines_.sigterm_at;
    const Duration timeout =
        phase_ == Phase::finished
            ? watchdog_wait_max
            : std::clamp(deadline - boottime_now(), sigkill_interval, watchdog_wait_max);
    std::array<pollfd, 2> entries = {{{.fd = socket_, .events = POLLIN, .revents = 0},
                                      {.fd = signal_fd_, .events = POLLIN, .revents = 0}}};
    ::poll(entries.data(),
           entries.size(),
           static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(timeout).count()));
  }

  int socket_;  // -1 once the client has closed its end.
  int signal_fd_ = -1;
  const pid_t client_;
  const pid_t program_;
  const bool has_own_group_;
  SignalDeadlines deadlines_;
  Phase phase_ = Phase::running;
  bool has_program_exited_ = false;
};

}  // namespace

Instant boottime_now() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant(std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec / 1000));
}

// The client may have had threads when it forked. Allocating memory is safe all the same, because
// glibc and jemalloc hold their locks across fork().
void run_watchdog(int socket, cli::SpawnOptions program, SignalDeadlines deadlines) noexcept {
  const pid_t client = ::getppid();
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::signal(SIGCHLD, SIG_DFL);  // With an inherited SIG_IGN, the kernel discards exit codes.
  program.parent_death_signal = SIGKILL;
  program.before_exec = [](pid_t) { ::setsid(); };
  const pid_t child = cli::spawn_program(program);
  if (child < 0) {
    send_program_exit(socket, {.code = cli::exit_not_found});
    ::_exit(0);
  }
  // A reader of the client's output, or a peer of its connections, must not wait for this process.
  ::dup2(socket, STDIN_FILENO);
  ::close_range(STDIN_FILENO + 1, ~0U, 0);
  Watchdog(STDIN_FILENO, client, child, program.new_process_group, deadlines).run();
  ::_exit(0);
}

}  // namespace graftd::client
