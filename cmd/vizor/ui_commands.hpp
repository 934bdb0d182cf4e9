#pragma once

#include "cmd/chaos/system_host.hpp"
#include "viz/server/ui_commands.hpp"

namespace graftd::vizor {

// The machine as `vizor serve -allow-chaos` uses it: only nodes that were started with -chaos are
// signaled. The answers of the endpoints select the process, and any local user can forge them.
class ChaosNodesHost : public chaos::SystemHost {
 public:
  ChaosNodesHost();

  bool send_signal(const chaos::Process& process, int signal_number) override;
};

// Runs a `graftd chaos` command for the web UI on `host`, and blocks until it finishes.
// `line` holds the words after "graftd" and must not be empty. The command acts on the cluster at
// `endpoints`, reports process faults to `vizor_url` unless that is empty, and ignores the
// environment. Returns the exit code and the combined output; an exception becomes exit code 2 with
// its message in the output.
viz::server::CommandResult run_ui_command(const viz::server::CommandLine& line,
                                          const std::vector<HostPort>& endpoints,
                                          const std::string& vizor_url,
                                          chaos::Host& host);

}  // namespace graftd::vizor
