#include "cmd/demo/program.hpp"

#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/terminal/quoting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ostream>
#include <sstream>
#include <sys/wait.h>

namespace graftd::demo {
namespace {

std::string search_path() { return cli::process_environment("PATH").value_or("/usr/bin:/bin"); }

void keep_evidence(Demo& demo, int exit_code, std::ostream& err) {
  const std::optional<std::filesystem::path> recording = demo.stop_and_keep_evidence();
  err << fmt::format("The program exited with code {}. The logs of the nodes are kept in {}.\n",
                     exit_code,
                     demo.nodes().directory().string());
  if (!recording) {
    err << "The recording could not be written there; free some space, or set TMPDIR.\n";
    return;
  }
  err << fmt::format("To see what happened in the cluster, run:\n\n  {}\n",
                     replay_command(*recording));
}

}  // namespace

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

std::string own_command() {
  return cli::shell_quote(is_on_path() ? own_executable().filename() : own_executable());
}

std::string replay_command(const std::filesystem::path& recording) {
  return fmt::format("{} vizor replay {}", own_command(), cli::shell_quote(recording));
}

ProgramExit run_user_program(Demo& demo, const Program& program) {
  cli::EnvVars variables = cluster_variables(demo);
  if (!is_on_path()) {
    variables.emplace_back("PATH", own_executable().parent_path().string() + ":" + search_path());
  }
  const pid_t child = cli::spawn_program(
      {.argv = program.invocation.operands,
       .env_vars = variables,
       .inherits = [](std::string_view variable) { return !is_for_another_cluster(variable); },
       .passed_fds = program.passed_fds,
       .parent_death_signal = SIGTERM});
  if (child < 0) {
    return {.code = cli::exit_not_found, .has_started = false};
  }
  int status = 0;
  ProgramExit exit;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    if (const std::optional<siginfo_t> stop = program.signals.wait()) {
      exit.stop_signal = stop->si_signo;
      // The terminal has already sent Ctrl-C to the program.
      if (stop->si_signo != SIGINT || stop->si_code != SI_KERNEL) {
        ::kill(child, stop->si_signo);
      }
    }
    program.invocation.streams.err << demo.nodes().reap() << std::flush;
  }
  exit.code = cli::to_exit_code(status);
  return exit;
}

ProgramExit run_and_keep_evidence(Demo& demo, const Program& program) {
  const ProgramExit exit = run_user_program(demo, program);
  if (exit.code != 0 && exit.has_started && !exit.stop_signal) {
    keep_evidence(demo, exit.code, program.invocation.streams.err);
  }
  return exit;
}

}  // namespace graftd::demo
