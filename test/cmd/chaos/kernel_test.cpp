#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "cmd/chaos/system_host.hpp"
#include "test/cmd/chaos/fake_host.hpp"
#include "test/harness/support.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <iostream>
#include <optional>
#include <poll.h>
#include <sched.h>
#include <sstream>
#include <string>
#include <sys/socket.h>
#include <sys/wait.h>
#include <system_error>
#include <unistd.h>
#include <vector>

// Tests `graftd chaos` with the real kernel and the real tc, ip and nft. Each test runs in a child
// process with its own network namespace, which is destroyed when the child exits.
namespace graftd::chaos {

namespace {

// Runs `graftd chaos` and shell commands in the current network namespace.
class NetnsShell {
 public:
  NetnsShell() : directory_(std::make_unique<testing::TemporaryDirectory>()) {}

  // Runs `graftd chaos` and returns its exit code. Stores stdout and stderr in `last_output`.
  int chaos(std::vector<std::string> arguments) {
    if (arguments.front() != "doctor") {
      arguments.insert(arguments.end(), {"-records", directory_->path().string()});
    }
    std::ostringstream out;
    std::ostringstream err;
    SystemHost host([](const HttpRequest&) { return HttpResponse{}; });
    const int code =
        run_chaos(arguments, [](const std::string&) { return std::nullopt; }, host, out, err);
    last_output = out.str() + err.str();
    return code;
  }

  // Runs a shell command. Returns an empty string on success, otherwise the command and its stderr.
  static std::string run(const std::string& line) {
    const CommandResult result = run_subprocess({.argv = {"sh", "-c", line}});
    return result.exit_status == 0 ? "" : line + ": " + result.err;
  }

  // Runs a shell command and returns its stdout.
  static std::string output(const std::string& line) {
    return run_subprocess({.argv = {"sh", "-c", line}}).out;
  }

  std::string last_output;

 private:
  std::unique_ptr<testing::TemporaryDirectory> directory_;
};

// Ends a test in the child process at its first failed expectation.
class ExpectationFailed : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// Replaces CHECK in the child process, whose doctest results would not reach the parent.
void expect(bool condition, const std::string& message) {
  if (!condition) {
    throw ExpectationFailed(message);
  }
}

struct ChildResult {
  bool entered = false;  // The child created its network namespace.
  std::string failure;   // Empty if the test passed.
};

// Runs `test` in a child process with a new network namespace. The child reports through a pipe:
// "+" and the failure message, if any, or "-" and why it could not create the namespace.
ChildResult run_in_netns(const std::function<void(NetnsShell&)>& test) {
  std::array<int, 2> fds{};
  REQUIRE(::pipe(fds.data()) == 0);
  const pid_t pid = ::fork();
  if (pid == 0) {
    std::string report = "+";
    if (::unshare(CLONE_NEWNET) != 0) {
      report = "-" + std::generic_category().message(errno);
    } else {
      try {
        NetnsShell shell;
        test(shell);
      } catch (const std::exception& error) {
        report += error.what();
      }
    }
    [[maybe_unused]] const ssize_t n = ::write(fds[1], report.data(), report.size());
    ::_exit(0);
  }
  ::close(fds[1]);
  std::string text;
  std::array<char, 4096> buffer{};
  for (ssize_t n = 0; (n = ::read(fds[0], buffer.data(), buffer.size())) > 0;) {
    text.append(buffer.data(), static_cast<std::size_t>(n));
  }
  ::close(fds[0]);
  ::waitpid(pid, nullptr, 0);
  return {.entered = text.starts_with('+'),
          .failure = text.empty() ? "the child process crashed" : text.substr(1)};
}

// Marks a failure message of the child as a reason to skip the test.
constexpr std::string_view skip_prefix = "skip: ";

// Runs `body` in a new network namespace. Reports the test as skipped if this machine cannot run
// it.
void run_kernel_test(const std::function<void(NetnsShell&)>& body) {
  const ChildResult result = run_in_netns(body);
  if (!result.entered) {
    test::skip("cannot create a network namespace: " + result.failure);
    return;
  }
  if (result.failure.starts_with(skip_prefix)) {
    test::skip(result.failure.substr(skip_prefix.size()));
    return;
  }
  CHECK(result.failure == "");
}

// Skips the rest of the test if `error`, the result of a setup command, is not empty.
void skip_on_error(const std::string& error, const std::string& feature) {
  if (!error.empty()) {
    throw ExpectationFailed(std::string(skip_prefix) + feature + " is not possible here: " + error);
  }
}

// Sends one UDP datagram to `port` on lo, and returns whether it arrives.
bool datagram_arrives(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  const int receiver = ::socket(AF_INET, SOCK_DGRAM, 0);
  const int sender = ::socket(AF_INET, SOCK_DGRAM, 0);
  const bool bound = ::bind(receiver, generic, sizeof(address)) == 0;
  ::sendto(sender, "x", 1, 0, generic, sizeof(address));
  pollfd poll_fd{receiver, POLLIN, 0};
  // On lo, a datagram is delivered before sendto() returns. The timeout matters only for a datagram
  // that must not arrive.
  const bool arrived = bound && ::poll(&poll_fd, 1, 30) == 1;
  ::close(receiver);
  ::close(sender);
  return arrived;
}

enum class ConnectResult { connected, refused, timed_out };

// Listens on `port` on lo and tries to connect to it by TCP, with a timeout of 30 ms.
ConnectResult connect_to(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  const auto* generic = reinterpret_cast<const sockaddr*>(&address);
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  const int enable = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &enable, sizeof(enable));
  const bool listens =
      ::bind(listener, generic, sizeof(address)) == 0 && ::listen(listener, 1) == 0;
  const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  ::connect(client, generic, sizeof(address));
  pollfd poll_fd{client, POLLOUT, 0};
  const bool completed = listens && ::poll(&poll_fd, 1, 30) == 1;
  int error = 0;
  socklen_t size = sizeof(error);
  ::getsockopt(client, SOL_SOCKET, SO_ERROR, &error, &size);
  ::close(client);
  ::close(listener);
  if (!completed) {
    return ConnectResult::timed_out;
  }
  return error == 0 ? ConnectResult::connected : ConnectResult::refused;
}

void require_nft() {
  skip_on_error(NetnsShell::run("nft list tables"), "nft");
  skip_on_error(NetnsShell::run("ip link set lo up"), "lo");
}

}  // namespace

