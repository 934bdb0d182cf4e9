#include "cmd/nodelog/sd_notify.hpp"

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

using namespace graftd;

namespace {

ServiceManager::Variables variables(const std::map<std::string, std::string>& values) {
  return [values](const std::string& name) {
    const auto found = values.find(name);
    return found == values.end() ? std::nullopt : std::optional(found->second);
  };
}

// systemd's end.
struct Manager {
  explicit Manager(const std::string& name) : socket(::socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, name.data(), name.size());
    address.sun_path[0] = name.front() == '@' ? '\0' : name.front();
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
    REQUIRE(::bind(socket, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  }

  ~Manager() { ::close(socket); }

  Manager(const Manager&) = delete;
  Manager& operator=(const Manager&) = delete;

  std::string heard() const {
    std::array<char, 256> text{};
    const ssize_t size = ::recv(socket, text.data(), text.size(), MSG_DONTWAIT);
    return size < 0 ? "nothing" : std::string(text.data(), static_cast<std::size_t>(size));
  }

  int socket;
};

StatusReport following(const char* leader) {
  StatusReport status;
  status.leader = NodeId{leader};
  status.voter = true;
  status.term = {5};
  return status;
}

void check_talk(const std::string& name) {
  const Manager manager(name);
  ServiceManager service(variables({{"NOTIFY_SOCKET", name}}));
  service.tell_ready();
  CHECK(manager.heard() == "READY=1");
  service.look(following("node1"));
  CHECK(manager.heard() == "STATUS=following node1 in term 5");
  service.look(following("node1"));
  CHECK(manager.heard() == "nothing");
  service.tell_stopping();
  CHECK(manager.heard() == "STOPPING=1\nSTATUS=shutting down");
}

}  // namespace

TEST_CASE("systemd is told at a path and at an abstract name") {
  std::string directory = std::filesystem::temp_directory_path() / "graftd-notify-XXXXXX";
  REQUIRE(::mkdtemp(directory.data()) != nullptr);
  check_talk(directory + "/socket");
  std::filesystem::remove_all(directory);
  check_talk("@graftd-notify-" + std::to_string(::getpid()));
}

TEST_CASE("the watchdog is fed when this process is the one that is watched") {
  const std::string name = "@graftd-watchdog-" + std::to_string(::getpid());
  const Manager manager(name);
  const std::string pid = std::to_string(::getpid());
  ServiceManager watched(
      variables({{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "3000000"}, {"WATCHDOG_PID", pid}}));
  watched.look(following("node1"));
  CHECK(manager.heard() == "WATCHDOG=1\nSTATUS=following node1 in term 5");
  watched.look(following("node1"));
  CHECK(manager.heard() == "WATCHDOG=1");
  ServiceManager child(
      variables({{"NOTIFY_SOCKET", name}, {"WATCHDOG_USEC", "3000000"}, {"WATCHDOG_PID", "1"}}));
  child.look(following("node1"));
  CHECK(manager.heard() == "STATUS=following node1 in term 5");
}

TEST_CASE("nobody who listens is no trouble") {
  for (const char* name : {"", "x", "/nowhere/socket", "@nobody-listens-here"}) {
    ServiceManager service(variables({{"NOTIFY_SOCKET", name}}));
    service.tell_ready();
    service.look(following("node1"));
    service.tell_stopping();
  }
  CHECK(status_text(StatusReport{}) == "no leader in term 0");
}
