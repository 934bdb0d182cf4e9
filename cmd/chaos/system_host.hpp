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
  ~SystemHost() override;
  SystemHost(const SystemHost&) = delete;
  SystemHost& operator=(const SystemHost&) = delete;

  CommandResult run(const Command& command) override;

  HttpResponse send_http(const HttpRequest& request) override { return http_handler_(request); }

  std::int64_t now_ms() const override;
  WakeReason wait_until(std::int64_t deadline_ms) override;
  bool interrupted() override;

  Process self() const override;
  bool is_alive(const Process& process) const override;
  Process start_watcher(const std::function<void()>& watch) override;

  std::vector<Listener> listeners(const std::string& host, std::uint16_t port) override;
  bool send_signal(const Process& process, int signal_number) override;

  std::uint64_t network_namespace() const override;
  bool namespace_exists(std::uint64_t inode) const override;
  bool has_net_admin() const override;
  bool in_container() const override;
  std::vector<std::string> devices() const override;
  std::optional<std::string> default_route_device() const override;
  bool module_loaded(const std::string& module) const override;
  std::vector<Address> resolve(const std::string& name) override;
  std::string random_id() override;

 private:
  HttpHandler http_handler_;
  bool show_countdown_;
  sigset_t stop_signals_;
  sigset_t previous_mask_;
};

}  // namespace graftd::chaos
