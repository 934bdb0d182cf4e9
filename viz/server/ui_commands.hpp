#pragma once

#include "net/http/message.hpp"
#include "viz/eventlog/cluster_view.hpp"

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <variant>
#include <vector>

// What a page may do to the cluster, where vizor was started with -allow-chaos: every command is
// one line of `graftd chaos` or `graftd client`, which it shows.

namespace graftd::viz {

// The words after "graftd".
using CommandLine = std::vector<std::string>;

struct CommandOutcome {
  std::string command;  // as a shell would take it, to be copied
  int exit = 0;
  std::string said;
};

// Carries a line out and returns when it has ended, within seconds; not on the loop's thread.
using CarryOut = std::function<CommandOutcome(const CommandLine&)>;

// Where commands go, and the keys and values with them. Events tell where nodes take requests, and
// anybody may send events: so none of these addresses counts that nobody else vouches for.
struct CommandedNodes {
  // "host:port", as the user named them.
  std::vector<std::string> named;
  // Asked for an address that an event told and the user did not name; empty: no such one counts.
  std::function<bool(const std::string& address)> vouch;

  bool have(const std::string& address) const;
};

using CommandOrRefusal = std::variant<CommandLine, HttpResponse>;

// {"action":"isolate","node":"node0"}; {"action":"cut","node":"node0","peer":"node1"};
// {"action":"delay","node":"node0","time":"200ms"}; {"action":"put","key":"user","value":"kj"}; and
// kill, pause, resume, clear like isolate. `view` has the addresses of nodes.
CommandOrRefusal read_page_command(std::string_view body,
                                   const View& view,
                                   const CommandedNodes& nodes);

// {"command":"graftd chaos isolate -on node:127.0.0.1:11000","exit":0,"output":"fault 7f3a: ..."}
std::string to_json(const CommandOutcome& outcome);

// Carries out what pages command, one after the other, on a thread of its own: a command waits for
// nodes. VizorServer has one.
class CommandWorker {
 public:
  // Commands that wait or run; the next one is refused, and the page says so.
  static constexpr std::size_t commands_max = 8;
  // On the worker's thread.
  using Done = std::function<void(CommandOutcome)>;

  explicit CommandWorker(CarryOut carry_out);
  // Waits for the command that runs; the others are dropped.
  ~CommandWorker();
  CommandWorker(const CommandWorker&) = delete;
  CommandWorker& operator=(const CommandWorker&) = delete;

  // False when too many wait: then `done` is not called.
  bool submit(CommandLine line, Done done);

 private:
  struct Job {
    CommandLine line;
    Done done;
  };

  void run();

  CarryOut carry_out_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;  // the first one runs
  bool ends_ = false;
  std::thread thread_;
};

}  // namespace graftd::viz
