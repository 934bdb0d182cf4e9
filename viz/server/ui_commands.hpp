#pragma once

#include "core/text/host_port.hpp"
#include "net/http/message.hpp"

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

// Commands that the web UI can run against the cluster if vizor was started with -allow-chaos. Each
// is translated to a `graftd chaos` command line, which the UI also displays.

namespace graftd::viz::server {

// The arguments of a graftd invocation without the program name, such as {"chaos", "pause",
// "node0"}.
using CommandLine = std::vector<std::string>;

// The outcome of a graftd command that was run on behalf of the web UI.
struct CommandResult {
  std::string command;  // The command line, quoted so that it can be pasted into a shell.
  int exit_code = 0;
  std::string output;  // The text that the command printed.
};

// Runs a graftd command line against the cluster at `endpoints`, which may be empty, and returns
// its outcome. It may block for several seconds, so the server calls it on a worker thread.
using CommandRunner =
    std::function<CommandResult(const CommandLine&, const std::vector<HostPort>& endpoints)>;

// Translates the JSON body of POST /api/command into a graftd command line. Fails with a 400
// response if the body is invalid. A command can only name nodes, so it reaches neither an address
// of its choice nor this machine's kernel. The accepted forms are:
//   {"action":"kill","node":"node0"}    (likewise pause, resume, isolate and clear)
//   {"action":"clear","node":"node0","id":"delay"}    (ends only that fault of the node)
//   {"action":"restart","node":"node0"}    (only if `is_demo`)
//   {"action":"delay","node":"node0","time":"200ms"}
//   {"action":"split","nodes":["node0","node1"]}
//   {"action":"heal"}
std::expected<CommandLine, http::Response> parse_ui_command(std::string_view body, bool is_demo);

// Serializes `result` as the response body of POST /api/command, for example:
// {"command":"graftd chaos kill node0","exit":0,"output":"process fault: killed node0 ..."}
std::string to_json(const CommandResult& result);

}  // namespace graftd::viz::server
