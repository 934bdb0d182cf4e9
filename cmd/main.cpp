#include "cmd/quoting.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/suggest_line.hpp"

#include <algorithm>
#include <exception>
#include <filesystem>
#include <iostream>
#include <utility>

namespace graftd {
namespace {

constexpr int exit_failure = 1;
constexpr int exit_usage = 2;

struct Subcommand {
  const char* name;
  const char* link;  // the name the seed gave the program; it works as a link to this one
  int (*run)(std::vector<std::string> arguments);
  Manual (*manual)();  // nullptr: it reads no flags from the environment
};

int chaos_or_sim(std::vector<std::string> arguments) {
  if (!arguments.empty() && arguments.front() == "sim") {
    return chaos_sim_main({arguments.begin() + 1, arguments.end()});
  }
  return chaos_main(std::move(arguments));
}

int vizor_or_lessons(std::vector<std::string> arguments) {
  if (!arguments.empty() && arguments.front() == "lessons") {
    return vizor_lessons_main({arguments.begin() + 1, arguments.end()});
  }
  return vizor_main(std::move(arguments));
}

Manual vizor_and_lessons_manual() {
  Manual manual = vizor_manual();
  manual.commands.push_back(vizor_lessons_manual());
  return manual;
}

Manual chaos_and_sim_manual() {
  Manual manual = chaos_manual();
  manual.commands.push_back(chaos_sim_manual());
  return manual;
}

Manual graftd_manual() {
  return {
      .name = "graftd",
      .operands = "COMMAND ...",
      .summary = "a distributed key-value store built on Raft, compatible with etcd's API",
      .examples =
          "graftd node -id node0 ~/node0\n"
          "graftd client put user kj\n"
          "graftd help client put",
      .commands =
          {node_manual(),
           client_manual(),
           vizor_and_lessons_manual(),
           chaos_and_sim_manual(),
           restore_manual(),
           cert_manual(),
           {.name = "completion",
            .operands = "bash|zsh|fish",
            .summary = "print a shell completion script",
            .examples = "source <(graftd completion bash)",
            .commands =
                {{.name = "bash", .summary = "print the script; save it in /etc/bash_completion.d"},
                 {.name = "zsh",
                  .summary = "print the script; save it as _graftd in a directory of fpath"},
                 {.name = "fish",
                  .summary = "print the script; save it in ~/.config/fish/completions"}}},
           {.name = "man",
            .operands = "[PAGE]",
            .summary = "print a manual page: graftd, node, client, vizor, chaos or cert",
            .examples = "graftd man node | man -l -"},
           {.name = "help", .operands = "[COMMAND ...]", .summary = "show help for a command"},
           {.name = "version", .summary = "print the version"}},
      .habits = {{"server", "node"},
                 {"agent", "node"},
                 {"start", "node"},
                 {"run", "node"},
                 {"ctl", "client"},
                 {"certs", "cert"},
                 {"tls", "cert"},
                 {"cli", "client"},
                 {"ui", "vizor"},
                 {"dashboard", "vizor"}}};
}

// What is made of all that the commands say of themselves.
int run_candidates(std::vector<std::string> words) {
  return candidates_main(graftd_manual(), words);
}

int run_man(std::vector<std::string> words) { return man_main(graftd_manual(), words); }

constexpr Subcommand subcommands[] = {
    {"node", "raftnode", node_main, node_manual},
    {"client", nullptr, client_main, client_manual},
    {"vizor", "vizor", vizor_or_lessons, vizor_and_lessons_manual},
    {"chaos", nullptr, chaos_or_sim, chaos_and_sim_manual},
    {"restore", nullptr, restore_main, restore_manual},
    {"cert", nullptr, cert_main, nullptr},
    {"completion", nullptr, completion_main, nullptr},
    {"man", nullptr, run_man, nullptr},
    {"__complete", nullptr, run_candidates, nullptr}};

// Says what is wrong, or what graftd has not; then the line as it was meant, or where to read more.
int refuse(const std::string& speaker,
           const std::string& complaint,
           const std::vector<std::string>& words) {
  const Manual graftd = graftd_manual();
  const std::string lack = lack_in(graftd, words);
  std::cerr << speaker << ": " << with_logins_hidden(lack.empty() ? complaint : lack) << "\nTry: "
            << with_logins_hidden(
                   corrected_line(graftd, words).value_or(line_for_help(graftd, words)))
            << "\n";
  return exit_usage;
}

bool asks_for_help(const std::string& word) {
  return word == "--help" || word == "-help" || word == "-h";
}

void refuse_misspelt_variable(const Manual& program, const std::vector<std::string>& arguments) {
  const std::string sentence = misspelt_variable(program, graftd_manual, arguments);
  if (!sentence.empty()) {
    throw BadUsage(sentence);
  }
}

int run(const Subcommand& subcommand, const std::vector<std::string>& arguments) {
  const std::string speaker = std::string("graftd ") + subcommand.name;
  std::vector<std::string> words = {subcommand.name};
  words.insert(words.end(), arguments.begin(), arguments.end());
  try {
    if (subcommand.manual != nullptr && !asks_for_help(words.back())) {
      refuse_misspelt_variable(subcommand.manual(), arguments);
    }
    return subcommand.run(arguments);
  } catch (const BadUsage& error) {
    return refuse(speaker, error.what() + origin_in_environment(error.what(), arguments), words);
  } catch (const std::exception& error) {
    std::cerr << speaker << ": " << with_logins_hidden(error.what()) << "\n";
    return exit_failure;
  }
}

// Behind a command or two: "client --version", "client bench --version", but not "put key
// --version"; -v is behind a program at most.
bool asks_for_version(const std::vector<std::string>& arguments) {
  constexpr std::size_t commands_max = 2;
  const std::string last = arguments.empty() ? "" : arguments.back();
  const bool is_of_server =
      !arguments.empty() &&
      (arguments[0] == "node" || arguments[0] == "vizor" || arguments[0] == "chaos");
  return (is_of_server && last == "--version") ||
         (arguments.size() <= commands_max + 1 && (last == "--version" || last == "-version")) ||
         (arguments.size() <= commands_max && (last == "-v" || last == "-V")) ||
         (arguments.size() == 1 && last == "version") ||
         (arguments.size() == 2 && last == "version" &&
          (arguments[0] == "client" || arguments[0] == "vizor" || arguments[0] == "chaos"));
}

int refuse(const std::vector<std::string>& words) {
  return refuse("graftd",
                words.empty()
                    ? "missing command; use one of: node, client, vizor, chaos, restore or cert"
                    : "unknown command \"" + words.front() +
                          "\"; the commands are node, client, vizor, chaos, restore, cert, "
                          "completion, man, help and version",
                words);
}

int print_help(std::vector<std::string> words) {
  const Manual graftd = graftd_manual();
  if (const std::string fault = fault_of_path(graftd, words); !fault.empty()) {
    words.insert(words.begin(), "help");
    return refuse("graftd", fault, words);
  }
  std::cout << help_text(graftd, words);
  return 0;
}

// "client help put", as other programs have it.
bool asks_for_help_behind_program(const std::vector<std::string>& arguments) {
  return arguments.size() > 1 && arguments[1] == "help" &&
         std::ranges::none_of(arguments, [](const auto& word) { return word.starts_with('-'); }) &&
         find_command(graftd_manual(), arguments[0]) != nullptr;
}

int dispatch(const std::string& program, const std::vector<std::string>& arguments) {
  const std::string first = arguments.empty() ? "" : arguments.front();
  if (first != "__complete" && asks_for_version(arguments)) {
    std::cout << "graftd " << GRAFTD_VERSION << "\n";
    return 0;
  }
  for (const Subcommand& subcommand : subcommands) {
    if (subcommand.link != nullptr && program == subcommand.link) {
      return run(subcommand, arguments);
    }
  }
  if (arguments.size() == 2 && first != "__complete" && asks_for_help(arguments.back()) &&
      find_command(graftd_manual(), first) != nullptr) {
    return print_help({first});
  }
  if (first != "__complete" && asks_for_help_behind_program(arguments)) {
    std::vector<std::string> words = arguments;
    words.erase(words.begin() + 1);
    return print_help(words);
  }
  for (const Subcommand& subcommand : subcommands) {
    if (first == subcommand.name) {
      return run(subcommand, {arguments.begin() + 1, arguments.end()});
    }
  }
  if (first == "help" || asks_for_help(first)) {
    return print_help({arguments.begin() + 1, arguments.end()});
  }
  if (first == "version") {
    std::cerr << "graftd: version takes no arguments\nTry: graftd version\n";
    return exit_usage;
  }
  return refuse(arguments);
}

}  // namespace
}  // namespace graftd

int main(int count, char** words) {
  const std::string program =
      count > 0 ? std::filesystem::path(words[0]).filename().string() : std::string();
  return graftd::dispatch(
      program,
      count > 0 ? std::vector<std::string>(words + 1, words + count) : std::vector<std::string>());
}
