#pragma once

#include "viz/raft/lessons/line_error.hpp"

#include <boost/json/object.hpp>

#include <cstddef>
#include <functional>
#include <string_view>

// The Raft lessons (docs/guides/raft-lessons.md). A lesson is a scenario (viz/raft/scenarios) with
// narration; the built-in ones are in the folder course/.
//
// Nothing keeps a cluster running for a student. For each step, the browser (viz/ui/lessons) sends
// the whole script up to that step, including the student's own commands. replay() runs it from the
// start on real replicas, and returns everything that the browser draws. Going back, a link and a
// saved file are therefore only shorter or stored scripts, and the browser computes no Raft.
//
//   outline.hpp    the narration of a script, and goal.hpp the goal of an exercise
//   state.hpp      the present: the servers and the messages in flight
//   observers.hpp  the past: the diagram, the clients, the removed servers and the invariants
//   damage.hpp     the harm that a missing rule has done
//   rounds.hpp     the rounds of the last step
//   report.hpp     the sentences of a round, from wording.hpp, arrival.hpp, missing_rule.hpp and
//                  sentence.hpp
//
// A script can abort the process or run without end, so cmd/vizor/replay_process.hpp calls replay()
// in a child process.

namespace graftd::lessons {

// Runs `script`, and returns its outline and the rounds of its last step. The type Replay in
// viz/ui/lessons/types.js describes the result. Calls `on_line` with the line number of each
// command before it runs. Throws LineError for the first line that is invalid or fails.
boost::json::object replay(std::string_view script,
                           const std::function<void(std::size_t line)>& on_line);

}  // namespace graftd::lessons
