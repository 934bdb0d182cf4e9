#pragma once

#include "cmd/vizor/lessons/lesson.hpp"

#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace graftd::lessons {

// Runs one lesson at a time on a SmallCluster. For each step the runner performs the step's action
// and waits until the step's condition is true. The runner does not wait for the student: it
// records when each step ends, and the web UI plays the events back one step at a time.
class LessonRunner {
 public:
  // `cluster` must outlive this object.
  explicit LessonRunner(SmallCluster& cluster) : cluster_(cluster) {}

  // Starts or restarts `lesson`, abandons any current lesson, and undoes all faults in the cluster.
  // The first step runs in poll() once SmallCluster::is_healthy() is true. `lesson` must outlive
  // this object.
  void begin(const Lesson& lesson);
  // Advances the current lesson by at most one step. Call it regularly as simulated time passes.
  // Does nothing if no lesson is running.
  void poll();

  // Returns the simulated time at which `lesson` last started, followed by the time at which each
  // of its steps has completed so far. It is empty if the lesson has not started.
  std::vector<Duration> times(const Lesson& lesson) const;

  // Returns true if all steps of `lesson` have completed since it was last begun.
  bool is_complete(const Lesson& lesson) const {
    return times(lesson).size() > lesson.steps.size();
  }

  // Returns the lesson that is running or preparing, or null if there is none.
  const Lesson* current() const { return current_; }

  // Returns true if a lesson has been begun but is still waiting for the cluster to become healthy.
  bool is_preparing() const { return current_ != nullptr && !context_; }

 private:
  void run_action();

  SmallCluster& cluster_;
  const Lesson* current_ = nullptr;
  std::optional<LessonContext> context_;                     // Empty until the first step runs.
  std::map<std::string_view, std::vector<Duration>> times_;  // By lesson ID.
};

}  // namespace graftd::lessons
