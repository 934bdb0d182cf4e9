#pragma once

#include "net/http/message.hpp"
#include "viz/eventlog/cluster_view.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// What a page may do to the cluster, where vizor was started with -allow-chaos: every command is
// one line of `graftd chaos` or `graftd client`, which it shows.

namespace graftd::viz::server {

// The words after "graftd".
using CommandLine = std::vector<std::string>;

struct CommandResult {
  std::string command;  // as a shell would take it, to be copied
  int exit_code = 0;
  std::string output;
};

// Carries a line out and returns when it has ended, within seconds; not on the loop's thread.
using CommandRunner = std::function<CommandResult(const CommandLine&)>;

// Where commands go, and the keys and values with them. Events tell where nodes take requests, and
// anybody may send events: so none of these addresses counts that nobody else vouches for.
struct CommandTargets {
  // "host:port", as the user named them.
  std::vector<std::string> configured;
  // Asked for an address that an event told and the user did not name; empty: no such one counts.
  std::function<bool(const std::string& address)> verify;

  bool allows(const std::string& address) const;
};

using CommandOrError = std::variant<CommandLine, http::Response>;

// {"action":"isolate","node":"node0"}; {"action":"cut","node":"node0","peer":"node1"};
// {"action":"delay","node":"node0","time":"200ms"}; {"action":"put","key":"user","value":"kj"}; and
// kill, pause, resume, clear like isolate. `view` has the addresses of nodes.
CommandOrError parse_ui_command(std::string_view body,
                                const eventlog::ClusterView& view,
                                const CommandTargets& targets);

// {"command":"graftd chaos isolate -on node:127.0.0.1:11000","exit":0,"output":"fault 7f3a: ..."}
std::string to_json(const CommandResult& result);

}  // namespace graftd::viz::server
