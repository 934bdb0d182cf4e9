#pragma once

#include "viz/server/lessons.hpp"

#include <stop_token>
#include <string>

// Replays a scenario from outside in a child process, `graftd __replay`. A script can set up a
// state that fails an ensure(), or run without end, so the child has limits on its time, memory and
// output, and its death is the script's error.

namespace graftd::vizor {

// Starts the child and waits for it. `stop` kills it. This is a viz::server::ScenarioRunner.
// Thread-safe.
viz::server::ReplayOutcome replay_in_child(const std::string& script, const std::stop_token& stop);

// The child's main function. Reads the script from standard input, and returns the exit code.
int run_replay_child();

}  // namespace graftd::vizor
