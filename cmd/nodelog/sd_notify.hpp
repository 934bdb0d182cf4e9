#pragma once

#include "core/kv/request.hpp"
#include "core/types.hpp"

#include <functional>
#include <optional>
#include <string>

namespace graftd::nodelog {

// Who started this process and wants to know how it does: systemd (sd_notify(3)), or whoever sets
// NOTIFY_SOCKET. Each message is one datagram; one that is not taken at once is lost, and nothing
// waits for it.
class SystemdNotifier {
 public:
  using EnvironmentLookup = std::function<std::optional<std::string>(const std::string& name)>;

  explicit SystemdNotifier(const EnvironmentLookup& environment);
  ~SystemdNotifier();
  SystemdNotifier(const SystemdNotifier&) = delete;
  SystemdNotifier& operator=(const SystemdNotifier&) = delete;

  // It serves: units that are ordered after this one may start.
  void notify_ready() const { send("READY=1"); }

  void notify_stopping() const { send("STOPPING=1\nSTATUS=shutting down"); }

  // About once a second: how it does, when that has changed; and that it lives, if that is watched
  // (WatchdogSec= of at least 3 s).
  void on_tick(const kv::StatusResponse& status);

 private:
  void send(const std::string& message) const;

  int socket_ = -1;  // -1: nobody wants to know
  bool watchdog_enabled_ = false;
  std::string status_;
};

// "following node1 in term 5": what `systemctl status` shows.
std::string format_status(const kv::StatusResponse& status);

}  // namespace graftd::nodelog
