#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "test/cmd/chaos/fake_host.hpp"
#include "test/cmd/loopback_listener.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <signal.h>
#include <sstream>
#include <string>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

// Tests `graftd chaos kill`, `pause` and `resume`, which send signals to a node's process.

namespace graftd::chaos {

namespace {

using Signals = std::vector<std::pair<std::int64_t, int>>;

// `argv` is empty for a program that is not graftd.
Listener listener(std::vector<std::string> argv) {
  return {.process = {.pid = 100, .start_time = 1}, .info = {.command_line = std::move(argv)}};
}

// Runs `graftd chaos` on a FakeHost on which a node with PID 100 is listening. Calling the object
// returns the exit code and stores the output in `out` and `err`.
struct SignalShell {
  testing::FakeHost host;
  std::string out;
  std::string err;

  SignalShell() { host.listening = {listener({"graftd", "node", "-id", "n1"})}; }

  int operator()(const std::vector<std::string>& arguments) {
    std::ostringstream out_stream;
    std::ostringstream err_stream;
    const int code = run_chaos(
        arguments, [](const std::string&) { return std::nullopt; }, host, out_stream, err_stream);
    out = out_stream.str();
    err = err_stream.str();
    return code;
  }
};

}  // namespace

TEST_CASE("kill, pause and resume signal the process that listens on the node's HTTP port") {
  SignalShell shell;
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
  CHECK(testing::contains(shell.out, "undo:  graftd chaos resume 127.0.0.1:11000"));
  CHECK(shell({"resume", "-on", "node:127.0.0.1:11000"}) == 0);
  const std::int64_t begin = shell.host.now_ms();
  CHECK(shell({"kill", "-on", "node:127.0.0.1:11000"}) == 0);
  CHECK(testing::contains(shell.out, "process fault: killed n1 (SIGKILL to process 100)"));
  // kill waits for the process to exit, which never happens on the fake host.
  CHECK(shell.host.now_ms() - begin >= 5000);
  CHECK(shell.host.signals == Signals{{100, SIGSTOP}, {100, SIGCONT}, {100, SIGKILL}});
}

TEST_CASE("a pause with -for resumes the node when it expires or is interrupted") {
  SignalShell shell;
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000", "-for", "5s"}) == 0);
  CHECK(shell.host.signals == Signals{{100, SIGSTOP}, {100, SIGCONT}});
  shell.host.signals.clear();
  shell.host.wake_reason = WakeReason::interrupted;
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000", "-for", "5s"}) == 130);
  CHECK(shell.host.signals == Signals{{100, SIGSTOP}, {100, SIGCONT}});
}

TEST_CASE("a process that is not a graftd node is not signaled") {
  SignalShell shell;
  shell.host.listening = {listener({})};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:80"}) == 6);
  CHECK(testing::contains(shell.err, "is not a graftd node and was not signaled"));
  shell.host.listening = {listener({"graftd", "vizor", "serve"})};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:8090"}) == 6);
  shell.host.listening = {};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:11000"}) == 5);
  CHECK(testing::contains(shell.err, "docker exec -u graftd NAME graftd chaos"));
  CHECK(shell.host.signals.empty());
}

TEST_CASE("process 1 of a container is not reported as killed or paused") {
  SignalShell shell;
  shell.host.listening.front().process.pid = 1;
  for (const char* action : {"kill", "pause"}) {
    CHECK(shell({action, "-on", "node:127.0.0.1:11000"}) == 4);
    CHECK(testing::contains(shell.err, std::string("`docker ") + action));
  }
  CHECK(shell.host.signals.empty());
}

TEST_CASE("a node is recognized when run as raftnode or with etcd's flags") {
  SignalShell shell;
  shell.host.listening = {listener({"/usr/local/bin/raftnode", "-id", "n1"})};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
  shell.host.listening = {listener({"./graftd", "etcd"})};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
}

TEST_CASE("a failed signal is reported, and a command with invalid arguments is rejected") {
  SignalShell shell;
  shell.host.live_processes = {{1, 1}};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 3);
  CHECK_THROWS_AS(shell({"kill"}), cli::UsageError);
  CHECK_THROWS_AS(shell({"kill", "node1", "-on", "node:127.0.0.1:11000"}), cli::UsageError);
}

TEST_CASE("SystemHost finds the process that listens on a port and detects reused PIDs") {
  const testing::LoopbackListener listener = testing::listen_on_loopback();
  SystemHost host([](const HttpRequest&) { return HttpResponse{}; });
  const std::vector<Listener> listeners = host.listeners("127.0.0.1", listener.port);
  const auto self = std::ranges::find(listeners, host.self(), &Listener::process);
  REQUIRE(self != listeners.end());
  CHECK(testing::contains(self->info.command_line.at(0), "cmd_chaos_test"));
  CHECK(host.listeners("127.0.0.2", listener.port).empty());
  // 192.0.2.0/24 is reserved for documentation (RFC 5737), so it is never local.
  CHECK(host.listeners("192.0.2.1", listener.port).empty());
  ::close(listener.socket);

  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    ::pause();
    ::_exit(0);
  }
  // The start time does not match, as if the PID had been reused by another process.
  CHECK(!host.send_signal({.pid = child, .start_time = 1}, SIGKILL));
  ::kill(child, SIGKILL);
  int status = 0;
  CHECK(::waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGKILL);
}

}  // namespace graftd::chaos
