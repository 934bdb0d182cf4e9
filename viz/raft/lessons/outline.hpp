#pragma once

#include "viz/raft/lessons/goal.hpp"
#include "viz/raft/scenarios/script.hpp"

#include <optional>
#include <string>
#include <vector>

// The narration of a script. docs/reference/scenarios.md describes its lines. A text is empty if
// the script has no line for it.

namespace graftd::lessons {

// A line with "Right:" or "Wrong:".
struct Answer {
  std::string text;
  bool is_right = false;
};

// A block that has commands or text.
struct Step {
  std::vector<scenarios::Line> commands;
  std::size_t last_line = 0;
  std::string text;  // The comments, with an empty line between paragraphs.
  std::string note;
  std::string question;
  std::vector<Answer> answers;
};

// What makes a script an exercise. Its first step is the setup, and the others are a solution.
struct Exercise {
  std::vector<Condition> goal;  // All must hold at once.
  std::string hint;
  std::vector<Answer> reasons;  // For "It cannot". None is right if the goal can be reached.
  std::optional<Answer> chosen_reason{};  // From the last line with "Cannot:".
};

struct Outline {
  std::string title;
  std::string chapter;
  std::string source;
  std::vector<Step> steps;
  std::optional<Exercise> exercise;
};

// Returns the outline of `script`. Throws LineError for an unknown heading, for an incomplete
// question or exercise, and if there is no step.
Outline make_outline(const scenarios::Script& script);

}  // namespace graftd::lessons
