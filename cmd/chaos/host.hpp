#pragma once

#include "cmd/chaos/fault.hpp"
#include "core/host_port.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace graftd::chaos {

// How `graftd chaos` ends; scripts rely on the numbers.
enum class ExitCode : int {
  ok = 0,
  usage = 2,
  no_privilege = 3,
  unsupported = 4,  // kernel or tool missing
  not_found = 5,
  conflict = 6,     // somebody else's qdisc, or a fault that is already there
  rolled_back = 7,  // partly applied, undone again
  undo_failed = 8,
  interrupted = 130,  // and undone
};

// A program, its arguments as a vector (never through a shell), and what it reads from stdin.
struct Command {
  std::vector<std::string> argv;
  std::string input;
  bool temporary_netns = false;  // run in a network namespace that vanishes with it
  bool operator==(const Command&) const = default;
};

// As a shell would take it, to be copied.
std::string to_shell(const Command& command);

// What became of a command.
struct CommandResult {
  enum class Termination { exited, not_found, timed_out, unshare_failed };
  Termination termination = Termination::exited;
  int exit_status = 0;
  std::string out;
  std::string err;
};

// A process is its number and its start, since numbers are used again.
struct Process {
  std::int64_t pid = 0;
  std::uint64_t start_time = 0;
  bool operator==(const Process&) const = default;
};

enum class WakeReason { expired, interrupted };

// A process that waits for connections.
struct Listener {
  Process process;
  std::string executable;         // the file that it runs
  std::vector<std::string> argv;  // its command line, with the name it was started under
};

struct HttpRequest {
  std::string method;
  HostPort address;
  std::string target;
  std::string body;
  std::string vizor_url{};  // its URL; empty: a node is asked
};

// status 0: nobody answered, and `body` says why.
struct HttpResponse {
  unsigned status = 0;
  std::string body;
  bool from_node = true;  // vizor's answers are not
};

// The machine on which faults are made, as a seam: tests bring a scripted one. One thread.
class Host {
 public:
  virtual ~Host() = default;

  virtual CommandResult run(const Command& command) = 0;
  virtual HttpResponse send_http(const HttpRequest& request) = 0;

  virtual std::int64_t now_ms() const = 0;  // since 1970
  // Until then, or until somebody asks us to stop.
  virtual WakeReason wait_until(std::int64_t deadline_ms) = 0;
  // Whether somebody asked us to stop; told once.
  virtual bool interrupted() = 0;

  virtual Process self() const = 0;
  virtual bool is_alive(const Process& process) const = 0;
  // Runs `watch` in a process of its own that outlives us.
  virtual Process start_watcher(const std::function<void()>& watch) = 0;

  // Of those that we may look into; none also when the address is of another machine.
  virtual std::vector<Listener> listeners(const std::string& host, std::uint16_t port) = 0;
  // False when it may not be sent, or the process has ended.
  virtual bool send_signal(const Process& process, int signal_number) = 0;

  virtual std::uint64_t network_namespace() const = 0;
  virtual bool namespace_exists(std::uint64_t inode) const = 0;
  virtual bool has_net_admin() const = 0;
  virtual bool in_container() const = 0;
  virtual std::vector<std::string> devices() const = 0;
  virtual std::optional<std::string> default_route_device() const = 0;
  virtual bool module_loaded(const std::string& module) const = 0;
  // The addresses of a name; none when it has none.
  virtual std::vector<Address> resolve(const std::string& name) = 0;
  virtual std::string random_id() = 0;
};

// Ends `graftd chaos` with its exit code and a sentence for the user.
class Error : public std::runtime_error {
 public:
  Error(ExitCode exit_code, const std::string& message)
      : std::runtime_error(message), exit_code_(exit_code) {}

  ExitCode exit_code() const { return exit_code_; }

 private:
  ExitCode exit_code_;
};

}  // namespace graftd::chaos
