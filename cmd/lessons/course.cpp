#include "cmd/lessons/course.hpp"

namespace graftd::sim {

void Course::begin(const Lesson& lesson) {
  running_ = &lesson;
  scene_.reset();
  seen_[lesson.id] = 0;
  next_look_ = cluster_.now();
  cluster_.mend_all();
}

void Course::look() {
  if (running_ == nullptr || cluster_.now() < next_look_) {
    return;
  }
  if (!scene_) {
    if (!cluster_.is_well()) {
      return;
    }
    const std::size_t leader = *cluster_.leader();
    const StatusReport status = *cluster_.status(leader);
    scene_.emplace(Scene{.cluster = cluster_,
                         .leader = leader,
                         .term = status.term,
                         .before = {status.last, status.last_term, status.chain}});
    act();
  }
  std::size_t& seen = seen_[running_->id];
  if (!running_->steps[seen].seen(*scene_)) {
    return;
  }
  next_look_ = cluster_.now() + pause;
  if (++seen == running_->steps.size()) {
    running_ = nullptr;
    scene_.reset();
  } else {
    act();
  }
}

void Course::act() {
  if (const auto act = running_->steps[seen_[running_->id]].act) {
    act(*scene_);
  }
}

std::size_t Course::seen(const Lesson& lesson) const {
  const auto found = seen_.find(lesson.id);
  return found == seen_.end() ? 0 : found->second;
}

}  // namespace graftd::sim
