#pragma once

#include "cmd/lessons/lesson.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string_view>

namespace graftd::sim {

// Goes through the lessons with a cluster, one at a time, and sees what became of each deed.
class Course {
 public:
  // Of simulated time, from a step that was seen to the next one: as long as a person needs.
  static constexpr Duration pause = std::chrono::milliseconds(900);

  explicit Course(SmallCluster& cluster) : cluster_(cluster) {}

  // Does what the learner wants to see, also again. First all that is down or cut off comes back.
  void begin(const Lesson& lesson);
  // Again and again, while simulated time passes.
  void look();

  // How many of its steps, the last time it was begun.
  std::size_t seen(const Lesson& lesson) const;

  bool passed(const Lesson& lesson) const { return seen(lesson) == lesson.steps.size(); }

  const Lesson* running() const { return running_; }

  // It was begun, and waits until the cluster is well.
  bool prepares() const { return running_ != nullptr && !scene_; }

 private:
  void act();

  SmallCluster& cluster_;
  const Lesson* running_ = nullptr;
  std::optional<Scene> scene_;
  Duration next_look_{};
  std::map<std::string_view, std::size_t> seen_;
};

}  // namespace graftd::sim
