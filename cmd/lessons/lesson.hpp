#pragma once

#include "cmd/lessons/small_cluster.hpp"
#include "core/entry.hpp"

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace graftd::sim {

// What the steps of a lesson know of each other.
struct Scene {
  SmallCluster& cluster;
  std::size_t leader = 0;  // when it began
  Term term;               // of that leader
  Position before;         // the last entry then, which all had
  std::size_t newcomer = SmallCluster::servers - 1;
};

// Something that follows from what the learner did. It is there to be watched: the next one begins
// a moment after this one was seen.
struct Step {
  std::string_view text;
  void (*act)(Scene&) = nullptr;  // once
  // Once true it stays true, however late it is looked at.
  bool (*seen)(const Scene&);
};

struct Reply {
  std::string_view text;
  std::string_view why;  // it is right, or wrong
  bool right = false;
};

struct Lesson {
  std::string_view id;
  std::string_view title;
  std::string_view text;
  std::string_view deed;  // what the learner does, on a button
  std::vector<Step> steps;
  std::string_view question;
  std::vector<Reply> replies;
};

// In the order in which they build on each other.
const std::vector<Lesson>& all_lessons();

const Lesson* find_lesson(std::string_view id);

}  // namespace graftd::sim
