#include "cmd/nodelog/sd_notify.hpp"

#include <cstddef>
#include <cstring>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <utility>

namespace graftd {

namespace {

// A path, or '@' and an abstract name.
int open_notify_socket(const std::string& name) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.size() < 2 || (name.front() != '/' && name.front() != '@') ||
      name.size() >= sizeof(address.sun_path)) {
    return -1;
  }
  std::memcpy(address.sun_path, name.data(), name.size());
  if (name.front() == '@') {
    address.sun_path[0] = '\0';
  }
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor >= 0 &&
      connect(descriptor, reinterpret_cast<const sockaddr*>(&address), size) != 0) {
    close(descriptor);
    return -1;
  }
  return descriptor;
}

}  // namespace

ServiceManager::ServiceManager(const Variables& environment)
    : socket_(open_notify_socket(environment("NOTIFY_SOCKET").value_or(""))) {
  const std::string watched_process = environment("WATCHDOG_PID").value_or("");
  watched_ = !environment("WATCHDOG_USEC").value_or("").empty() &&
             (watched_process.empty() || watched_process == std::to_string(getpid()));
}

ServiceManager::~ServiceManager() {
  if (socket_ >= 0) {
    close(socket_);
  }
}

void ServiceManager::look(const StatusReport& status) {
  if (socket_ < 0) {
    return;
  }
  std::string message = watched_ ? "WATCHDOG=1" : "";
  std::string text = status_text(status);
  if (text != status_) {
    message += (message.empty() ? "STATUS=" : "\nSTATUS=") + text;
    status_ = std::move(text);
  }
  if (!message.empty()) {
    send(message);
  }
}

void ServiceManager::send(const std::string& message) const {
  if (socket_ >= 0) {
    [[maybe_unused]] const ssize_t lost =
        ::send(socket_, message.data(), message.size(), MSG_NOSIGNAL);
  }
}

std::string status_text(const StatusReport& status) {
  const std::string term = " in term " + std::to_string(status.term.value);
  if (status.role == RoleName::leader) {
    return "leader" + term;
  }
  if (status.leader && status.role == RoleName::follower) {
    return "following " + status.leader->text + term + (status.voter ? "" : ", as a learner");
  }
  return "no leader" + term;
}

}  // namespace graftd
