#pragma once

#include "cmd/lessons/small_cluster.hpp"
#include "core/entry.hpp"

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace graftd::lessons {

// What the steps of a lesson know of each other.
struct LessonContext {
  SmallCluster& cluster;
  std::size_t leader = 0;  // when it began
  Term term;               // of that leader
  Position initial_last;   // the last entry then, which all had
  std::size_t new_node = SmallCluster::node_count - 1;
};

// Something that follows from what the learner did. It is there to be watched: the next one begins
// a moment after this one was seen.
struct LessonStep {
  std::string_view text;
  void (*action)(LessonContext&) = nullptr;  // once
  // Once true it stays true, however late it is looked at.
  bool (*is_done)(const LessonContext&);
};

struct QuizAnswer {
  std::string_view text;
  std::string_view explanation;  // it is right, or wrong
  bool is_correct = false;
};

struct Lesson {
  std::string_view id;
  std::string_view title;
  std::string_view text;
  std::string_view action_label;  // what the learner does, on a button
  std::vector<LessonStep> steps;
  std::string_view question;
  std::vector<QuizAnswer> answers;
};

// In the order in which they build on each other.
const std::vector<Lesson>& all_lessons();

const Lesson* find_lesson(std::string_view id);

}  // namespace graftd::lessons
