#include "cmd/chaos/signals.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/cli/usage_error.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <signal.h>

namespace graftd::chaos {
namespace {

std::string base_name(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// Returns true if the process runs `graftd node`, or graftd under its link name `raftnode`. The
// kernel appends " (deleted)" to the path if the executable was replaced after the process started.
bool is_node(const Listener& listener) {
  const std::vector<std::string>& argv = listener.argv;
  const std::string program = base_name(listener.executable);
  const bool is_graftd = program == "graftd" || program == "graftd (deleted)";
  return is_graftd && !argv.empty() &&
         (base_name(argv[0]) == "raftnode" || (argv.size() > 1 && argv[1] == "node"));
}

Process find_node(Host& host, const NodeTarget& target) {
  const std::vector<Listener> listeners = host.listeners(target.address.host, target.address.port);
  for (const Listener& listener : listeners) {
    if (is_node(listener)) {
      return listener.process;
    }
  }
  if (!listeners.empty()) {
    throw Error(
        ExitCode::conflict,
        fmt::format("the process listening at {} is not a graftd node and was not signaled; -on "
                    "node: takes the node's HTTP address, by default port 11000",
                    graftd::to_string(target.address)));
  }
  throw Error(ExitCode::not_found,
              fmt::format("no process that you may signal listens at {} on this machine; for a "
                          "container, run the command inside it: docker exec NAME graftd chaos ...",
                          graftd::to_string(target.address)));
}

void signal_or_throw(Host& host,
                     const Process& process,
                     int signal_number,
                     const NodeTarget& target) {
  if (!host.send_signal(process, signal_number)) {
    throw Error(
        ExitCode::no_privilege,
        fmt::format("process {} at {} cannot be signaled: it has exited or belongs to another user",
                    process.pid,
                    graftd::to_string(target.address)));
  }
}

// Waits up to 5 seconds for the killed process to release its port. A process that is writing to
// disk takes a moment to exit, and a node restarted in the meantime would fail to bind.
void wait_for_exit(Host& host, const Process& process, const NodeTarget& target) {
  constexpr std::int64_t timeout_ms = 5000;
  constexpr std::int64_t poll_interval_ms = 5;
  const auto holds_port = [&] {
    const std::vector<Listener> listeners =
        host.listeners(target.address.host, target.address.port);
    return std::ranges::any_of(
        listeners, [&](const Listener& listener) { return listener.process == process; });
  };
  const std::int64_t deadline_ms = host.now_ms() + timeout_ms;
  while (holds_port() && host.now_ms() < deadline_ms) {
    if (host.wait_until(host.now_ms() + poll_interval_ms) == WakeReason::interrupted) {
      return;
    }
  }
}

ExitCode wait_and_resume(Host& host,
                         const Process& process,
                         const NodeTarget& target,
                         Nanoseconds duration) {
  const std::int64_t deadline_ms =
      host.now_ms() + std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  const WakeReason wake_reason = host.wait_until(deadline_ms);
  signal_or_throw(host, process, SIGCONT, target);
  return wake_reason == WakeReason::interrupted ? ExitCode::interrupted : ExitCode::ok;
}

}  // namespace

ExitCode signal_node(Host& host,
                     const Options& options,
                     const std::optional<NodeTarget>& target,
                     const Output& output) {
  if (!target) {
    throw cli::UsageError(fmt::format(
        "missing -on; for example: graftd chaos {} -on node:127.0.0.1:11000", options.subcommand));
  }
  if (!options.operands.empty()) {
    throw cli::UsageError(options.subcommand + " takes no arguments; select the node with -on");
  }
  const bool is_kill = options.subcommand == "kill";
  const bool is_pause = options.subcommand == "pause";
  const std::optional<Nanoseconds> duration =
      options.duration.empty() ? std::nullopt
                               : std::optional(parse_time("-for", options.duration, "s"));
  const Process process = find_node(host, *target);
  signal_or_throw(host, process, is_kill ? SIGKILL : is_pause ? SIGSTOP : SIGCONT, *target);
  if (is_kill) {
    wait_for_exit(host, process, *target);
  }
  output.out << (is_kill    ? "killed"
                 : is_pause ? "paused"
                            : "resumed")
             << " node " << graftd::to_string(target->address) << ", process " << process.pid
             << "\n"
             << std::flush;
  if (duration) {
    return wait_and_resume(host, process, *target, *duration);
  }
  if (is_pause) {
    output.out << "undo:  graftd chaos resume -on node:" << graftd::to_string(target->address)
               << "\n";
  }
  return ExitCode::ok;
}

}  // namespace graftd::chaos
