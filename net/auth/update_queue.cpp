#include "net/auth/update_queue.hpp"

#include <utility>

namespace graftd::auth {

void UpdateQueue::run_in_turn(Update update) {
  updates_.push_back(std::move(update));
  if (updates_.size() == 1) {
    start_next();
  }
}

void UpdateQueue::start_next() {
  updates_.front()([this] {
    callbacks_.post([this] {
      updates_.pop_front();
      if (!updates_.empty()) {
        start_next();
      }
    });
  });
}

}  // namespace graftd::auth
