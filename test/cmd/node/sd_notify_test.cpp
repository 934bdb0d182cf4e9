#include "cmd/node/log/sd_notify.hpp"

#include <doctest/doctest.h>

#include <array>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

// Tests SystemdNotifier, which implements systemd's sd_notify protocol.

using namespace graftd::nodelog;
using namespace graftd;

namespace {

SystemdNotifier::EnvironmentLookup make_environment(
    const std::map<std::string, std::string>& values) {
  return [values](const std::string& name) {
    const auto it = values.find(name);
    return it == values.end() ? std::nullopt : std::optional(it->second);
  };
}

// The socket on which systemd receives notifications. A leading "@" in `name` selects the abstract
// namespace.
struct FakeSystemd {
  explicit FakeSystemd(const std::string& name) : socket(::socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, name.data(), name.size());
    address.sun_path[0] = name.front() == '@' ? '\0' : name.front();
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
    REQUIRE(::bind(socket, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  }

  ~FakeSystemd() { ::close(socket); }

  FakeSystemd(const FakeSystemd&) = delete;
  FakeSystemd& operator=(const FakeSystemd&) = delete;

  std::string receive() const {
    std::array<char, 256> text{};
    const ssize_t size = ::recv(socket, text.data(), text.size(), MSG_DONTWAIT);
    return size < 0 ? "nothing" : std::string(text.data(), static_cast<std::size_t>(size));
  }

  int socket;
};

kv::StatusResponse follower_status(const char* leader) {
  kv::StatusResponse status;
  status.leader = NodeId{leader};
  status.is_voter = true;
  status.term = {5};
  return status;
}

// Checks the ready, status and stopping notifications on the socket `name`.
void check_notifications(const std::string& name) {
  const FakeSystemd systemd(name);
  SystemdNotifier notifier(make_environment({{"NOTIFY_SOCKET", name}}));
  notifier.notify_ready();
  CHECK(systemd.receive() == "READY=1");
  notifier.on_tick(follower_status("node1"));
  CHECK(systemd.receive() == "STATUS=following node1 in term 5");
  notifier.on_tick(follower_status("node1"));
  CHECK(systemd.receive() == "nothing");
  notifier.notify_stopping();
  CHECK(systemd.receive() == "STOPPING=1\nSTATUS=shutting down");
}

}  // namespace

TEST_CASE("systemd is notified through a socket path or an abstract socket name") {
  std::string directory = std::filesystem::temp_directory_path() / "graftd-notify-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  check_notifications(directory + "/socket");
  std::filesystem::remove_all(directory);
  check_notifications("@graftd-notify-" + std::to_string(::getpid()));
}

TEST_CASE("watchdog keep-alives are sent only if WATCHDOG_PID is this process") {
  const std::string name = "@graftd-watchdog-" + std::to_string(::getpid());
  const FakeSystemd systemd(name);
  const std::string pid = std::to_string(::getpid());
  SystemdNotifier watched(make_environment(
      {{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "3000000"}, {"WATCHDOG_PID", pid}}));
  watched.on_tick(follower_status("node1"));
  CHECK(systemd.receive() == "WATCHDOG=1\nSTATUS=following node1 in term 5");
  watched.on_tick(follower_status("node1"));
  CHECK(systemd.receive() == "WATCHDOG=1");
  SystemdNotifier child(make_environment(
      {{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "3000000"}, {"WATCHDOG_PID", "1"}}));
  child.on_tick(follower_status("node1"));
  CHECK(systemd.receive() == "STATUS=following node1 in term 5");
}

TEST_CASE("the watchdog is fed from the first READY=1 on") {
  const std::string name = "@graftd-waiting-" + std::to_string(::getpid());
  const FakeSystemd systemd(name);
  for (const auto report : {&SystemdNotifier::notify_ready, &SystemdNotifier::notify_waiting}) {
    SystemdNotifier notifier(
        make_environment({{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "3000000"}}));
    notifier.feed_watchdog();
    CHECK(systemd.receive() == "nothing");
    (notifier.*report)();
    CHECK(systemd.receive().starts_with("READY=1"));
    notifier.feed_watchdog();
    CHECK(systemd.receive() == "WATCHDOG=1");
  }
}

TEST_CASE("a missing or invalid notification socket is ignored") {
  const std::string name = "graftd-ignored-" + std::to_string(::getpid());
  const FakeSystemd systemd("@" + name);
  for (const std::string& wrong :
       {std::string(), name, "/" + name, "@" + name + "x", "@" + name + std::string(200, 'x')}) {
    SystemdNotifier notifier(make_environment({{"NOTIFY_SOCKET", wrong}}));
    notifier.notify_ready();
    notifier.on_tick(follower_status("node1"));
  }
  SystemdNotifier(make_environment({{"NOTIFY_SOCKET", "@" + name}})).notify_stopping();
  CHECK(systemd.receive() == "STOPPING=1\nSTATUS=shutting down");
}

TEST_CASE("the status line says when there is no leader") {
  CHECK(format_status(kv::StatusResponse{}) == "no leader in term 0");
}
