#include "cmd/chaos/chaos.hpp"
#include "cmd/chaos/subprocess.hpp"
#include "cmd/chaos/system_host.hpp"
#include "test/cmd/chaos/fake_host.hpp"
#include "test/support.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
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
#include <unistd.h>
#include <vector>

// The real kernel and the real tools, in a network namespace that vanishes with its process.
namespace graftd::chaos {

namespace {

class NetnsShell {
 public:
  NetnsShell() : directory_(std::make_unique<testing::TemporaryDirectory>()) {}

  // `graftd chaos` in this namespace.
  int chaos(std::vector<std::string> arguments) {
    if (arguments.front() != "doctor") {
      arguments.insert(arguments.end(), {"-records", directory_->path().string()});
    }
    std::ostringstream out;
    std::ostringstream err;
    SystemHost host([](const HttpRequest&) { return HttpResponse{}; });
    const int code = run_chaos(
        arguments, [](const std::string&) { return std::nullopt; }, host, out, err);
    last_output = out.str() + err.str();
    return code;
  }

  // "" when it worked, else what it said.
  static std::string run(const std::string& line) {
    const CommandResult result = run_subprocess({.argv = {"sh", "-c", line}});
    return result.exit_status == 0 ? "" : line + ": " + result.err;
  }

  static std::string output(const std::string& line) {
    return run_subprocess({.argv = {"sh", "-c", line}}).out;
  }

  std::string last_output;

 private:
  std::unique_ptr<testing::TemporaryDirectory> directory_;
};

// What a test in the namespace found wrong; it ends at the first.
class ExpectationFailed : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

void expect(bool condition, const std::string& message) {
  if (!condition) {
    throw ExpectationFailed(message);
  }
}

struct ChildResult {
  bool entered = false;
  std::string failure;
};

// Runs the test in a child with a network of its own.
ChildResult run_in_netns(const std::function<void(NetnsShell&)>& test) {
  std::array<int, 2> fds{};
  REQUIRE(::pipe(fds.data()) == 0);
  const pid_t pid = ::fork();
  if (pid == 0) {
    std::string report = "-";
    if (::unshare(CLONE_NEWNET) == 0) {
      report = "+";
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
          .failure = text.empty() ? "it crashed" : text.substr(1)};
}

// Loud when it cannot be tried here.
constexpr std::string_view skip_prefix = "skip: ";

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

void skip_on_error(const std::string& error, const std::string& feature) {
  if (!error.empty()) {
    throw ExpectationFailed(std::string(skip_prefix) + feature + " is not possible here: " + error);
  }
}

// One datagram over lo, from one port to another; whether it arrives.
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
  // Over lo a datagram is there when sendto returns; the time is for the one that must not come.
  const bool arrived = bound && ::poll(&poll_fd, 1, 30) == 1;
  ::close(receiver);
  ::close(sender);
  return arrived;
}

enum class ConnectResult { connected, refused, timed_out };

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

TEST_CASE("a partition by nft stops packets, counts them, and ends without a trace") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(datagram_arrives(4000), "it arrives before");
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0, shell.last_output);
    expect(!datagram_arrives(4001), "it does not arrive while cut");
    expect(shell.chaos({"status"}) == 0, shell.last_output);
    expect(testing::contains(shell.last_output, "matched 1 packets, dropped 1"), shell.last_output);
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0,
           "the same again: " + shell.last_output);
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4002), "it arrives after");
    expect(NetnsShell::output("nft list ruleset").empty(), "nothing is left");
  });
}

TEST_CASE("two partitions in the kernel end one by one") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(shell.chaos({"partition", "-from", "127.0.0.1", "-id", "a"}) == 0, shell.last_output);
    expect(shell.chaos({"partition", "fd00::1", "-id", "b", "-raft"}) == 0, shell.last_output);
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4003), "it arrives after the first is cleared");
    const std::string rules = NetnsShell::output("nft list ruleset");
    expect(testing::contains(rules, "id=b") && !testing::contains(rules, "id=a"), rules);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(NetnsShell::output("nft list ruleset").empty(), "nothing is left");
  });
}

TEST_CASE("isolation meets the Raft port and leaves the others alone") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(connect_to(12000) == ConnectResult::connected, "the Raft port works before");
    expect(shell.chaos({"isolate"}) == 0, shell.last_output);
    expect(connect_to(12000) == ConnectResult::timed_out, "the Raft port is silent");
    expect(connect_to(11000) == ConnectResult::connected, "the HTTP port works");
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(connect_to(12000) == ConnectResult::connected, "the Raft port works after");
  });
}

