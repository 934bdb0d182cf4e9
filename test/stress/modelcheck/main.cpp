// graftd_modelcheck compares a running store with a model of etcd's API. See README.md.

#include "cmd/cli/cluster/credentials.hpp"
#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/command_line.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "test/stress/modelcheck/workload.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <iostream>

namespace graftd::modelcheck {
namespace {

constexpr int exit_violation = 1;
constexpr int exit_usage = 2;
constexpr int exit_inconclusive = 3;
constexpr std::uint16_t etcd_port = 2379;

struct Flags {
  std::string endpoints;
  cli::CredentialFlags credentials;
  WorkloadOptions workload{.duration = std::chrono::seconds(10),
                           .timeout = std::chrono::seconds(5)};
  bool json = false;
};

std::atomic<bool> is_interrupted = false;

// The first signal ends the workload, which then deletes its keys. The second ends the process.
void interrupt(int number) {
  is_interrupted = true;
  std::signal(number, SIG_DFL);
}

void declare_flags(cli::Command& command, Flags& flags) {
  WorkloadOptions& workload = flags.workload;
  command.option("endpoints", flags.endpoints, "all members of the store")
      .placeholder("HOST:PORT,...");
  command
      .option("duration",
              workload.duration,
              "how long the clients run (default 10s)",
              cli::parse_duration_flag)
      .placeholder("TIME");
  command
      .option("timeout",
              workload.timeout,
              "how long to retry the first and last writes (default 5s)",
              cli::parse_duration_flag)
      .placeholder("TIME");
  command.flag("compact", workload.compact, "also compact, which affects all keys of the store");
  command
      .option("quota",
              workload.quota_bytes,
              "also fill the store to this quota, which fails other clients' writes",
              1 << 20,
              1 << 30)
      .placeholder("BYTES");
  command.json_flag(flags.json, "print the report as JSON");
  cli::declare_credential_flags(command, flags.credentials);
  cli::declare_etcdctl_flags(command, flags.credentials);
}

int run_check(Flags flags, const cli::Invocation& invocation) {
  cli::resolve_etcdctl_flags(flags.credentials, flags.endpoints, invocation.environment);
  if (flags.endpoints.empty() || !invocation.operands.empty()) {
    throw cli::UsageError("list the members in -endpoints, separated by commas");
  }
  if (!flags.credentials.user.empty()) {
    throw cli::UsageError("this program does not log in; pass -token instead of -user");
  }
  cli::require_tls_for("-endpoints", flags.endpoints, flags.credentials);
  WorkloadOptions& workload = flags.workload;
  workload.endpoints = cli::parse_endpoints("-endpoints", flags.endpoints, etcd_port);
  workload.certificates = cli::load_client_certificates(flags.credentials, "graftd_modelcheck");
  workload.token = cli::resolve_token(flags.credentials, invocation.environment("GRAFTD_TOKEN"));
  workload.seed = cli::random_number();
  std::signal(SIGINT, interrupt);
  std::signal(SIGTERM, interrupt);
  const Report report = run_model_check(workload, [] { return is_interrupted.load(); });
  invocation.streams.out << (flags.json ? to_json(report) : to_text(report));
  if (report.verdict() == Verdict::inconclusive) {
    return exit_inconclusive;
  }
  return report.verdict() == Verdict::pass ? 0 : exit_violation;
}

int run_program(const std::vector<std::string>& arguments) {
  cli::Command command({.name = "graftd_modelcheck",
                        .operands = "[flags]",
                        .summary = "compare a running store with a model of etcd's API"});
  Flags flags;
  declare_flags(command, flags);
  command.set_action(
      [&](const cli::Invocation& invocation) { return run_check(flags, invocation); });
  try {
    cli::CommandLine line(command, cli::process_environment);
    const cli::Streams streams = cli::process_streams(cli::process_environment);
    line.parse(arguments, streams);
    return line.run(streams);
  } catch (const std::exception& error) {
    std::cerr << command.name() << ": " << error.what() << "\n";
    return exit_usage;
  }
}

}  // namespace
}  // namespace graftd::modelcheck

int main(int argc, char** argv) { return graftd::modelcheck::run_program({argv + 1, argv + argc}); }
