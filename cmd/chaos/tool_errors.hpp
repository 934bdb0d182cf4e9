#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/plan.hpp"

#include <string>
#include <vector>

namespace graftd::chaos {

// What the words of tc, ip, nft and iptables mean for a user. Pure.
struct Explanation {
  Exit exit = Exit::done;
  std::string sentence;
  // Nothing was wrong: there was nothing to take away, or it was there already.
  bool harmless = false;
  // The kernel has no such classifier: another one may do.
  bool classifier_missing = false;
};

// For a command that did not end with status 0.
Explanation explain(const Command& command, const Outcome& outcome);

// "no NET_ADMIN ...", for the check before anything is run.
std::string privilege_sentence();

// Which package brings a tool.
std::string package_sentence(const std::string& tool);

// How far the steps came.
struct StepsEnd {
  bool done = true;
  bool changed_something = false;
  // Of the step that stopped them.
  Command failed;
  Explanation why;
};

// In order, until one fails; what is harmless to fail does not count.
StepsEnd run_steps(Host& host, const std::vector<Step>& steps);

// All of them, whatever fails; the first failure is told.
StepsEnd run_all_steps(Host& host, const std::vector<Step>& steps);

// For people: one command a line.
std::vector<std::string> to_lines(const std::vector<Step>& steps);
std::string to_text(const std::vector<std::string>& lines, const std::string& indent);

}  // namespace graftd::chaos