TEST_CASE("an nft partition drops and counts packets, and clearing it leaves no rules") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(datagram_arrives(4000), "packets must arrive before the partition");
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0, shell.last_output);
    expect(!datagram_arrives(4001), "packets must not arrive during the partition");
    expect(shell.chaos({"status"}) == 0, shell.last_output);
    expect(testing::contains(shell.last_output, "matched 1 packets, dropped 1"), shell.last_output);
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0,
           "repeating the command must succeed: " + shell.last_output);
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4002), "packets must arrive after the partition");
    expect(NetnsShell::output("nft list ruleset").empty(), "no nft rules may remain");
  });
}

TEST_CASE("two partitions in the kernel are cleared independently") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0, shell.last_output);
    expect(shell.chaos({"partition", "fd00::1", "-id", "b", "-raft"}) == 0, shell.last_output);
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4003), "packets must arrive after partition a is cleared");
    const std::string rules = NetnsShell::output("nft list ruleset");
    expect(testing::contains(rules, "id=b") && !testing::contains(rules, "id=a"), rules);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(NetnsShell::output("nft list ruleset").empty(), "no nft rules may remain");
  });
}

TEST_CASE("isolate blocks the Raft port and no other") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(connect_to(12000) == ConnectResult::connected, "the Raft port must be open at first");
    expect(shell.chaos({"isolate"}) == 0, shell.last_output);
    expect(connect_to(12000) == ConnectResult::timed_out,
           "connecting to the Raft port must time out");
    expect(connect_to(11000) == ConnectResult::connected, "the HTTP port must stay open");
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(connect_to(12000) == ConnectResult::connected, "the Raft port must be open again");
  });
}

TEST_CASE("the reject and reset modes refuse connections immediately") {
  for (const std::string mode : {"reject", "reset"}) {
    CAPTURE(mode);
    run_kernel_test([mode](NetnsShell& shell) {
      require_nft();
      expect(shell.chaos({"partition", "-from", "127.0.0.1", "-port", "5000", "-mode", mode}) == 0,
             shell.last_output);
      expect(connect_to(5000) == ConnectResult::refused, mode + " must refuse the connection");
    });
  }
}

