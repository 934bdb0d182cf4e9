#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <sys/types.h>
#include <utility>
#include <vector>

namespace graftd::client {

// Variables for a program besides those that this process has.
using EnvVars = std::vector<std::pair<std::string, std::string>>;

// A value that is longer, or has a zero in it, fits into no variable (MAX_ARG_STRLEN of Linux).
constexpr std::size_t env_var_bytes_max = 128 << 10;

constexpr int exit_not_found = 127;

struct SpawnOptions {
  std::vector<std::string> argv;
  EnvVars env_vars;
  int stdin_fd = -1;               // what it reads; -1: what this process does
  bool new_process_group = false;  // of processes, so that all that it starts can be ended with it
  // Called in the parent while the child exists but has not run the program yet. Must not throw.
  std::function<void(pid_t child)> before_exec{};
};

// Starts a program, found as the shell does. -1 if that cannot be, which is told.
pid_t spawn_program(const SpawnOptions& options);

// As a shell has it, of what waitpid() says: 128 and the signal that ended it.
int to_exit_code(int status);

// Runs a program until it ends; `input` is what it can read. Its exit code; 127 if there is none.
int run_program(SpawnOptions options, const std::string& input);

}  // namespace graftd::client
