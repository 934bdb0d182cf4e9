#include "cmd/cli/parsing/command.hpp"

#include "cmd/cli/logging/log.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/subprocess.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/cli/terminal/quoting.hpp"
#include "cmd/demo/demo.hpp"
#include "cmd/subcommands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <memory>
#include <ostream>
#include <sstream>
#include <sys/wait.h>

namespace graftd::demo {
namespace {

constexpr int nodes_max = 9;
constexpr std::uint16_t port_default = 8090;
constexpr auto start_timeout = std::chrono::seconds(120);

// Receives SIGCHLD and the signals that ask the demo to stop. Create it before any thread.
class Signals {
 public:
  Signals() {
    std::signal(SIGCHLD, SIG_DFL);  // If it were ignored, the children's exit codes would be lost.
    sigemptyset(&set_);
    for (const int number : {SIGCHLD, SIGINT, SIGTERM, SIGPIPE}) {
      sigaddset(&set_, number);
    }
    struct sigaction hangup{};
    ::sigaction(SIGHUP, nullptr, &hangup);
    if (hangup.sa_handler != SIG_IGN) {  // nohup ignores it.
      sigaddset(&set_, SIGHUP);
    }
    ::pthread_sigmask(SIG_BLOCK, &set_, nullptr);
  }

  // Waits for a signal or the timeout, and returns the signal if it is a request to stop.
  std::optional<siginfo_t> wait(std::chrono::milliseconds timeout = std::chrono::hours(1)) const {
    const timespec limit{.tv_sec = timeout.count() / 1000,
                         .tv_nsec = timeout.count() % 1000 * 1'000'000};
    siginfo_t info{};
    const int number = ::sigtimedwait(&set_, &info, &limit);
    if (number < 0 || number == SIGCHLD || number == SIGPIPE) {
      return std::nullopt;
    }
    return info;
  }

