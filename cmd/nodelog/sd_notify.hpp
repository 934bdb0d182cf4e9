#pragma once

#include "core/kv/request.hpp"
#include "core/types.hpp"

#include <functional>
#include <optional>
#include <string>

namespace graftd {

// Who started this process and wants to know how it does: systemd (sd_notify(3)), or whoever sets
// NOTIFY_SOCKET. Each message is one datagram; one that is not taken at once is lost, and nothing
// waits for it.
class ServiceManager {
 public:
  using Variables = std::function<std::optional<std::string>(const std::string& name)>;

  explicit ServiceManager(const Variables& environment);
  ~ServiceManager();
  ServiceManager(const ServiceManager&) = delete;
  ServiceManager& operator=(const ServiceManager&) = delete;

  // It serves: units that are ordered after this one may start.
  void tell_ready() const { send("READY=1"); }

  void tell_stopping() const { send("STOPPING=1\nSTATUS=shutting down"); }

  // About once a second: how it does, when that has changed; and that it lives, if that is watched
  // (WatchdogSec= of at least 3 s).
  void look(const StatusReport& status);

 private:
  void send(const std::string& message) const;

  int socket_ = -1;  // -1: nobody wants to know
  bool watched_ = false;
  std::string status_;
};

// "following node1 in term 5": what `systemctl status` shows.
std::string status_text(const StatusReport& status);

}  // namespace graftd
