#include "cmd/cli/command.hpp"
#include "cmd/cli/command_line.hpp"
#include "cmd/cli/hints.hpp"
#include "cmd/cli/quoting.hpp"
#include "cmd/subcommands.hpp"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <iostream>

namespace graftd {
namespace {

constexpr int exit_failure = 1;
constexpr int exit_usage = 2;

using Arguments = std::vector<std::string>;

// Accepts --version after at most two words ("client bench --version") and -v after at most one, so
// that `client put key --version` writes a value.
bool asks_for_version(const Arguments& arguments) {
  if (arguments.empty()) {
    return false;
  }
  const std::string& first = arguments.front();
  const std::string& last = arguments.back();
  const bool is_tool = first == "vizor" || first == "chaos";
  return (last == "--version" && (first == "node" || is_tool)) ||
         (arguments.size() <= 3 && (last == "--version" || last == "-version")) ||
         (arguments.size() <= 2 && (last == "-v" || last == "-V")) ||
         (arguments.size() == 1 && last == "version") ||
         (arguments.size() == 2 && last == "version" && (first == "client" || is_tool));
}

// Rewrites the alternative ways to invoke a command. `executable` is the file name in argv[0].
Arguments expand_shorthands(const CliCommand& graftd,
                            const std::string& executable,
                            Arguments arguments) {
  if (!arguments.empty() && arguments.front() == "__complete") {
    arguments.insert(arguments.begin() + 1, "--");  // The rest is the line being completed.
  } else if (asks_for_version(arguments)) {
    arguments = {"version"};
  } else if (executable == "raftnode" || executable == "vizor") {
    // The original demo had separate programs with these names, which are now links to graftd.
    arguments.insert(arguments.begin(), executable == "raftnode" ? "node" : "vizor");
  } else if (arguments.size() > 1 && arguments[1] == "help" &&
             graftd.find_command(arguments[0]) != nullptr &&
             std::ranges::none_of(arguments, [](auto& word) { return word.starts_with('-'); })) {
    std::swap(arguments[0], arguments[1]);  // "client help put" means "help client put".
  }
  return arguments;
}

int run(const std::string& executable, const Arguments& arguments) {
  CliCommand graftd(
      {.name = "graftd",
       .operands = "COMMAND ...",
       .summary = "a distributed key-value store built on Raft, compatible with etcd's API",
       .examples = "graftd node -id node0 ~/node0\n"
                   "graftd client put user kj\n"
                   "graftd help client put"});
  graftd.require_subcommand(1);
  add_node_command(graftd);
  add_client_command(graftd);
  add_lessons_command(add_vizor_command(graftd));
  add_sim_command(add_chaos_command(graftd));
  add_restore_command(graftd);
  add_cert_command(graftd);
  add_help_commands(graftd);

  CommandLine line(graftd, process_environment);
  const auto report = [&](const std::exception& error) {
    std::cerr << line.command().program().full_name() << ": " << with_logins_hidden(error.what())
              << "\n";
  };
  try {
    line.parse(expand_shorthands(graftd, executable, arguments));
    if (!line.wants_help()) {
      reject_misspelled_variables(line.command(), process_variable_names());
    }
    return line.run(process_streams(process_environment));
  } catch (const BadUsage& error) {
    report(error);
    std::cerr << "Try: " << line.command().full_name() << " --help\n";
    return exit_usage;
  } catch (const std::exception& error) {
    report(error);
    return exit_failure;
  }
}

}  // namespace
}  // namespace graftd

int main(int argc, char** argv) {
  if (argc == 0) {
    return graftd::run("", {});
  }
  return graftd::run(std::filesystem::path(argv[0]).filename().string(), {argv + 1, argv + argc});
}
