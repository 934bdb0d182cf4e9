#pragma once

#include "core/base/types.hpp"
#include "core/kv/request.hpp"

#include <atomic>
#include <functional>
#include <optional>
#include <string>

namespace graftd::nodelog {

// Reports the node's state to systemd, or to any service manager that sets NOTIFY_SOCKET
// (sd_notify(3)). Does nothing without that variable. Sending never blocks: a datagram that cannot
// be sent at once is dropped. Only feed_watchdog() may be called concurrently with other methods.
class SystemdNotifier {
 public:
  // Returns the value of an environment variable, or nullopt if it is unset.
  using EnvironmentLookup = std::function<std::optional<std::string>(const std::string& name)>;

  // Connects to NOTIFY_SOCKET, and reads WATCHDOG_USEC and WATCHDOG_PID, from `environment`. A
  // failure to connect disables all notifications.
  explicit SystemdNotifier(const EnvironmentLookup& environment);
  // Closes the notification socket without sending anything.
  ~SystemdNotifier();
  SystemdNotifier(const SystemdNotifier&) = delete;
  SystemdNotifier& operator=(const SystemdNotifier&) = delete;

  // Notifies systemd that startup is complete, so that units ordered after this one may start.
  // It starts the watchdog, which then runs until the process stops.
  void notify_ready();

  // Like notify_ready(), for a node that waits for other nodes.
  void notify_waiting();

  // Asks systemd for an hour more to start, because a conversion waits for all members.
  void notify_converting();

  // Sends a keep-alive if the watchdog has started. Call it about once a second while there is no
  // status for on_tick().
  void feed_watchdog() const;

  // Notifies systemd that the node has begun to shut down.
  void notify_stopping() const { send("STOPPING=1\nSTATUS=shutting down"); }

  // Sends the status line for `systemctl status` if it has changed, and a watchdog keep-alive if
  // the watchdog is enabled. Call it about once a second; WatchdogSec= should be at least 3 s.
  void on_tick(const kv::StatusResponse& status);

 private:
  void send(const std::string& message) const;

  int socket_ = -1;  // -1 if notifications are disabled.
  bool watchdog_enabled_ = false;
  std::atomic<bool> is_ready_ = false;
  std::string status_;  // The last status line sent.
};

// Returns the status line that `systemctl status` shows, such as "leader in term 5", "following
// node1 in term 5" or "no leader in term 5".
std::string format_status(const kv::StatusResponse& status);

}  // namespace graftd::nodelog
