#include "cmd/cli/system/subprocess.hpp"

#include "cmd/cli/system/system_info.hpp"
#include "core/text/number.hpp"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <iostream>
#include <optional>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>

extern char** environ;

namespace graftd::cli {
namespace {

std::string errno_message(int error) { return std::generic_category().message(error); }

std::vector<std::string> child_environment(const SpawnOptions& options) {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (options.inherits(text.substr(0, text.find('=')))) {
      entries.emplace_back(text);
    }
  }
  for (const auto& [name, value] : options.env_vars) {
    const std::string prefix = name + "=";
    std::erase_if(entries, [&](const std::string& old) { return old.starts_with(prefix); });
    if (fits_in_environment(name, value)) {
      entries.push_back(fmt::format("{}={}", name, value));
    }
  }
  return entries;
}

// `strings` must outlive the result.
std::vector<char*> to_c_strings(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  pointers.reserve(strings.size() + 1);
  for (std::string& text : strings) {
    pointers.push_back(text.data());
  }
  pointers.push_back(nullptr);
  return pointers;
}

// Returns nullopt if the other side closed the socket without sending a value.
template <class Value>
std::optional<Value> receive_value(int socket) {
  Value value{};
  ssize_t size = 0;
  do {
    size = ::recv(socket, &value, sizeof value, MSG_WAITALL);
  } while (size < 0 && errno == EINTR);
  return size > 0 ? std::optional(value) : std::nullopt;
}

template <class Value>
void send_value(int socket, const Value& value) {
  ::send(socket, &value, sizeof value, MSG_NOSIGNAL);
}

bool redirect(int from, int to) { return from < 0 || ::dup2(from, to) >= 0; }

// Runs in the child. Waits for the parent's permission, and sends a SpawnError if it fails. It must
// not allocate memory, because another thread may have held the allocator's lock during the fork.
[[noreturn]] void exec_when_released(
    int socket, pid_t parent, const SpawnOptions& options, char** arguments, char** environment) {
  ::prctl(PR_SET_PDEATHSIG, options.parent_death_signal);
  // A parent that has ended before the line above sends no signal.
  if (::getppid() != parent || !receive_value<char>(socket)) {
    ::_exit(exit_not_found);
  }
  sigset_t no_signals;
  sigemptyset(&no_signals);
  ::pthread_sigmask(SIG_SETMASK, &no_signals, nullptr);
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  for (const int fd : options.passed_fds) {
    ::fcntl(fd, F_SETFD, 0);
  }
  if (options.new_network_namespace && ::unshare(CLONE_NEWNET) != 0) {
    send_value(socket, SpawnError{SpawnError::Step::unshare, errno});
    ::_exit(exit_not_found);
  }
  const int error_fd = options.error_fd >= 0 ? options.error_fd : options.output_fd;
  if (redirect(options.stdin_fd, STDIN_FILENO) && redirect(options.output_fd, STDOUT_FILENO) &&
      redirect(error_fd, STDERR_FILENO)) {
    environ = environment;  // execvpe() would search the parent's PATH.
    ::execvp(arguments[0], arguments);
  }
  send_value(socket, SpawnError{SpawnError::Step::exec, errno});
  ::_exit(exit_not_found);
}

}  // namespace

bool fits_in_environment(std::string_view name, std::string_view value) {
  constexpr std::size_t entry_bytes_max = 128 << 10;  // Linux's MAX_ARG_STRLEN, for "NAME=value".
  return name.size() + value.size() + 2 < entry_bytes_max && !value.contains('\0');
}

std::vector<int> inheritable_fds() {
  std::vector<int> fds;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", ignored)) {
    const int fd = parse_number<int>(entry.path().filename().string()).value_or(-1);
    if (fd > STDERR_FILENO && ::fcntl(fd, F_GETFD) == 0) {
      fds.push_back(fd);
    }
  }
  return fds;
}

std::expected<pid_t, SpawnError> try_spawn_program(const SpawnOptions& options) {
  std::vector<std::string> argv = options.argv;
  std::vector<std::string> env_vars = child_environment(options);
  std::vector<char*> arguments = to_c_strings(argv);
  std::vector<char*> environment = to_c_strings(env_vars);
  std::array<int, 2> sockets{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    return std::unexpected(SpawnError{SpawnError::Step::fork, errno});
  }
  const auto [parent_end, child_end] = sockets;
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  if (child == 0) {
    ::close(parent_end);
    exec_when_released(child_end, parent, options, arguments.data(), environment.data());
  }
  const int fork_error = errno;
  ::close(child_end);
  if (child < 0) {
    ::close(parent_end);
    return std::unexpected(SpawnError{SpawnError::Step::fork, fork_error});
  }
  if (options.new_process_group) {
    ::setpgid(child, child);
  }
  if (options.before_exec) {
    options.before_exec(child);
  }
  send_value(parent_end, '!');
  const std::optional<SpawnError> failure = receive_value<SpawnError>(parent_end);
  ::close(parent_end);
  if (failure) {
    wait_for_program(child);
    return std::unexpected(*failure);
  }
  return child;
}

pid_t spawn_program(const SpawnOptions& options) {
  const std::expected<pid_t, SpawnError> result = try_spawn_program(options);
  if (!result) {
    std::cerr << "graftd: cannot run " << options.argv.front() << ": "
              << errno_message(result.error().error) << "\n";
    return -1;
  }
  return *result;
}

int wait_for_program(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return to_exit_code(status);
}

int to_exit_code(int status) {
  return WIFEXITED(status) ? WEXITSTATUS(status) : signal_exit_base + WTERMSIG(status);
}

int run_program(SpawnOptions options, const std::string& input, const std::stop_token& stop) {
  options.stdin_fd = make_memfd(input);
  if (options.stdin_fd < 0) {
    std::cerr << "graftd: cannot buffer the value for the program: " << errno_message(errno)
              << "\n";
    return exit_not_found;
  }
  const pid_t child = spawn_program(options);
  ::close(options.stdin_fd);
  if (child < 0) {
    return exit_not_found;
  }
  {
    // The child is reaped only after the callback is gone, so no other process can have its PID.
    const std::stop_callback kill_child(stop, [child] { ::kill(child, SIGKILL); });
    siginfo_t info{};
    while (::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT) < 0 &&
           errno == EINTR) {
    }
  }
  return wait_for_program(child);
}

}  // namespace graftd::cli
