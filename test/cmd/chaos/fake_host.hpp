#pragma once

#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/plan.hpp"
#include "test/cmd/chaos/contains.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <sstream>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>
#include <vector>

namespace graftd::chaos::testing {

// A Host that runs no real commands. It logs each command, tracks the root qdisc of each device,
// and has a manual clock. Tests set the public fields to describe the machine.
class FakeHost : public Host {
 public:
  std::vector<std::string> command_log;  // All commands except read-only queries.
  std::vector<HttpRequest> http_requests;
  HttpResponse http_response{.status = 200, .body = "{}"};  // Returned for every HTTP request.
  std::map<std::string, Qdisc> roots;                       // The root qdisc of each device.

  // A canned result. The first stub whose `pattern` occurs in a command line supplies the result of
  // that command.
  struct Stub {
    std::string pattern;
    CommandResult result;
    bool once = false;  // If true, the stub is removed after its first use.
  };

  std::vector<Stub> stubs;
  std::int64_t now = 1'000'000;                  // In milliseconds since the epoch.
  std::int64_t last_deadline_ms = 0;             // The argument of the latest wait_until().
  WakeReason wake_reason = WakeReason::expired;  // Returned by wait_until().
  bool interrupt_pending = false;                // Returned and reset by interrupted().
  bool privileged = true;
  bool containerized = true;
  std::uint64_t netns = 4026531840;
  std::vector<std::uint64_t> existing_netns = {4026531840};
  std::vector<Process> live_processes = {{100, 1}};  // The first one is self().
  std::vector<std::string> device_names = {"eth0", "eth1", "lo"};
  std::map<std::string, std::vector<Address>> dns_records;
  int last_id = 0;

  CommandResult run(const Command& command) override {
    const std::string text = to_shell(command);
    const bool is_query = text.starts_with("tc -j") || text.starts_with("ip -j") ||
                          text.starts_with("nft -j") || text.starts_with("nft list");
    if (!is_query) {
      command_log.push_back(text);
    }
    for (auto stub = stubs.begin(); stub != stubs.end(); ++stub) {
      if (text.find(stub->pattern) != std::string::npos) {
        CommandResult result = stub->result;
        if (stub->once) {
          stubs.erase(stub);
        }
        return result;
      }
    }
    if (text.starts_with("tc -j -s qdisc show")) {
      return {.out = format_qdiscs(text)};
    }
    if (text.starts_with("nft list") || text.starts_with("nft -j") || text.starts_with("ip -j")) {
      return {.exit_status = 1, .err = "Error: No such file or directory"};
    }
    track_root_qdisc(command.argv);
    return {};
  }

  HttpResponse send_http(const HttpRequest& request) override {
    http_requests.push_back(request);
    return http_response;
  }

  std::int64_t now_ms() const override { return now; }

  WakeReason wait_until(std::int64_t deadline_ms) override {
    last_deadline_ms = deadline_ms;
    now = wake_reason == WakeReason::expired ? std::max(now, deadline_ms) : now;
    return wake_reason;
  }

  bool interrupted() override { return std::exchange(interrupt_pending, false); }

  Process self() const override { return live_processes.front(); }

  bool is_alive(const Process& process) const override {
    return std::ranges::find(live_processes, process) != live_processes.end();
  }

  Process start_watcher(const std::function<void()>& watch) override {
    watcher = watch;
    if (watcher_runs_first) {
      watch();
    }
    live_processes.push_back({200, 2});
    return live_processes.back();
  }

  std::function<void()> watcher;    // Saved by start_watcher(); the test calls it.
  bool watcher_runs_first = false;  // The watcher ends before start_watcher() returns.

  std::vector<Listener> listening;                    // Returned by listeners() for every address.
  std::vector<std::pair<std::int64_t, int>> signals;  // The PID and number of each signal sent.

  std::vector<Listener> listeners(const std::string&, std::uint16_t) override { return listening; }

  bool send_signal(const Process& process, int signal_number) override {
    signals.emplace_back(process.pid, signal_number);
    if (signal_number == SIGKILL) {
      listening.clear();  // /proc stops showing a process's sockets before they are closed.
    }
    return is_alive(process);
  }

  std::uint64_t network_namespace() const override { return netns; }

  bool namespace_exists(std::uint64_t inode) const override {
    return std::ranges::find(existing_netns, inode) != existing_netns.end();
  }

