#include "cmd/chaos/signals.hpp"

#include "cmd/chaos/host.hpp"
#include "cmd/cli/bad_usage.hpp"

#include <algorithm>
#include <signal.h>

namespace graftd::chaos {
namespace {

std::string last_part(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// `graftd node ...`, or its link `raftnode`; also when the file was replaced since.
bool is_node(const Listener& listener) {
  const std::vector<std::string>& words = listener.words;
  const std::string program = last_part(listener.program);
  const bool is_ours = program == "graftd" || program == "graftd (deleted)";
  return is_ours && !words.empty() &&
         (last_part(words[0]) == "raftnode" || (words.size() > 1 && words[1] == "node"));
}

Process find_node(Host& host, const NodeTarget& target) {
  const std::vector<Listener> found = host.listeners(target.address.host, target.address.port);
  for (const Listener& listener : found) {
    if (is_node(listener)) {
      return listener.process;
    }
  }
  if (!found.empty()) {
    throw ChaosError(Exit::conflict,
                     "the process listening at " + to_string(target.address) +
                         " is not a graftd node and was not signaled; -on node: takes the node's "
                         "HTTP address, by default port 11000");
  }
  throw ChaosError(Exit::not_found,
                   "no process that you may signal listens at " + to_string(target.address) +
                       " on this machine; for a container, run the command inside it: docker exec "
                       "NAME graftd chaos ...");
}

void send(Host& host, const Process& process, int number, const NodeTarget& target) {
  if (!host.send_signal(process, number)) {
    throw ChaosError(Exit::no_privilege,
                     "process " + std::to_string(process.pid) + " at " + to_string(target.address) +
                         " cannot be signaled: it has exited or belongs to another user");
  }
}

// A process that writes takes a moment to end, and has its port until then: whoever starts another
// one there right away would be refused.
void await_end(Host& host, const Process& process, const NodeTarget& target) {
  constexpr std::int64_t patience_ms = 5000;
  constexpr std::int64_t pause_ms = 5;
  const auto holds_port = [&] {
    const std::vector<Listener> found = host.listeners(target.address.host, target.address.port);
    return std::ranges::any_of(found, [&](const Listener& it) { return it.process == process; });
  };
  const std::int64_t until = host.now_ms() + patience_ms;
  while (holds_port() && host.now_ms() < until) {
    if (host.wait_until(host.now_ms() + pause_ms) == Wake::interrupted) {
      return;
    }
  }
}

Exit hold(Host& host, const Process& process, const NodeTarget& target, Nanoseconds time) {
  const std::int64_t until =
      host.now_ms() + std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  const Wake wake = host.wait_until(until);
  send(host, process, SIGCONT, target);
  return wake == Wake::interrupted ? Exit::interrupted : Exit::done;
}

}  // namespace

Exit signal_node(Host& host,
                 const ChaosOptions& options,
                 const std::optional<NodeTarget>& target,
                 const Voice& voice) {
  if (!target) {
    throw BadUsage("missing -on; for example: graftd chaos " + options.verb +
                   " -on node:127.0.0.1:11000");
  }
  if (!options.words.empty()) {
    throw BadUsage(options.verb + " takes no arguments; select the node with -on");
  }
  const bool kills = options.verb == "kill";
  const bool pauses = options.verb == "pause";
  const std::optional<Nanoseconds> time =
      options.lasts.empty() ? std::nullopt : std::optional(parse_time("-for", options.lasts, "s"));
  const Process process = find_node(host, *target);
  send(host, process, kills ? SIGKILL : pauses ? SIGSTOP : SIGCONT, *target);
  if (kills) {
    await_end(host, process, *target);
  }
  voice.out << (kills    ? "killed"
                : pauses ? "paused"
                         : "resumed")
            << " node " << to_string(target->address) << ", process " << process.pid << "\n"
            << std::flush;
  if (time) {
    return hold(host, process, *target, *time);
  }
  if (pauses) {
    voice.out << "undo:  graftd chaos resume -on node:" << to_string(target->address) << "\n";
  }
  return Exit::done;
}

}  // namespace graftd::chaos
