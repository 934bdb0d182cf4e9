#pragma once

#include "cmd/vizor/lessons/small_cluster.hpp"
#include "core/entry.hpp"

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace graftd::lessons {

// The state that the steps of a running lesson share. The fields are captured from the healthy
// cluster just before the first step.
struct LessonContext {
  SmallCluster& cluster;
  std::size_t leader = 0;  // Node index of the leader at the start of the lesson.
  Term term;               // That leader's term.
  Index initial_last;      // The last log index at the start, which all members had.
  std::size_t new_node = SmallCluster::node_count - 1;  // Index of the node that the lesson adds.
};

// One observable stage of a lesson, such as "the leader is down".
struct LessonStep {
  std::string_view text;                     // The caption in the web UI.
  void (*action)(LessonContext&) = nullptr;  // Runs once when the step begins. May be null.
  // Returns true if the step has completed. The result must then stay true, because the step may be
  // polled late.
  bool (*is_done)(const LessonContext&);
};

// One choice in the multiple-choice question at the end of a lesson.
struct QuizAnswer {
  std::string_view text;
  std::string_view explanation;  // Why this answer is right or wrong.
  bool is_correct = false;
};

// An interactive Raft lesson: an introduction, an experiment on the simulated cluster, and a
// multiple-choice question. The strings refer to static storage.
struct Lesson {
  std::string_view id;  // Identifies the lesson in the HTTP API.
  std::string_view title;
  std::string_view text;          // The introduction.
  std::string_view action_label;  // The label of the button that starts the experiment.
  std::vector<LessonStep> steps;  // Must not be empty.
  std::string_view question;
  std::vector<QuizAnswer> answers;
};

// Returns all lessons in teaching order. They live until the program exits.
const std::vector<Lesson>& all_lessons();

// Returns the lesson with this ID, or null if there is none.
const Lesson* find_lesson(std::string_view id);

}  // namespace graftd::lessons
