#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/command_line.hpp"
#include "cmd/cli/parsing/hints.hpp"
#include "cmd/cli/terminal/escaping_buffer.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/subcommands.hpp"

#include <algorithm>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <iostream>
#include <map>

// The entry point of the graftd executable, which contains the node, the client, vizor (the web UI)
// and all tools as subcommands.
//
// main() builds one tree of commands (cmd/cli/parsing/command.hpp), parses the command line and
// runs the selected command. Each command lives in its own directory under cmd/ and adds itself
// through a function declared in cmd/subcommands.hpp:
//
//   graftd demo         cmd/demo      runs a disposable cluster with the web UI
//   graftd node         cmd/node      runs a cluster member
//   graftd etcd         cmd/etcd      runs a cluster member from etcd's flags
//   graftd client       cmd/client    reads and writes keys, and administers a cluster
//   graftd vizor        cmd/vizor     serves the web UI
//   graftd chaos        cmd/chaos     injects faults
//   graftd archive      cmd/archive   keeps the history of a graftd or an etcd in files
//   graftd restore      cmd/restore   creates a new cluster from a backup
//   graftd export       cmd/restore   writes a backup from a stopped node or an archive
//   graftd etcdutl      cmd/restore   inspects and restores backups with etcd's flags
//   graftd cert         cmd/cert      creates and renews TLS certificates
//   graftd help, ...    cmd/help      help, the man page, shell completion and the version
//
// A command returns its exit code or throws. A cli::UsageError exits with code 2 and points to
// --help; any other exception exits with code 1, and so does a command whose output was lost.
// Credentials in URLs are redacted from the message.

namespace graftd {
namespace {

constexpr int exit_failure = 1;
constexpr int exit_usage = 2;

using Arguments = std::vector<std::string>;

// Returns true if the last argument asks for the version. The number of words before it is limited,
// so that `client put key --version` writes a value and `client get version` reads a key.
bool is_version_request(const Arguments& arguments) {
  if (arguments.empty()) {
    return false;
  }
  const std::string& command = arguments.front();
  const bool is_tool = command == "vizor" || command == "chaos";
  const std::map<std::string_view, std::size_t> words_before_max = {
      {"--version", is_tool || command == "node" ? SIZE_MAX : 2},
      {"-version", 2},
      {"-v", 1},
      {"-V", 1},
      {"version", is_tool || command == "client" ? 1 : 0}};
  const auto limit = words_before_max.find(arguments.back());
  return limit != words_before_max.end() && arguments.size() - 1 <= limit->second;
}

// Rewrites the alternative ways to invoke a command. `executable` is the file name in argv[0].
Arguments expand_shorthands(const cli::Command& graftd,
                            const std::string& executable,
                            Arguments arguments) {
  if (!arguments.empty() && arguments.front() == "__complete") {
    arguments.insert(arguments.begin() + 1, "--");  // The rest is the line being completed.
  } else if (is_version_request(arguments)) {
    arguments = {"version"};
  } else if (executable == "etcdutl") {
    arguments.insert(arguments.begin(), executable);
  } else if (executable == "raftnode" || executable == "vizor") {
    // The original Go demo had separate programs with these names, which are links to graftd.
    arguments.insert(arguments.begin(), executable == "raftnode" ? "node" : "vizor");
  } else if (arguments.size() > 1 && arguments[1] == "help" &&
             graftd.find_command(arguments[0]) != nullptr &&
             std::ranges::none_of(arguments,
                                  [](auto& argument) { return argument.starts_with('-'); })) {
    std::swap(arguments[0], arguments[1]);  // "client help put" means "help client put".
  }
  return arguments;
}

int run(const std::string& executable, const Arguments& arguments) {
  cli::Command graftd(
      {.name = "graftd",
       .operands = "COMMAND ...",
       .summary = "a distributed key-value store built on Raft, compatible with etcd's API",
       .examples = "graftd demo\n"
                   "graftd node -id node0 ~/node0\n"
                   "graftd client put user kj\n"
                   "graftd help client put",
       .main_commands = {"demo", "node", "client", "vizor", "chaos"}});
  graftd.require_subcommand();
  demo::add_demo_command(graftd);
  node::add_node_command(graftd, executable == "raftnode");
  const cli::Command& etcd = etcdmain::add_etcd_command(graftd);
  if (executable == "etcd") {
    return etcdmain::run_etcd_command(etcd, arguments);
  }
  if (!arguments.empty() && arguments.front() == "etcd") {
    return etcdmain::run_etcd_command(etcd, {arguments.begin() + 1, arguments.end()});
  }
  client::add_client_command(graftd);
  vizor::add_lessons_commands(graftd, vizor::add_vizor_command(graftd));
  chaos::add_chaos_command(graftd);
  archive::add_archive_command(graftd);
  restore::add_restore_command(graftd);
  restore::add_export_command(graftd);
  restore::add_etcdutl_command(graftd);
  cert::add_cert_command(graftd);
  help::add_help_commands(graftd);

  cli::CommandLine command_line(graftd, cli::process_environment);
  const auto print_error = [&](const std::exception& error) {
    std::cerr << command_line.command().program().full_name() << ": "
              << cli::redact_url_credentials(error.what()) << "\n";
  };
  try {
    const cli::Streams streams = cli::process_streams(cli::process_environment);
    command_line.parse(expand_shorthands(graftd, executable, arguments), streams);
    if (!command_line.wants_help()) {
      cli::reject_misspelled_variables(command_line.command(), cli::process_env_var_names());
    }
    return command_line.run(streams);
  } catch (const cli::UsageError& error) {
    print_error(error);
    std::cerr << "Try: " << command_line.command().full_name() << " --help\n";
    return exit_usage;
  } catch (const std::bad_alloc&) {
    print_error(
        std::runtime_error("out of memory; raise the limit of this process (ulimit -d and -v)"));
    return exit_failure;
  } catch (const std::exception& error) {
    print_error(error);
    return exit_failure;
  }
}

}  // namespace
}  // namespace graftd

int main(int argc, char** argv) {
  graftd::cli::escape_standard_streams();
  const int exit_code = argc == 0 ? graftd::run("", {})
                                  : graftd::run(std::filesystem::path(argv[0]).filename().string(),
                                                {argv + 1, argv + argc});
  if (const std::error_code error = graftd::cli::flush_standard_output()) {
    std::cerr << "graftd: the command has run, but its output could not be written: "
              << error.message() << "\n";
    return std::max(exit_code, graftd::exit_failure);
  }
  return exit_code;
}
