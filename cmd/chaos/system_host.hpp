#pragma once

#include "cmd/chaos/host.hpp"

#include <functional>
#include <signal.h>

namespace graftd::chaos {

// The Host implementation for the real Linux machine. For the lifetime of this object, SIGINT,
// SIGTERM and SIGHUP are blocked in the thread that created it and are received only by
// wait_until() and interrupted(), so that a fault can be undone before the process exits.
class SystemHost : public Host {
 public:
  // A function that performs an HTTP request for send_http(); call_http() in production.
  using HttpHandler = std::function<HttpResponse(const HttpRequest&)>;

  // `http_handler` performs the requests of send_http(). If `show_countdown` is true and standard
  // error is a terminal, wait_until() displays the remaining time there.
  explicit SystemHost(HttpHandler http_handler, bool show_countdown = false);
  // Restores the signal mask that the constructor changed to block SIGINT, SIGTERM and SIGHUP.
  ~SystemHost() override;
  SystemHost(const SystemHost&) = delete;
  SystemHost& operator=(const SystemHost&) = delete;

  // Runs `command` as a child process and waits for it, killing it after 10 seconds. Failures are
  // reported in the result, not thrown.
  CommandResult run(const Command& command) override;

  // Passes `request` to the HTTP handler given to the constructor and returns its response.
  HttpResponse send_http(const HttpRequest& request) override { return http_handler_(request); }

  // Returns the system clock's time in milliseconds since the Unix epoch.
  std::int64_t now_ms() const override;
  // Blocks until `deadline_ms` (Unix milliseconds) or until SIGINT, SIGTERM or SIGHUP arrives, and
  // returns which of the two happened.
  WakeReason wait_until(std::int64_t deadline_ms) override;
  // Returns true if SIGINT, SIGTERM or SIGHUP is pending, and consumes that signal. Does not block.
  bool interrupted() override;

  // Returns the PID and start time of the calling process.
  Process self() const override;
  // Returns true if /proc lists a process with this PID and start time that is not a zombie.
  bool is_alive(const Process& process) const override;
  // Forks a child that detaches from the terminal, calls `watch` and exits. Returns the child
  // without waiting for it. Used to end a fault later. Throws Error if fork() fails.
  Process start_watcher(const std::function<void()>& watch) override;

  // Returns the local processes that listen at `host` and `port`, according to /proc. The result is
  // empty if `host` is not a name or address of this machine.
  std::vector<Listener> listeners(const std::string& host, std::uint16_t port) override;
  // Sends a signal with kill(2). Returns false if `process` has exited or permission is denied.
  bool send_signal(const Process& process, int signal_number) override;

  // Returns the inode number of /proc/self/ns/net, or 0 if it cannot be read.
  std::uint64_t network_namespace() const override;
  // Returns true if the network namespace with this inode number is used by a process in /proc or
  // is mounted by `ip netns` or Docker.
  bool namespace_exists(std::uint64_t inode) const override;
  // Returns true if CAP_NET_ADMIN is among this process's effective capabilities.
  bool has_net_admin() const override;
  // Returns true if this process runs in a Docker or Podman container, or in a different network
  // namespace than PID 1.
  bool in_container() const override;
  // Returns the sorted names of the network devices in this process's network namespace.
  std::vector<std::string> devices() const override;
  // Returns the network device of the IPv4 default route, or nullopt if there is no such route.
  std::optional<std::string> default_route_device() const override;
  // Returns true if the kernel module, for example "sch_netem", is listed in /sys/module.
  bool module_loaded(const std::string& module) const override;
  // Resolves a host name to its distinct IP addresses with getaddrinfo(3), which may block. The
  // result is empty if the lookup fails.
  std::vector<Address> resolve(const std::string& name) override;
  // Returns a random fault ID of four hexadecimal digits.
  std::string random_id() override;

 private:
  HttpHandler http_handler_;
  bool show_countdown_;
  sigset_t stop_signals_;
  sigset_t previous_mask_;
};

}  // namespace graftd::chaos
