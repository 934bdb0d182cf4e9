#include "cmd/cli/command.hpp"
#include "cmd/cli/help_text.hpp"
#include "cmd/cli/hints.hpp"
#include "cmd/help/completion.hpp"
#include "cmd/help/man_page.hpp"
#include "cmd/subcommands.hpp"

#include <ostream>

namespace graftd {
namespace {

int print_completion_script(const Invocation& call) {
  call.streams.out << completion_script(call.operands.empty() ? call.command.get_name() : "");
  return 0;
}

int print_candidates(const Invocation& call) {
  call.streams.out << candidate_lines(candidates(*call.command.parent(), call.operands));
  return 0;
}

int print_man_page(const Invocation& call) {
  const CliCommand& graftd = *call.command.parent();
  const CliCommand* program =
      call.operands.empty() ? &graftd : program_of_page(graftd, call.operands.front());
  if (program == nullptr || call.operands.size() > 1) {
    throw BadUsage(
        "expected one of the pages graftd, graftd-node, graftd-client, graftd-vizor, graftd-cert "
        "or graftd-chaos: graftd man graftd-node");
  }
  call.streams.out << man_page(graftd, *program, date_of_pages());
  return 0;
}

int print_help(const Invocation& call) {
  const CliCommand* command = call.command.parent();
  for (auto word = call.operands.begin(); word != call.operands.end(); ++word) {
    const CliCommand* next = command->find_command(*word);
    if (next == nullptr) {
      throw BadUsage(command->commands().empty()
                         ? command->full_name() + " has no command \"" + *word + "\""
                         : unknown_command_message(*command, {word, call.operands.end()}));
    }
    command = next;
  }
  call.streams.out << help_text(*command);
  return 0;
}

int print_version(const Invocation& call) {
  if (!call.operands.empty()) {
    throw BadUsage("version takes no arguments");
  }
  call.streams.out << "graftd " << GRAFTD_VERSION << "\n";
  return 0;
}

}  // namespace

void add_help_commands(CliCommand& graftd) {
  const CommandSpec completion{
      .name = "completion",
      .operands = "bash|zsh|fish",
      .summary = "print a shell completion script",
      .examples = "source <(graftd completion bash)",
      .commands = {
          {.name = "bash", .summary = "print the script; save it in /etc/bash_completion.d"},
          {.name = "zsh",
           .summary = "print the script; save it as _graftd in a directory of fpath"},
          {.name = "fish", .summary = "print the script; save it in ~/.config/fish/completions"}}};
  graftd.add_command(completion, print_completion_script).require_subcommand(1);
  graftd.add_command({.name = "man",
                      .operands = "[PAGE]",
                      .summary = "print a manual page: graftd, node, client, vizor, chaos or cert",
                      .examples = "graftd man node | man -l -"},
                     print_man_page);
  graftd.add_command(
      {.name = "help", .operands = "[COMMAND ...]", .summary = "show help for a command"},
      print_help);
  graftd.add_command({.name = "version", .summary = "print the version"}, print_version);
  graftd.add_command({.name = "__complete"}, print_candidates);
}

}  // namespace graftd
