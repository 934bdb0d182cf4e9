#pragma once

#include "cmd/chaos/fault.hpp"
#include "cmd/chaos/process_info.hpp"
#include "core/base/types.hpp"
#include "core/text/host_port.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd::chaos {

// The exit codes of `graftd chaos`. Scripts depend on the numbers, so they must not change.
enum class ExitCode : int {
  ok = 0,
  usage = 2,          // An invalid argument.
  no_privilege = 3,   // No permission, or the node was started without -chaos.
  unsupported = 4,    // A tool or kernel feature is missing.
  not_found = 5,      // No such fault, device, host or node.
  conflict = 6,       // Another qdisc or fault is in the way, or -force is required.
  rolled_back = 7,    // A step failed; any completed steps were undone.
  undo_failed = 8,    // A fault could not be undone and may still be active.
  interrupted = 130,  // Stopped by a signal; the fault was undone.
};

// An external program to run. It is executed directly, never through a shell.
struct Command {
  std::vector<std::string> argv;  // The program's name, followed by its arguments.
  std::string input;              // Sent to the program's standard input.
  // Run in a new network namespace that disappears when the program exits.
  bool temporary_netns = false;
  bool operator==(const Command&) const = default;
};

// Formats `command` as shell text that the user can copy: quoted arguments, with any input as a
// here-document.
std::string to_shell(const Command& command);

// The outcome and captured output of an external program.
struct CommandResult {
  // How the attempt to run the program ended:
  //   exited          it ran, and exit_status is valid
  //   not_found       it could not be executed
  //   timed_out       it was killed because it ran too long
  //   unshare_failed  its temporary network namespace could not be created
  enum class Termination { exited, not_found, timed_out, unshare_failed };
  Termination termination = Termination::exited;
  int exit_status = 0;  // 128 plus the signal number if a signal killed the program.
  std::string out;      // Standard output.
  std::string err;      // Standard error.
};

// Identifies a process. The start time is included because the kernel reuses PIDs.
struct Process {
  std::int64_t pid = 0;
  std::uint64_t start_time = 0;  // Clock ticks since boot, from /proc/PID/stat.
  bool operator==(const Process&) const = default;
};

// Why Host::wait_until() returned: the deadline passed, or a stop signal such as SIGINT arrived.
enum class WakeReason { expired, interrupted };

// A process on this machine that listens on a TCP port.
struct Listener {
  Process process;
  ProcessInfo info;
  bool is_stopped = false;  // By a signal such as SIGSTOP.
};

// An HTTP request with a JSON body, addressed to a node or to vizor, the web UI.
struct HttpRequest {
  std::string method;
  HostPort address;
  std::string target;  // The path, for example "/chaos/links/7f3a".
  std::string body;
  // For a request to vizor, its URL, which determines the credentials. Empty for a node.
  std::string vizor_url{};
  std::string startup_token{};  // From the link that a demo beyond loopback prints; else empty.
  Duration timeout = std::chrono::seconds(5);
};

// The response to an HttpRequest, or the reason why none arrived.
struct HttpResponse {
  unsigned status = 0;      // HTTP status; 0 if no response arrived.
  std::string body;         // The error message if status is 0.
  std::string served_by{};  // The ID of the node that responded; empty for any other server.
  bool is_refused = false;  // Nothing listens at the address.
};

// The interface through which `graftd chaos` uses the machine: subprocesses, HTTP, the clock,
// signals and network information. SystemHost is the real implementation; tests use a scripted one.
// Not thread-safe.
class Host {
 public:
  virtual ~Host() = default;

  // Runs `command` and waits for it to finish. Failures are reported in the result, not thrown.
  virtual CommandResult run(const Command& command) = 0;
  // Sends `request` and waits for the response. The status is 0 if no response arrived.
  virtual HttpResponse send_http(const HttpRequest& request) = 0;

  // Returns the wall-clock time in milliseconds since the Unix epoch.
  virtual std::int64_t now_ms() const = 0;
  // Blocks until `deadline_ms` (Unix milliseconds) or until a stop signal (SIGINT, SIGTERM or
  // SIGHUP) arrives, and returns which of the two happened.
  virtual WakeReason wait_until(std::int64_t deadline_ms) = 0;
  // Returns true if a stop signal (SIGINT, SIGTERM or SIGHUP) is pending, and consumes that signal.
  // Does not block.
  virtual bool interrupted() = 0;

  // Returns the identity of the calling process.
  virtual Process self() const = 0;
  // Returns true if a thread of `process` has not exited yet. Until then, its files stay open.
  virtual bool is_alive(const Process& process) const = 0;
  // Runs `watch` in a detached background process that outlives the caller, and returns that
  // process. Used to end a fault later. Throws Error if the process cannot be started.
  virtual Process start_watcher(const std::function<void()>& watch) = 0;

  // Returns the local processes that listen at `host` and `port`, omitting those that the caller
  // may not inspect. The result is empty if `host` is not a name or address of this machine.
  virtual std::vector<Listener> listeners(const std::string& host, std::uint16_t port) = 0;
  // Sends a signal to `process`. Returns false if the process has exited or permission is denied.
  // A host that acts for the web UI throws Error if the process is not one that it may signal.
  virtual bool send_signal(const Process& process, int signal_number) = 0;

  // Returns the inode number of the caller's network namespace, or 0 if it cannot be read.
  virtual std::uint64_t network_namespace() const = 0;
  // Returns true if the network namespace with this inode number is used by a visible process or is
  // mounted by `ip netns` or Docker.
  virtual bool namespace_exists(std::uint64_t inode) const = 0;
  // Returns true if the caller has the CAP_NET_ADMIN capability.
  virtual bool has_net_admin() const = 0;
  // Returns true if the caller runs in a Docker or Podman container, or in a different network
  // namespace than PID 1.
  virtual bool in_container() const = 0;
  // Returns the sorted names of the network devices in the caller's network namespace.
  virtual std::vector<std::string> devices() const = 0;
  // Returns the network device of the IPv4 default route, or nullopt if there is no such route.
  virtual std::optional<std::string> default_route_device() const = 0;
  // Returns true if the kernel module, for example "sch_netem", is listed in /sys/module.
  virtual bool module_loaded(const std::string& module) const = 0;
  // Resolves a host name to its distinct IP addresses. The result is empty if the lookup fails.
  virtual std::vector<Address> resolve(const std::string& name) = 0;
  // Returns a random fault ID of four hexadecimal digits.
  virtual std::string random_id() = 0;
};

// An exception that ends `graftd chaos`: its message is printed for the user, and exit_code()
// becomes the command's exit code.
class Error : public std::runtime_error {
 public:
  Error(ExitCode exit_code, const std::string& message)
      : std::runtime_error(message), exit_code_(exit_code) {}

  ExitCode exit_code() const { return exit_code_; }

 private:
  ExitCode exit_code_;
};

}  // namespace graftd::chaos
