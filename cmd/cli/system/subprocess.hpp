#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <stop_token>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>
#include <vector>

// Starts every program that graftd runs: the user's for `client watch`, `lock`, `elect` and `demo`,
// the demo's nodes, the replay of a lesson, and the tools of `chaos`.

namespace graftd::cli {

// Environment variables for a child process, as (name, value) pairs. They are added to the
// inherited environment and override variables of the same name.
using EnvVars = std::vector<std::pair<std::string, std::string>>;

// Returns false if a variable cannot have `value`, because it is too large or contains a NUL byte.
// spawn_program() omits such a variable.
bool fits_in_environment(std::string_view name, std::string_view value);

// The exit code for a program that could not be started, as in a POSIX shell.
constexpr int exit_not_found = 127;
// A program that a signal has killed gets this exit code plus the number of the signal.
constexpr int signal_exit_base = 128;

// The program that spawn_program() or run_program() starts, and how to start it.
struct SpawnOptions {
  std::vector<std::string> argv;  // The program and its arguments. Must not be empty.
  EnvVars env_vars;               // Added to the environment of this process.
  // Selects by name which variables of this process the child inherits. By default, all.
  std::function<bool(std::string_view)> inherits = [](std::string_view) { return true; };
  int stdin_fd = -1;               // The child's standard input; -1 to inherit ours.
  int output_fd = -1;              // Its standard output and error; -1 to inherit ours.
  int error_fd = -1;               // Its standard error, if that is not `output_fd`.
  std::vector<int> passed_fds{};   // The only descriptors above 2 that the child inherits.
  bool new_process_group = false;  // Lets one signal reach the child and its descendants.
  bool new_network_namespace = false;
  // The signal that the child receives when the calling thread ends, however it ends; 0 for none.
  int parent_death_signal = 0;
  // Called in the parent while the child exists but has not run the program yet. Must not throw.
  std::function<void(pid_t child)> before_exec{};
};

// Returns the descriptors above 2 that lack FD_CLOEXEC. Before a command opens anything, they are
// those that its caller has passed, as in `graftd demo -- ./test 3>report`. Later they include
// Asio's sockets.
std::vector<int> inheritable_fds();

// Why a program could not be started.
struct SpawnError {
  enum class Step : std::uint8_t { fork, unshare, exec };

  Step step = Step::fork;
  int error = 0;  // The value of errno.
};

// Starts a child process, searching the child's PATH for the program, and returns its PID; the
// caller must reap the child.
std::expected<pid_t, SpawnError> try_spawn_program(const SpawnOptions& options);

// Like try_spawn_program(), but prints an error to standard error, and then returns -1.
pid_t spawn_program(const SpawnOptions& options);

// Waits for the child to exit, reaps it, and returns what to_exit_code() makes of its status.
int wait_for_program(pid_t child);

// Converts a waitpid() status to an exit code as a shell does: the process's own exit code, or 128
// plus the number of the signal that killed it.
int to_exit_code(int status);

// Runs a program with `input` as its standard input and waits for it to exit. Returns its exit code
// (128 plus the signal number if it was killed), or 127 if it could not be started. A request of
// `stop` kills the program.
int run_program(SpawnOptions options, const std::string& input, const std::stop_token& stop = {});

}  // namespace graftd::cli
