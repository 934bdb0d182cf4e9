#include "cmd/lessons/lesson_runner.hpp"

namespace graftd::lessons {

void LessonRunner::begin(const Lesson& lesson) {
  current_ = &lesson;
  context_.reset();
  completed_steps_[lesson.id] = 0;
  next_poll_ = cluster_.now();
  cluster_.restore_all();
}

void LessonRunner::poll() {
  if (current_ == nullptr || cluster_.now() < next_poll_) {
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
    run_action();
  }
  std::size_t& completed = completed_steps_[current_->id];
  if (!current_->steps[completed].is_done(*context_)) {
    return;
  }
  next_poll_ = cluster_.now() + step_delay;
  if (++completed == current_->steps.size()) {
    current_ = nullptr;
    context_.reset();
  } else {
    run_action();
  }
}

void LessonRunner::run_action() {
  if (const auto action = current_->steps[completed_steps_[current_->id]].action) {
    action(*context_);
  }
}

std::size_t LessonRunner::completed_steps(const Lesson& lesson) const {
  const auto found = completed_steps_.find(lesson.id);
  return found == completed_steps_.end() ? 0 : found->second;
}

}  // namespace graftd::lessons
