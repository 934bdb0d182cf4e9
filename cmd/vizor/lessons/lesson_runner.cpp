#include "cmd/vizor/lessons/lesson_runner.hpp"

namespace graftd::lessons {

void LessonRunner::begin(const Lesson& lesson) {
  current_ = &lesson;
  context_.reset();
  times_.erase(lesson.id);
  cluster_.restore_all();
}

void LessonRunner::poll() {
  if (current_ == nullptr) {
    return;
  }
  if (!context_) {
    if (!cluster_.is_healthy()) {
      return;
    }
    const std::size_t leader = *cluster_.leader();
    const kv::StatusResponse status = *cluster_.status(leader);
    context_.emplace(LessonContext{.cluster = cluster_,
                                   .leader = leader,
                                   .term = status.term,
                                   .initial_last = status.last_index});
    // The events of the action are dated now, and belong to the first step.
    times_[current_->id] = {cluster_.now() - Duration(1)};
    return run_action();
  }
  std::vector<Duration>& times = times_[current_->id];
  if (!current_->steps[times.size() - 1].is_done(*context_)) {
    return;
  }
  times.push_back(cluster_.now() - Duration(1));
  if (is_complete(*current_)) {
    current_ = nullptr;
    context_.reset();
  } else {
    run_action();
  }
}

void LessonRunner::run_action() {
  if (const auto action = current_->steps[times_[current_->id].size() - 1].action) {
    action(*context_);
  }
}

std::vector<Duration> LessonRunner::times(const Lesson& lesson) const {
  const auto found = times_.find(lesson.id);
  return found == times_.end() ? std::vector<Duration>() : found->second;
}

}  // namespace graftd::lessons
