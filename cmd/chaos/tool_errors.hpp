#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"

#include <string>
#include <vector>

// Runs the steps of a plan, and translates the errors of tc, ip and nft for the user.

namespace graftd::chaos {

// The interpretation of a failed tc, ip or nft command: a message for the user and the exit code
// that `graftd chaos` should return.
struct Diagnosis {
  ExitCode exit_code = ExitCode::ok;
  std::string message;
  // The failure can be ignored: the object to delete was already gone.
  bool harmless = false;
  // The kernel lacks the tc classifier that the command used; another classifier may work.
  bool classifier_missing = false;
};

// Explains why `command` failed by matching its standard error against known messages. An unknown
// failure yields ExitCode::rolled_back and the first line of standard error. Requires: the command
// did not exit with status 0. Runs nothing.
Diagnosis diagnose(const Command& command, const CommandResult& result);

// Returns the message that tells the user that CAP_NET_ADMIN is missing and how to get it.
std::string missing_privilege_message();

// Returns the message that tells the user that `tool` is not installed and which package has it.
std::string missing_tool_message(const std::string& tool);

// The outcome of running a sequence of steps.
struct StepsResult {
  bool succeeded = true;  // No step failed, apart from harmless failures.
  bool changed = false;   // At least one step succeeded.
  // The first command that failed. Set only if `succeeded` is false.
  Command failed_command;
  Diagnosis diagnosis;  // Why failed_command failed.
};

// Runs `steps` in order and stops at the first failure. Harmless failures, such as deleting an
// object that is already gone, are ignored.
StepsResult run_steps(Host& host, const std::vector<Step>& steps);

// Runs all of `steps` in order, continuing after failures, and reports the first failure that is
// not harmless. Used for undo, where as much as possible must be removed.
StepsResult run_all_steps(Host& host, const std::vector<Step>& steps);

// Formats `steps` as shell commands for the user, one string per command.
std::vector<std::string> format_steps(const std::vector<Step>& steps);
// Concatenates `lines`, with `indent` before each line and a newline after it.
std::string join_lines(const std::vector<std::string>& lines, const std::string& indent);

}  // namespace graftd::chaos
