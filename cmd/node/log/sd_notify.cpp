#include "cmd/node/log/sd_notify.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <cstring>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <utility>

namespace graftd::nodelog {

namespace {

// Connects to `name`, a socket path or '@' followed by an abstract name. Returns the descriptor, or
// -1 on failure.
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

SystemdNotifier::SystemdNotifier(const EnvironmentLookup& environment)
    : socket_(open_notify_socket(environment("NOTIFY_SOCKET").value_or(""))) {
  const std::string watchdog_pid = environment("WATCHDOG_PID").value_or("");
  watchdog_enabled_ = !environment("WATCHDOG_USEC").value_or("").empty() &&
                      (watchdog_pid.empty() || watchdog_pid == std::to_string(getpid()));
}

SystemdNotifier::~SystemdNotifier() {
  if (socket_ >= 0) {
    close(socket_);
  }
}

void SystemdNotifier::notify_ready() {
  send("READY=1");
  is_ready_ = true;
}

void SystemdNotifier::notify_waiting() {
  status_ = "waiting for the other nodes";
  send("READY=1\nSTATUS=" + status_);
  is_ready_ = true;
}

void SystemdNotifier::notify_converting() {
  status_ = "converting etcd's data with the other members";
  send("EXTEND_TIMEOUT_USEC=3600000000\nSTATUS=" + status_);
}

void SystemdNotifier::feed_watchdog() const {
  if (watchdog_enabled_ && is_ready_) {
    send("WATCHDOG=1");
  }
}

void SystemdNotifier::on_tick(const kv::StatusResponse& status) {
  if (socket_ < 0) {
    return;
  }
  std::string message = watchdog_enabled_ ? "WATCHDOG=1" : "";
  std::string text = format_status(status);
  if (text != status_) {
    message += (message.empty() ? "STATUS=" : "\nSTATUS=") + text;
    status_ = std::move(text);
  }
  if (!message.empty()) {
    send(message);
  }
}

void SystemdNotifier::send(const std::string& message) const {
  if (socket_ >= 0) {
    [[maybe_unused]] const ssize_t sent =
        ::send(socket_, message.data(), message.size(), MSG_NOSIGNAL);
  }
}

std::string format_status(const kv::StatusResponse& status) {
  const std::string term = fmt::format(" in term {}", status.term.value);
  if (status.role == RaftRole::leader) {
    return "leader" + term;
  }
  if (status.leader && status.role == RaftRole::follower) {
    return fmt::format(
        "following {}{}{}", status.leader->text, term, status.is_voter ? "" : ", as a learner");
  }
  return "no leader" + term;
}

}  // namespace graftd::nodelog
