#include "cmd/chaos/system_host.hpp"

#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/fault_record.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "test/cmd/chaos/fake_host.hpp"
#include "test/harness/support.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <vector>

// Tests run_subprocess() and SystemHost with real processes and signals.

namespace graftd::chaos {

namespace {

HttpResponse no_http(const HttpRequest&) { return {}; }

std::string read_file(const std::filesystem::path& path) {
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

// Polls `condition`, which another process makes true, for up to ten seconds. Returns false on
// timeout.
template <class F>
bool eventually(F condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

// Puts fake tc, ip and nft scripts first in PATH. They answer JSON queries with canned output, and
// append all other invocations to a log file.
class FakeTools {
 public:
  FakeTools() : original_path_(std::getenv("PATH")) {
    const std::filesystem::path tools = directory_.path() / "tools";
    std::filesystem::create_directory(tools);
    for (const char* tool : {"tc", "ip", "nft"}) {
      const std::filesystem::path path = tools / tool;
      std::ofstream(path) << "#!/bin/sh\n"
                             "case \"$*\" in *-j*) test -e '"
                          << log_path().string()
                          << "' && echo '[{\"kind\":\"prio\",\"handle\":\"6a10:\",\"root\":true}]'"
                             " || echo '[]' ;;\n"
                             "*) echo \""
                          << tool << " $*\" >>'" << log_path().string() << "' ;;\nesac\n";
      std::filesystem::permissions(path, std::filesystem::perms::owner_all);
    }
    ::setenv("PATH", (tools.string() + ":" + original_path_).c_str(), 1);
  }

  ~FakeTools() { ::setenv("PATH", original_path_.c_str(), 1); }

  FakeTools(const FakeTools&) = delete;
  FakeTools& operator=(const FakeTools&) = delete;

  std::filesystem::path log_path() const { return directory_.path() / "log"; }

  std::string log() const { return read_file(log_path()); }

  RecordStore records() const { return RecordStore(directory_.path() / "records"); }

  // Forks a process that runs `graftd chaos` with `arguments`, and returns its PID.
  pid_t start(std::vector<std::string> arguments) const {
    arguments.insert(arguments.end(), {"-records", (directory_.path() / "records").string()});
    const pid_t pid = ::fork();
    if (pid == 0) {
      std::ostringstream out;
      std::ostringstream err;
      int code = 99;
      {
        SystemHost host(no_http);
        code =
            run_chaos(arguments, [](const std::string&) { return std::nullopt; }, host, out, err);
      }
      if (!err.str().empty()) {
        std::ofstream(directory_.path() / "err") << err.str();
      }
      ::_exit(code);
    }
    return pid;
  }

  std::string err() const { return read_file(directory_.path() / "err"); }

 private:
  testing::TemporaryDirectory directory_;
  std::string original_path_;
};

int wait_for_exit_code(pid_t pid) {
  int status = 0;
  ::waitpid(pid, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

// Returns true if the process has CAP_NET_ADMIN. Otherwise reports the test as skipped.
bool require_net_admin() {
  SystemHost host(no_http);
  if (!host.has_net_admin()) {
    test::skip("requires CAP_NET_ADMIN");
    return false;
  }
  return true;
}

const std::vector<std::string> delay_on_lo = {"delay", "1s", "-dev", "lo", "-force", "-id", "a"};

std::vector<std::string> delay_with(const std::vector<std::string>& extra) {
  std::vector<std::string> arguments = delay_on_lo;
  arguments.insert(arguments.end(), extra.begin(), extra.end());
  return arguments;
}

const std::string undo_on_lo = "tc qdisc del dev lo root handle 6a10:";

}  // namespace

TEST_CASE("a subprocess gets its arguments verbatim, without a shell, and in the C locale") {
  const CommandResult result = run_subprocess(
      {.argv = {"sh", "-c", "echo \"$1:$LC_ALL\"; cat", "x", "a b; $HOME"}, .input = "given"});
  CHECK(result.termination == CommandResult::Termination::exited);
  CHECK(result.exit_status == 0);
  CHECK(result.out == "a b; $HOME:C\ngiven");
}

TEST_CASE("the exit status, stdout and stderr of a subprocess are returned separately") {
  const CommandResult result =
      run_subprocess({.argv = {"sh", "-c", "echo out; echo err >&2; exit 2"}});
  CHECK(result.exit_status == 2);
  CHECK(result.out == "out\n");
  CHECK(result.err == "err\n");
}

TEST_CASE("a missing program is reported as not found") {
  CHECK(run_subprocess({.argv = {"graftd-no-such-tool"}}).termination ==
        CommandResult::Termination::not_found);
}

TEST_CASE("a subprocess that hangs is stopped at the timeout") {
  const auto begin = std::chrono::steady_clock::now();
  const CommandResult result =
      run_subprocess({.argv = {"sleep", "60"}}, {.timeout = std::chrono::milliseconds(50)});
  CHECK(result.termination == CommandResult::Termination::timed_out);
  CHECK(std::chrono::steady_clock::now() - begin < std::chrono::seconds(30));
}

TEST_CASE("output beyond the limit is read and discarded") {
  const CommandResult result = run_subprocess(
      {.argv = {"sh", "-c", "yes | head -c 200000; exit 3"}}, {.output_bytes_max = 1000});
  CHECK(result.out.size() == 1000);
  CHECK(result.exit_status == 3);
}

TEST_CASE("a process is identified by its PID and its start time") {
  const SystemHost host(no_http);
  const Process self = host.self();
  CHECK(self.pid == ::getpid());
  CHECK(self.start_time > 0);
  CHECK(host.is_alive(self));
  CHECK_FALSE(host.is_alive({.pid = self.pid, .start_time = self.start_time + 1}));
  CHECK_FALSE(host.is_alive({.pid = 1 << 30, .start_time = 1}));
}

TEST_CASE("a process is alive until its last thread has exited") {
  SystemHost host(no_http);
  const Process child = host.start_watcher([] {
    std::thread([] { ::pause(); }).detach();
    ::syscall(SYS_exit, 0);  // Ends only the main thread.
  });
  const auto pid = static_cast<pid_t>(child.pid);
  // The state Z appears when the main thread has exited.
  const std::string stat_path = "/proc/" + std::to_string(pid) + "/stat";
  for (std::string stat; stat.find(") Z ") == std::string::npos; std::this_thread::yield()) {
    REQUIRE(std::getline(std::ifstream(stat_path), stat));
  }
  CHECK(host.is_alive(child));

  ::kill(pid, SIGKILL);
  siginfo_t exit_info{};
  REQUIRE(::waitid(P_PID, static_cast<id_t>(pid), &exit_info, WEXITED | WNOWAIT) == 0);
  CHECK_FALSE(host.is_alive(child));
  ::waitpid(pid, nullptr, 0);
}

TEST_CASE("SystemHost reports this machine's devices and network namespace") {
  SystemHost host(no_http);
  CHECK_FALSE(host.devices().empty());
  CHECK(host.network_namespace() != 0);
  CHECK(host.namespace_exists(host.network_namespace()));
  CHECK_FALSE(host.namespace_exists(1));
  CHECK(host.resolve("127.0.0.1") == std::vector<Address>{{false, "127.0.0.1", 32}});
  CHECK(host.random_id().size() == 4);
}

TEST_CASE("a signal stays pending until interrupted() or wait_until() consumes it") {
  SystemHost host(no_http);
  CHECK_FALSE(host.interrupted());
  ::raise(SIGTERM);
  CHECK(host.interrupted());
  CHECK_FALSE(host.interrupted());
  CHECK(host.wait_until(host.now_ms() - 1) == WakeReason::expired);
  CHECK(host.wait_until(host.now_ms() + 5) == WakeReason::expired);
  ::raise(SIGINT);
  CHECK(host.wait_until(host.now_ms() + 60'000) == WakeReason::interrupted);
}

TEST_CASE("SIGINT, SIGTERM and SIGHUP undo the fault in a real process") {
  if (!require_net_admin()) {
    return;
  }
  for (const int signal_number : {SIGINT, SIGTERM, SIGHUP}) {
    CAPTURE(signal_number);
    const FakeTools tools;
    const pid_t pid = tools.start(delay_with({"-for", "60s"}));
    CHECK(eventually([&] { return testing::contains(tools.log(), "filter add dev lo"); }));
    ::kill(pid, signal_number);
    CHECK(wait_for_exit_code(pid) == 130);
    CHECK(testing::contains(tools.log(), undo_on_lo));
    CHECK(tools.records().load().records.empty());
  }
}

TEST_CASE("a killed injector leaves its fault active, and clear -stale undoes it") {
  if (!require_net_admin()) {
    return;
  }
  const FakeTools tools;
  const pid_t pid = tools.start(delay_with({"-for", "60s"}));
  CHECK(eventually([&] { return testing::contains(tools.log(), "filter add dev lo"); }));
  ::kill(pid, SIGKILL);
  wait_for_exit_code(pid);
  CHECK(tools.records().load().records.size() == 1);
  CHECK_FALSE(testing::contains(tools.log(), undo_on_lo));
  CHECK(wait_for_exit_code(tools.start({"clear", "-stale"})) == 0);
  CHECK(testing::contains(tools.log(), undo_on_lo));
  CHECK(tools.records().load().records.empty());
}

TEST_CASE("with -detach, the command returns and a watcher undoes the fault when it expires") {
  if (!require_net_admin()) {
    return;
  }
  const FakeTools tools;
  CHECK(wait_for_exit_code(tools.start(delay_with({"-for", "150ms", "-detach"}))) == 0);
  CHECK(eventually([&] { return tools.records().load().records.empty(); }));
  CHECK(testing::contains(tools.log(), "qdisc replace dev lo parent 6a10:4 handle 6a14: netem"));
  CHECK(testing::contains(tools.log(), undo_on_lo));
  CHECK(tools.err().empty());
}

TEST_CASE("a dry run on the real host runs no command that changes anything") {
  const FakeTools tools;
  CHECK(wait_for_exit_code(tools.start(delay_with({"-dry-run"}))) == 0);
  CHECK(tools.log().empty());
  CHECK(tools.records().load().records.empty());
}

}  // namespace graftd::chaos
