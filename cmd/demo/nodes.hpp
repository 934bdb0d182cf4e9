#pragma once

#include "cmd/demo/ports.hpp"

#include <cstddef>
#include <filesystem>
#include <mutex>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace graftd::demo {

// The ports of a demo: those in the documentation, or any that are free.
enum class Ports : std::uint8_t { usual, any };

// Returns the path of the executable of this process.
const std::filesystem::path& own_executable();

// The node processes of a demo, named node0, node1 and so on, with their data and logs in a
// temporary directory. The kernel kills a node when the thread that started it ends, so call
// start() and restart() on threads that last as long as the demo. Thread-safe.
class Nodes {
 public:
  // Reserves the ports and creates the directory. Throws std::system_error if either fails.
  Nodes(std::size_t count, Ports ports);
  // Kills the nodes and deletes the directory, or only their data after keep_logs().
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  // Starts all nodes with the additional `flags`, and does not wait for them. Throws
  // std::runtime_error if a process cannot be created.
  void start(std::vector<std::string> flags);

  // Starts the node `name` again, and waits until it responds. Returns its PID. Throws chaos::Error
  // if there is no such node, if it is still running, or if it does not start.
  pid_t restart(const std::string& name);

  // Sends a signal to the node whose process is `pid`. Returns false if there is no such node.
  bool send_signal(pid_t pid, int signal_number);

  // Returns true if `address` is the client address of a node that has no process.
  bool has_exited(const HostPort& address);

  // Returns the names of the nodes that have a process.
  std::vector<std::string> running();

  // Kills the nodes and waits for them. None can be started afterward.
  void stop();

  // Makes directory() outlast this object. Call it on the thread that destroys the object.
  void keep_logs() { keeps_logs_ = true; }

  // Collects the nodes that have exited since the last call, and returns a line about each that
  // was not killed with SIGKILL, followed by the end of its log.
  std::string reap();

  // Returns the leader once all nodes are voters, follow it and have applied their logs.
  std::optional<std::string> settled_leader() const;

  // Returns the client addresses.
  std::vector<HostPort> endpoints() const;

  const std::filesystem::path& directory() const { return directory_; }

 private:
  struct Node {
    std::string name;
    ReservedPort client;
    ReservedPort peer;
    std::optional<pid_t> pid{};  // Set until the process has been reaped.
  };

  // These two require `mutex_`.
  void spawn(Node& node);
  std::optional<int> reap(Node& node);

  bool is_running(Node& node);
  std::filesystem::path log_path(const Node& node) const;
  std::string log_tail(const Node& node) const;

  std::vector<Node> nodes_;
  std::filesystem::path directory_;
  bool keeps_logs_ = false;
  std::mutex mutex_;                               // Guards the following members and Node::pid.
  std::optional<std::vector<std::string>> flags_;  // Set between start() and stop().
};

}  // namespace graftd::demo
