#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/bad_usage.hpp"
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

namespace graftd::chaos {

namespace {

using Signals = std::vector<std::pair<std::int64_t, int>>;

Listener listener(const std::string& program, std::vector<std::string> argv) {
  return {.process = {.pid = 100, .start_time = 1}, .executable = program, .argv = std::move(argv)};
}

struct SignalShell {
  testing::FakeHost host;
  std::string out;
  std::string err;

  SignalShell() { host.listening = {listener("/usr/bin/graftd", {"graftd", "node", "-id", "n1"})}; }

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

TEST_CASE("kill, pause and resume signal the process that listens where the node takes requests") {
  SignalShell shell;
  const std::int64_t begin = shell.host.now_ms();
  CHECK(shell({"kill", "-on", "node:127.0.0.1:11000"}) == 0);
  CHECK(testing::contains(shell.out, "killed node 127.0.0.1:11000, process 100"));
  CHECK(shell.host.now_ms() - begin >= 5000);  // its port is never free here
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
  CHECK(testing::contains(shell.out, "undo:  graftd chaos resume -on node:127.0.0.1:11000"));
  CHECK(shell({"resume", "-on", "node:127.0.0.1:11000"}) == 0);
  CHECK(shell.host.signals == Signals{{100, SIGKILL}, {100, SIGSTOP}, {100, SIGCONT}});
}

TEST_CASE("a pause with -for ends by itself, and when it is interrupted") {
  SignalShell shell;
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000", "-for", "5s"}) == 0);
  CHECK(shell.host.signals == Signals{{100, SIGSTOP}, {100, SIGCONT}});
  shell.host.signals.clear();
  shell.host.wake_reason = WakeReason::interrupted;
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000", "-for", "5s"}) == 130);
  CHECK(shell.host.signals == Signals{{100, SIGSTOP}, {100, SIGCONT}});
}

TEST_CASE("no other program than a node is signalled") {
  SignalShell shell;
  shell.host.listening = {listener("/usr/sbin/nginx", {"nginx"})};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:80"}) == 6);
  CHECK(testing::contains(shell.err, "is not a graftd node and was not signaled"));
  shell.host.listening = {listener("/usr/bin/graftd", {"graftd", "vizor", "serve"})};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:8090"}) == 6);
  shell.host.listening = {};
  CHECK(shell({"kill", "-on", "node:127.0.0.1:11000"}) == 5);
  CHECK(testing::contains(shell.err, "docker exec NAME graftd chaos"));
  CHECK(shell.host.signals.empty());
}

TEST_CASE("a node under its old name and one whose file was replaced are nodes") {
  SignalShell shell;
  shell.host.listening = {listener("/opt/graftd", {"/usr/local/bin/raftnode", "-id", "n1"})};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
  shell.host.listening = {listener("/opt/graftd (deleted)", {"./graftd", "node"})};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 0);
}

TEST_CASE("a process that cannot be signalled is told, and a command without a node is refused") {
  SignalShell shell;
  shell.host.live_processes = {{1, 1}};
  CHECK(shell({"pause", "-on", "node:127.0.0.1:11000"}) == 3);
  CHECK_THROWS_AS(shell({"kill"}), cli::UsageError);
  CHECK_THROWS_AS(shell({"kill", "node1", "-on", "node:127.0.0.1:11000"}), cli::UsageError);
}

TEST_CASE("this machine finds who listens on a port, and signals it") {
  const testing::LoopbackListener listener = testing::listen_on_loopback();
  SystemHost host([](const HttpRequest&) { return HttpResponse{}; });
  const std::vector<Listener> listeners = host.listeners("127.0.0.1", listener.port);
  const auto self = std::ranges::find(listeners, host.self(), &Listener::process);
  REQUIRE(self != listeners.end());
  CHECK(testing::contains(self->executable, "cmd_chaos_test"));
  CHECK(!self->argv.empty());
  // 192.0.2.0/24 is nobody's (RFC 5737).
  CHECK(host.listeners("192.0.2.1", listener.port).empty());
  ::close(listener.socket);

  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    ::pause();
    ::_exit(0);
  }
  CHECK(!host.send_signal({.pid = child, .start_time = 1}, SIGKILL));  // the number is used again
  ::kill(child, SIGKILL);
  int status = 0;
  CHECK(::waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGKILL);
}

}  // namespace graftd::chaos