 private:
  sigset_t set_{};
};

// ---- The environment of the user's commands ----

// Returns true for a variable that was meant for another cluster, and would keep a client from this
// one.
bool is_for_another_cluster(std::string_view variable) {
  constexpr std::array<std::string_view, 3> prefixes = {"GRAFTD_CHAOS_", "GRAFTD_", "ETCDCTL_"};
  constexpr std::array<std::string_view, 8> credentials = {
      "CERTS", "CACERT", "CERT", "KEY", "TOKEN", "TOKEN_FILE", "USER", "PASSWORD"};
  if (variable == "GRAFTD_CHAOS_ENDPOINTS" || variable == "GRAFTD_CHAOS_ON") {
    return true;
  }
  return std::ranges::any_of(prefixes, [&](std::string_view prefix) {
    return variable.starts_with(prefix) &&
           std::ranges::contains(credentials, variable.substr(prefix.size()));
  });
}

cli::EnvVars cluster_variables(Demo& demo) {
  const std::string endpoints = cli::format_endpoints(demo.nodes().endpoints());
  return {{"GRAFTD_ENDPOINTS", endpoints},
          {"ETCDCTL_ENDPOINTS", endpoints},
          {"GRAFTD_CHAOS_VIZOR", demo.needs_token() ? demo.link() : demo.url()}};
}

std::string search_path() { return cli::process_environment("PATH").value_or("/usr/bin:/bin"); }

// Returns true if a shell finds this executable by its name.
bool is_on_path() {
  std::istringstream directories(search_path());
  std::error_code ignored;
  for (std::string directory; std::getline(directories, directory, ':');) {
    const std::filesystem::path candidate = directory / own_executable().filename();
    if (std::filesystem::exists(candidate, ignored)) {
      return std::filesystem::equivalent(candidate, own_executable(), ignored);
    }
  }
  return false;
}

// ---- The two ways to use a demo ----

void print_instructions(Demo& demo, const std::string& leader, std::ostream& out) {
  const std::size_t count = demo.nodes().endpoints().size();
  out << fmt::format("\n{} is the leader of {} node{}. ", leader, count, count == 1 ? "" : "s");
  if (demo.needs_token()) {
    out << "The nodes listen only on loopback.\n"
           "If this is a container, get a shell with `docker exec -it -u graftd NAME bash`.\n";
  }
  out << "To use the cluster from another terminal, paste:\n\n";
  for (const std::string& variable : cli::process_env_var_names()) {
    if (is_for_another_cluster(variable)) {
      out << "  unset " << variable << "\n";
    }
  }
  // Another terminal has the same PATH only if graftd is installed in a usual place.
  const std::string directory = own_executable().parent_path();
  if (!is_on_path() || !directory.starts_with("/usr/")) {
    out << "  export PATH=" << cli::shell_quote(directory) << ":\"$PATH\"\n";
  }
  for (const auto& [name, value] : cluster_variables(demo)) {
    out << "  export " << name << "=" << cli::shell_quote(value) << "\n";
  }
  out << "\nThen try:\n\n";
  const std::string program = cli::shell_quote(own_executable().filename());
  for (const char* command : {"client put user kj",
                              "client get user",
                              "client members",
                              "chaos pause leader -for 3s",
                              "chaos status"}) {
    out << "  " << program << " " << command << "\n";
  }
  out << fmt::format(
             "\nKill a node with `{0} chaos kill {1}`, and start it again with `{0} chaos restart "
             "{1}`.\n",
             program,
             leader)
      << "Every user of this machine can use the cluster. Its data and logs are in "
      << demo.nodes().directory().string() << ".\n"
      << "Ctrl-C stops everything and deletes the data." << std::endl;
}

int run_until_stopped(Demo& demo, const Signals& signals, std::ostream& err) {
  while (!signals.wait()) {
    err << demo.nodes().reap() << std::flush;
  }
  return 0;
}

void keep_evidence(Demo& demo, int exit_code, std::ostream& err) {
  const std::optional<std::filesystem::path> recording = demo.stop_and_keep_evidence();
  err << fmt::format("The program exited with code {}. The logs of the nodes are kept in {}.\n",
                     exit_code,
                     demo.nodes().directory().string());
  if (!recording) {
    err << "The recording could not be written there; free some space, or set TMPDIR.\n";
    return;
  }
  const std::filesystem::path program =
      is_on_path() ? own_executable().filename() : own_executable();
  err << fmt::format("To see what happened in the cluster, run:\n\n  {} vizor replay {}\n",
                     cli::shell_quote(program),
                     cli::shell_quote(*recording));
}

int run_user_program(Demo& demo,
                     const Signals& signals,
                     const std::vector<int>& passed_fds,
                     const cli::Invocation& invocation) {
  cli::EnvVars variables = cluster_variables(demo);
  if (!is_on_path()) {
    variables.emplace_back("PATH", own_executable().parent_path().string() + ":" + search_path());
  }
  const pid_t child = cli::spawn_program(
      {.argv = invocation.operands,
       .env_vars = variables,
       .inherits = [](std::string_view variable) { return !is_for_another_cluster(variable); },
       .passed_fds = passed_fds,
       .parent_death_signal = SIGTERM});
  if (child < 0) {
    return cli::exit_not_found;
  }
  int status = 0;
  bool was_interrupted = false;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    const std::optional<siginfo_t> stop = signals.wait();
    was_interrupted = was_interrupted || stop.has_value();
    // The terminal has already sent Ctrl-C to the program.
    if (stop && !(stop->si_signo == SIGINT && stop->si_code == SI_KERNEL)) {
      ::kill(child, stop->si_signo);
    }
    invocation.streams.err << demo.nodes().reap() << std::flush;
  }
  const int exit_code = cli::to_exit_code(status);
  if (exit_code != 0 && !was_interrupted) {
    keep_evidence(demo, exit_code, invocation.streams.err);
  }
  return exit_code;
}

// A program learns the ports from its environment, so it leaves the usual ones to people.
std::unique_ptr<Demo> open_demo(const Options& options) {
  try {
    return std::make_unique<Demo>(options, options.has_program ? Ports::any : Ports::usual);
  } catch (const std::runtime_error&) {
    return std::make_unique<Demo>(options, Ports::any);  // Any other problem recurs here.
  }
}

int run_demo(Options options, const cli::Invocation& invocation) {
  const std::vector<std::string>& program = invocation.operands;
  if (!program.empty() && program[0].find_first_not_of("0123456789") == std::string::npos) {
    throw cli::UsageError(
        fmt::format("\"{}\" is not a program; set the number of nodes with -nodes", program[0]));
  }
  options.has_program = !program.empty();
  const std::vector<int> passed_fds = cli::inheritable_fds();
  const Signals signals;
  logging::initialize("demo", logging::Level::warn);
  const std::unique_ptr<Demo> demo = open_demo(options);
  demo->start();
  const auto deadline = std::chrono::steady_clock::now() + start_timeout;
  std::optional<std::string> leader;
  while (!leader) {
    if (const std::optional<siginfo_t> stop = signals.wait(std::chrono::milliseconds(20))) {
      return cli::signal_exit_base + stop->si_signo;
    }
    if (const std::string failures = demo->nodes().reap(); !failures.empty()) {
      throw std::runtime_error("the cluster did not start: " + failures);
    }
    if (std::chrono::steady_clock::now() >= deadline) {
      throw std::runtime_error(
          fmt::format("the nodes did not form a cluster within two minutes; check that {} has 100 "
                      "MiB free (TMPDIR selects another directory), and that no firewall blocks "
                      "127.0.0.1",
                      demo->nodes().directory().parent_path().string()));
    }
    leader = demo->nodes().settled_leader();
  }
  std::ostream& out = program.empty() ? invocation.streams.out : invocation.streams.err;
  out << "Web UI: " << demo->link() << std::endl;
  if (!program.empty()) {
    return run_user_program(*demo, signals, passed_fds, invocation);
  }
  print_instructions(*demo, *leader, out);
  return run_until_stopped(*demo, signals, invocation.streams.err);
}

}  // namespace

