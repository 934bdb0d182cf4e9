#pragma once

#include "cmd/sim/output/event_lines.hpp"
#include "cmd/sim/plan.hpp"
#include "test/sim/timeline/verifier.hpp"
#include "viz/timeline/timeline.hpp"

#include <functional>
#include <string>
#include <vector>

namespace graftd::sim {

// Three to seven healthy servers to which one known thing after another happens; in a part of the
// runs several at the same time.
struct StoryPlan {
  Plan plan;
  bool faults_told = false;  // by who makes them, as `graftd chaos` does
};

StoryPlan draw_story_plan(std::uint64_t seed, Duration length);

// What vizor's story tells of a run, and the simulator's record of the same.
struct StoryRun {
  std::string broken;  // the run itself failed; empty: it did not
  viz::story::Story story;
  std::vector<Reigned> record;
};

struct StoryWatch {
  std::function<void(const std::string&)> print;  // each line of the trace
  EventLines::Tell tell;                          // each event line that the story hears
};

StoryRun run_story(const StoryPlan& plan, const StoryWatch& watch = {});

}  // namespace graftd::sim
