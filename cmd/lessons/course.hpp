#pragma once

#include "cmd/lessons/lesson.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string_view>

namespace graftd::lessons {

// Goes through the lessons with a cluster, one at a time, and sees what became of each deed.
class LessonRunner {
 public:
  // Of simulated time, from a step that was seen to the next one: as long as a person needs.
  static constexpr Duration step_delay = std::chrono::milliseconds(900);

  explicit LessonRunner(SmallCluster& cluster) : cluster_(cluster) {}

  // Does what the learner wants to see, also again. First all that is down or cut off comes back.
  void begin(const Lesson& lesson);
  // Again and again, while simulated time passes.
  void poll();

  // How many of its steps, the last time it was begun.
  std::size_t completed_steps(const Lesson& lesson) const;

  bool is_complete(const Lesson& lesson) const {
    return completed_steps(lesson) == lesson.steps.size();
  }

  const Lesson* current() const { return current_; }

  // It was begun, and waits until the cluster is well.
  bool is_preparing() const { return current_ != nullptr && !context_; }

 private:
  void run_action();

  SmallCluster& cluster_;
  const Lesson* current_ = nullptr;
  std::optional<LessonContext> context_;
  Duration next_poll_{};
  std::map<std::string_view, std::size_t> completed_steps_;
};

}  // namespace graftd::lessons
