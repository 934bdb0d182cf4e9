#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/help_text.hpp"
#include "cmd/cli/parsing/hints.hpp"
#include "cmd/help/completion.hpp"
#include "cmd/help/flag_reference.hpp"
#include "cmd/help/man_page.hpp"
#include "cmd/help/version.hpp"
#include "cmd/subcommands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ostream>

// The commands with which graftd documents itself:
//
//   graftd help [COMMAND ...]        prints the same text as --help (cmd/cli/parsing/help_text.hpp)
//   graftd man [PAGE]                prints a man page in roff (man_page.hpp)
//   graftd completion bash|zsh|fish  prints a shell completion script (completion.hpp)
//   graftd __complete WORD...        hidden; prints the candidates for the last word
//   graftd __flags                   hidden; prints docs/reference/flags.md (flag_reference.hpp)
//   graftd version                   prints the versions of graftd and its libraries (version.hpp)
//
// Help, man pages and completion are generated at run time from the command tree
// (cmd/cli/parsing/command.hpp), so a new command or flag appears in all of them without a change
// to this module.
//
// The completion scripts contain no command names. They call `graftd __complete` on every
// completion, so an installed script stays correct after an upgrade. Candidates that depend on a
// running cluster, such as member IDs, come from the CommandSpec::complete callback of the command.
//
// The only entry point is add_help_commands(), which is declared in cmd/subcommands.hpp.

namespace graftd::help {
namespace {

int print_completion_script(const cli::Invocation& invocation) {
  invocation.streams.out << completion_script(
      invocation.operands.empty() ? invocation.command.name() : "");
  return 0;
}

int print_candidates(const cli::Invocation& invocation) {
  invocation.streams.out << format_candidates(
      completion_candidates(*invocation.command.parent(), invocation.operands));
  return 0;
}

int print_man_page(const cli::Invocation& invocation) {
  const cli::Command& graftd = *invocation.command.parent();
  const cli::Command* program = invocation.operands.empty()
                                    ? &graftd
                                    : find_program_for_page(graftd, invocation.operands.front());
  if (program == nullptr || invocation.operands.size() > 1) {
    throw cli::UsageError(fmt::format("expected one of the pages {}: graftd man graftd-node",
                                      fmt::join(man_page_names(graftd), ", ")));
  }
  invocation.streams.out << render_man_page(graftd, *program, man_page_date());
  return 0;
}

int print_flag_reference(const cli::Invocation& invocation) {
  invocation.streams.out << render_flag_reference(*invocation.command.parent());
  return 0;
}

int print_help(const cli::Invocation& invocation) {
  const cli::Command* command = invocation.command.parent();
  for (auto word = invocation.operands.begin(); word != invocation.operands.end(); ++word) {
    const cli::Command* next = command->find_command(*word);
    if (next == nullptr) {
      throw cli::UsageError(
          command->commands().empty()
              ? fmt::format("{} has no command \"{}\"", command->full_name(), *word)
              : cli::unknown_command_message(*command, *word));
    }
    command = next;
  }
  invocation.streams.out << cli::help_text(*command);
  return 0;
}

int print_version(const cli::Invocation& invocation, bool as_json) {
  if (!invocation.operands.empty()) {
    throw cli::UsageError("version takes no arguments");
  }
  invocation.streams.out << (as_json ? version_json() : version_text());
  return 0;
}

}  // namespace

void add_help_commands(cli::Command& graftd) {
  const cli::CommandSpec completion{
      .name = "completion",
      .operands = "bash|zsh|fish",
      .summary = "print a shell completion script",
      .examples = "source <(graftd completion bash)",
      .commands = {
          {.name = "bash", .summary = "print the script; save it in /etc/bash_completion.d"},
          {.name = "zsh",
           .summary = "print the script; save it as _graftd in a directory of fpath"},
          {.name = "fish", .summary = "print the script; save it in ~/.config/fish/completions"}}};
  graftd.add_command(completion, print_completion_script).require_subcommand();
  graftd.add_command({.name = "man",
                      .operands = "[PAGE]",
                      .summary = "print the manual page of graftd, or of a command such as node",
                      .examples = "graftd man node | man -l -"},
                     print_man_page);
  graftd.add_command(
      {.name = "help", .operands = "[COMMAND ...]", .summary = "show help for a command"},
      print_help);
  cli::Command& version =
      graftd.add_command({.name = "version",
                          .summary = "print the versions of graftd and its libraries",
                          .env_prefix = ""});
  bool& as_json = version.make_state<bool>();
  version.json_flag(as_json, "print the versions as one JSON object");
  version.set_action(
      [&as_json](const cli::Invocation& invocation) { return print_version(invocation, as_json); });
  graftd.add_command({.name = "__complete"}, print_candidates);
  graftd.add_command({.name = "__flags"}, print_flag_reference);
}

}  // namespace graftd::help
