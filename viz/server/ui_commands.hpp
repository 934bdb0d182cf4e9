#pragma once

#include "net/http/message.hpp"
#include "viz/eventlog/cluster_view.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Commands that the web UI can run against the cluster if vizor was started with -allow-chaos. Each
// is translated to a `graftd chaos` command line, which the UI also displays.

namespace graftd::viz::server {

// The arguments of a graftd invocation without the program name, such as {"chaos", "pause", "-on",
// "node:127.0.0.1:11000"}.
using CommandLine = std::vector<std::string>;

// The outcome of a graftd command that was run on behalf of the web UI.
struct CommandResult {
  std::string command;  // The command line, quoted so that it can be pasted into a shell.
  int exit_code = 0;
  std::string output;  // The text that the command printed.
};

// Runs a graftd command line and returns its outcome. It may block for several seconds, so the
// server calls it on a worker thread instead of the event loop.
using CommandRunner = std::function<CommandResult(const CommandLine&)>;

// The node addresses to which commands from the web UI may be
// sent. Nodes announce their client addresses in events, but events can be forged, so an address is
// used only if the operator configured it or `verify` confirms it.
struct CommandTargets {
  // The "host:port" addresses that the operator passed with -nodes.
  std::vector<std::string> configured;
  // Returns true if an address that is not in `configured` belongs to a genuine node. If this
  // function is empty, only the configured addresses are allowed.
  std::function<bool(const std::string& address)> verify;

  // Returns true if commands may be sent to `address` ("host:port"), because it is in `configured`
  // or `verify` accepts it.
  bool allows(const std::string& address) const;
};

// The result of parse_ui_command(): the command line to run, or the HTTP error response to send.
using CommandOrError = std::variant<CommandLine, http::Response>;

// Translates the JSON body of POST /api/command into a graftd command line. Node names are resolved
// to addresses with `view`. Returns a 400 response if the body is invalid or `targets` does not
// allow the address. The accepted forms are:
//   {"action":"isolate","node":"node0"}    (likewise kill, pause, resume and clear)
//   {"action":"cut","node":"node0","peer":"node1"}
//   {"action":"delay","node":"node0","time":"200ms"}
CommandOrError parse_ui_command(std::string_view body,
                                const eventlog::ClusterView& view,
                                const CommandTargets& targets);

// Serializes `result` as the response body of POST /api/command, for example:
// {"command":"graftd chaos isolate -on node:127.0.0.1:11000","exit":0,"output":"fault 7f3a: ..."}
std::string to_json(const CommandResult& result);

}  // namespace graftd::viz::server