TEST_CASE("reject and reset refuse at once where drop is silent") {
  for (const std::string mode : {"reject", "reset"}) {
    CAPTURE(mode);
    run_kernel_test([mode](NetnsShell& shell) {
      require_nft();
      expect(shell.chaos({"partition", "-from", "127.0.0.1", "-port", "5000", "-mode", mode}) == 0,
             shell.last_output);
      expect(connect_to(5000) == ConnectResult::refused, mode + " is no refusal");
    });
  }
}

TEST_CASE("a partition with a time ends by itself in the kernel") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    expect(shell.chaos({"partition", "127.0.0.1", "-for", "10ms"}) == 0, shell.last_output);
    expect(datagram_arrives(4004), "it arrives after");
    expect(NetnsShell::output("nft list ruleset").empty(), "nothing is left");
  });
}

TEST_CASE("a partition without nf_tables' table of ours leaves foreign tables alone") {
  run_kernel_test([](NetnsShell& shell) {
    require_nft();
    skip_on_error(NetnsShell::run("nft add table inet foreign"), "a table");
    expect(shell.chaos({"partition", "10.0.0.1"}) == 0, shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("nft list ruleset"), "table inet foreign"),
           "the foreign table");
  });
}

TEST_CASE("a delay works in the kernel, or the missing module is named with code 4") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up"), "lo");
    const int code = shell.chaos({"delay", "100ms", "-dev", "lo", "-force", "-id", "a"});
    if (code == 4) {
      expect(testing::contains(shell.last_output, "lacks sch_"), shell.last_output);
      expect(!testing::contains(NetnsShell::output("tc qdisc show"), "6a1"), "nothing is left");
      expect(
          shell.chaos({"status"}) == 0 && testing::contains(shell.last_output, "no active faults"),
          shell.last_output);
      return;
    }
    expect(code == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev lo"), "delay 100ms"),
           "netem is there");
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(!testing::contains(NetnsShell::output("tc qdisc show dev lo"), "netem"),
           "netem is gone");
  });
}

TEST_CASE("a foreign root qdisc in the kernel is refused and survives") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up && tc qdisc add dev lo root handle 1: htb"),
                  "htb");
    expect(shell.chaos({"delay", "100ms", "-dev", "lo"}) == 6,
           "lo needs force: " + shell.last_output);
    skip_on_error(NetnsShell::run("ip link add v0 type veth peer name v1"), "veth");
    skip_on_error(NetnsShell::run("tc qdisc add dev v0 root handle 1: htb"), "htb");
    expect(shell.chaos({"delay", "100ms", "-dev", "v0"}) == 6, shell.last_output);
    expect(testing::contains(shell.last_output, "`htb 1:`"), shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev v0"), "htb 1:"), "htb survives");
  });
}

TEST_CASE("a cut of what arrives by tc works in the kernel, whichever classifier it has") {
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
    expect(!datagram_arrives(4005), "it does not arrive while cut");
    expect(shell.chaos({"clear", "a"}) == 0, shell.last_output);
    expect(datagram_arrives(4006), "it arrives after");
    expect(!testing::contains(NetnsShell::output("tc qdisc show dev lo"), "clsact"),
           "the hook is gone");
  });
}

TEST_CASE("a foreign hook on arriving packets survives") {
  run_kernel_test([](NetnsShell& shell) {
    skip_on_error(NetnsShell::run("ip link set lo up && tc qdisc add dev lo clsact"), "clsact");
    expect(shell.chaos({"delay", "1s", "-from", "10.0.0.1", "-dev", "lo", "-force"}) == 6,
           shell.last_output);
    expect(shell.chaos({"clear"}) == 0, shell.last_output);
    expect(testing::contains(NetnsShell::output("tc qdisc show dev lo"), "clsact"),
           "the hook survives");
  });
}

TEST_CASE("doctor tells the truth about this kernel and leaves nothing behind") {
  run_kernel_test([](NetnsShell& shell) {
    const std::string before = NetnsShell::output("tc qdisc show; ip link; nft list ruleset");
    const int code = shell.chaos({"doctor"});
    const std::string after = NetnsShell::output("tc qdisc show; ip link; nft list ruleset");
    expect(code == 0 || code == 4, shell.last_output);
    expect(after == before, "something is left: " + after);
    const bool netem = NetnsShell::run("tc qdisc add dev lo root netem").empty();
    expect(testing::contains(shell.last_output, netem ? "ok  netem" : "NO  netem"),
           shell.last_output);
  });
}

}  // namespace graftd::chaos