  bool has_net_admin() const override { return privileged; }

  bool in_container() const override { return containerized; }

  std::vector<std::string> devices() const override { return device_names; }

  std::optional<std::string> default_route_device() const override { return "eth0"; }

  bool module_loaded(const std::string&) const override { return false; }

  std::vector<Address> resolve(const std::string& name) override { return dns_records[name]; }

  std::string random_id() override { return "f" + std::to_string(++last_id); }

 private:
  // Returns the JSON output of the `tc -j -s qdisc show` command line `text`, with fixed counters.
  std::string format_qdiscs(const std::string& text) {
    std::string lines;
    for (const auto& [device, root] : roots) {
      const bool selected = text.find(" dev ") == std::string::npos || text.ends_with(" " + device);
      if (selected) {
        lines += (lines.empty() ? "" : ",") + std::string("{\"kind\":\"") + root.kind +
                 "\",\"handle\":\"" + root.handle + "\",\"dev\":\"" + device +
                 "\",\"root\":true,\"packets\":7,\"drops\":2,\"qlen\":1}";
      }
    }
    return "[" + lines + "]";
  }

  // Updates `roots` for commands of these forms, and ignores all others:
  //   tc qdisc replace dev D root handle H: KIND
  //   tc qdisc add dev D root KIND
  //   tc qdisc del dev D root ...
  void track_root_qdisc(const std::vector<std::string>& argv) {
    if (argv.size() < 6 || argv[0] != "tc" || argv[1] != "qdisc" || argv[5] != "root") {
      return;
    }
    if (argv[2] == "del") {
      roots.erase(argv[4]);
    } else if (argv.size() > 8 && argv[6] == "handle") {
      roots[argv[4]] = {.kind = argv[8], .handle = argv[7]};
    } else {
      roots[argv[4]] = {.kind = argv[6], .handle = "8001:"};
    }
  }
};

// Creates an empty temporary directory. The destructor removes it with its contents.
class TemporaryDirectory {
 public:
  TemporaryDirectory() {
    std::string name = (std::filesystem::temp_directory_path() / "graftd-chaos-XXXXXX").string();
    path_ = ::mkdtemp(name.data());
  }

  ~TemporaryDirectory() {
    std::error_code error;
    std::filesystem::remove_all(path_, error);
  }

  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  const std::filesystem::path& path() const { return path_; }

 private:
  std::filesystem::path path_;
};

// An Injector on a FakeHost, with a temporary record directory and captured output.

struct InjectorFixture {
  TemporaryDirectory temporary;
  FakeHost host;
  RecordStore store{temporary.path() / "records"};
  std::ostringstream out;
  std::ostringstream err;

  Injector subject{host, store, {.out = out, .err = err}};

  Injector& injector() { return subject; }

  std::vector<FaultRecord> records() { return store.load().records; }

  ExitCode apply(const ApplyRequest& request) { return injector().apply(request); }

  // Applies `request`. Returns the exit code, and the message of the Error if one was thrown.
  std::pair<ExitCode, std::string> apply_error(const ApplyRequest& request) {
    try {
      return {injector().apply(request), ""};
    } catch (const Error& error) {
      return {error.exit_code(), error.what()};
    }
  }
};

// Returns a request to delay all packets that leave eth0 by `time`, until the fault is cleared.
inline ApplyRequest delay_request(const std::string& id = "7f3a",
                                  const std::string& time = "200ms") {
  return {.fault = {.id = id,
                    .kind = "delay",
                    .egress = {.enabled = true},
                    .mechanism = Shaping{.device = "eth0", .netem_args = {"delay", time}}}};
}

// Returns a request to delay all packets that leave eth0, for a duration of 30 seconds.
inline ApplyRequest delay_for_30s() {
  ApplyRequest request = delay_request();
  request.duration = std::chrono::seconds(30);
  return request;
}

// Returns a request to block the packets that arrive from the IP address `peer` with the firewall.
inline ApplyRequest partition_request(const std::string& id, const std::string& peer) {
  return {.fault = {.id = id,
                    .kind = "partition",
                    .ingress = {.enabled = true, .peers = {*parse_address(peer)}},
                    .mechanism = FirewallBlock{}}};
}

}  // namespace graftd::chaos::testing