TEST_CASE("a partition with a duration is removed from the kernel automatically") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(shell.chaos({"partition", "127.0.0.1", "-for", "10ms"}) == 0, shell.last_output);
    expect(datagram_arrives(4004), "packets must arrive after the partition");
    expect(NetnsShell::output("nft list ruleset").empty(), "no nft rules may remain");
  });
}

TEST_CASE("a partition leaves the nftables tables of other programs unchanged") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    skip_on_error(NetnsShell::run("nft add table inet foreign"), "a table");
    expect(shell.chaos({"partition", "10.0.0.1"}) == 0, shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("nft list ruleset"), "table inet foreign"),
           "the other program's table must remain");
  });
}

TEST_CASE("a delay works in the kernel, or the missing module is named with code 4") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up"), "lo");
    const int code = shell.chaos({"delay", "100ms", "-dev", "lo", "-force", "-id", "a"});
    if (code == 4) {
      expect(testing::contains(shell.last_output, "lacks sch_"), shell.last_output);
      expect(!testing::contains(NetnsShell::output("tc qdisc show"), "6a1"), "no qdisc may remain");
      expect(
          shell.chaos({"status"}) == 0 && testing::contains(shell.last_output, "no active faults"),
          shell.last_output);
      return;
    }
    expect(code == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev lo"), "delay 100ms"),
           "netem must be installed");
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(!testing::contains(NetnsShell::output("tc qdisc show dev lo"), "netem"),
           "netem must be removed");
  });
}

TEST_CASE("another program's root qdisc in the kernel causes a conflict and is kept") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up && tc qdisc add dev lo root handle 1: htb"),
                  "htb");
    expect(shell.chaos({"delay", "100ms", "-dev", "lo"}) == 6,
           "lo must require -force: " + shell.last_output);
    skip_on_error(NetnsShell::run("ip link add v0 type veth peer name v1"), "veth");
    skip_on_error(NetnsShell::run("tc qdisc add dev v0 root handle 1: htb"), "htb");
    expect(shell.chaos({"delay", "100ms", "-dev", "v0"}) == 6, shell.last_output);
    expect(testing::contains(shell.last_output, "`htb 1:`"), shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev v0"), "htb 1:"),
           "htb must remain");
  });
}

TEST_CASE("an ingress partition with tc works with whichever classifier the kernel has") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up"), "lo");
    skip_on_error(
        NetnsShell::run("tc qdisc add dev lo clsact && tc filter add dev lo ingress protocol "
                        "ip prio 1 u32 match u32 0 0 action drop && tc qdisc del dev lo clsact"),
        "a filter on arriving packets");
    expect(shell.chaos({"partition",
                        "-from",
                        "127.0.0.1",
                        "-backend",
                        "tc",
                        "-dev",
                        "lo",
                        "-force",
                        "-id",
                        "a"}) == 0,
           shell.last_output);
    expect(!datagram_arrives(4005), "packets must not arrive during the partition");
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4006), "packets must arrive after the partition");
    expect(!testing::contains(NetnsShell::output("tc qdisc show dev lo"), "clsact"),
           "the clsact qdisc must be removed");
  });
}

TEST_CASE("another program's clsact qdisc causes a conflict and is kept") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up && tc qdisc add dev lo clsact"), "clsact");
    expect(shell.chaos({"delay", "1s", "-from", "10.0.0.1", "-dev", "lo", "-force"}) == 6,
           shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev lo"), "clsact"),
           "the clsact qdisc must remain");
  });
}

TEST_CASE("doctor reports this kernel's support correctly and changes nothing") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("tc qdisc show"), "running tc");
    const std::string before = NetnsShell::output("tc qdisc show; ip link; nft list ruleset");
    const int code = shell.chaos({"doctor"});
    const std::string after = NetnsShell::output("tc qdisc show; ip link; nft list ruleset");
    expect(code == 0 || code == 4, shell.last_output);
    expect(after == before, "doctor changed the network: " + after);
    const bool netem = NetnsShell::run("tc qdisc add dev lo root netem").empty();
    expect(testing::contains(shell.last_output, netem ? "ok  netem" : "NO  netem"),
           shell.last_output);
  });
}

}  // namespace graftd::chaos
