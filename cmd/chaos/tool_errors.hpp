#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"

#include <string>
#include <vector>

namespace graftd::chaos {

// What the words of tc, ip, nft and iptables mean for a user. Pure.
struct Diagnosis {
  ExitCode exit_code = ExitCode::ok;
  std::string message;
  // Nothing was wrong: there was nothing to take away, or it was there already.
  bool harmless = false;
  // The kernel has no such classifier: another one may do.
  bool classifier_missing = false;
};

// For a command that did not end with status 0.
Diagnosis diagnose(const Command& command, const CommandResult& result);

// "no NET_ADMIN ...", for the check before anything is run.
std::string missing_privilege_message();

// Which package brings a tool.
std::string missing_tool_message(const std::string& tool);

// How far the steps came.
struct StepsResult {
  bool succeeded = true;
  bool changed = false;
  // Of the step that stopped them.
  Command failed_command;
  Diagnosis diagnosis;
};

// In order, until one fails; what is harmless to fail does not count.
StepsResult run_steps(Host& host, const std::vector<Step>& steps);

// All of them, whatever fails; the first failure is told.
StepsResult run_all_steps(Host& host, const std::vector<Step>& steps);

// For people: one command a line.
std::vector<std::string> format_steps(const std::vector<Step>& steps);
std::string join_lines(const std::vector<std::string>& lines, const std::string& indent);

}  // namespace graftd::chaos
