#pragma once

#include "cmd/cli/parsing/command_spec.hpp"
#include "cmd/cli/system/subprocess.hpp"
#include "cmd/demo/demo.hpp"
#include "cmd/demo/signals.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The environment in which a user's commands reach a demo, and the program that a demo runs.

namespace graftd::demo {

// Returns true for a variable that was meant for another cluster, and would keep a client from this
// one.
bool is_for_another_cluster(std::string_view variable);

// Returns the variables that lead a client to `demo`.
cli::EnvVars cluster_variables(Demo& demo);

// Returns true if a shell finds this executable by its name.
bool is_on_path();

// Returns the word with which the user's shell runs this executable.
std::string own_command();

// The user's program. Its arguments are the operands of `invocation`.
struct Program {
  const cli::Invocation& invocation;
  const Signals& signals;
  std::vector<int> passed_fds;
};

// How a run of the program has ended.
struct ProgramExit {
  int code = 0;
  bool has_started = true;
  std::optional<int> stop_signal{};  // The demo was asked to stop meanwhile, and passed that on.
};

// Runs `program` against `demo`, and waits for it.
ProgramExit run_user_program(Demo& demo, const Program& program);

// Runs `program`. If it fails by itself, stops the demo and tells the user where the evidence is.
ProgramExit run_and_keep_evidence(Demo& demo, const Program& program);

// Returns the command that opens `recording` in the web UI.
std::string replay_command(const std::filesystem::path& recording);

}  // namespace graftd::demo