void add_demo_command(cli::Command& graftd) {
  cli::Command& command = graftd.add_command(
      {.name = "demo",
       .operands = "[flags] [-- PROGRAM [ARGUMENT...]]",
       .summary = "run a disposable cluster, and watch and break it in the web UI",
       .description = "Starts real nodes and the web UI on 127.0.0.1, and deletes their data at "
                      "the end. If one of the usual ports is taken, the demo uses free ones.\n"
                      "With PROGRAM, the demo runs it once the cluster is ready, and exits with "
                      "its code. PROGRAM finds the nodes in GRAFTD_ENDPOINTS and "
                      "ETCDCTL_ENDPOINTS, and can run `graftd chaos`. If it fails, the demo keeps "
                      "the logs and a recording.",
       .examples = "graftd demo -nodes 5\n"
                   "graftd demo -- pytest",
       .env_prefix = ""});
  Options& options = command.make_state<Options>();
  command.option("nodes", options.nodes, "number of nodes, from 1 to 9 (default 3)", 1, nodes_max)
      .placeholder("N");
  command.flag("slow-motion",
               options.slow_motion,
               "delay elections by up to 10 s, which is slow enough to watch");
  std::string& address = command.make_state<std::string>();
  command
      .option(
          "addr",
          address,
          "listen address of the web UI (default 127.0.0.1:8090); a container needs 0.0.0.0:PORT, "
          "where anyone can watch, and changes need the token in the printed link")
      .placeholder("HOST:PORT");
  command.option("assets", options.assets_directory, "serve the web UI from this directory")
      .placeholder("DIR")
      .hide();
  command.set_action([&options, &address](const cli::Invocation& invocation) {
    if (!address.empty()) {
      options.address = cli::parse_address_flag("-addr", address, port_default);
      // The web UI recognizes the events of the nodes by their source address.
      if (!cli::is_ip_address(options.address->host) && options.address->host != "localhost") {
        throw cli::UsageError(fmt::format(
            "-addr: \"{}\" is a name; use an IP address, such as 0.0.0.0", options.address->host));
      }
    }
    return run_demo(options, invocation);
  });
}

}  // namespace graftd::demo
