#include "net/peers/dial_rotation.hpp"

#include <fmt/format.h>

namespace graftd::peers {

void DialRotation::on_success() {
  failed_attempts_ = 0;
  round_ = {};
}

std::optional<DialFailure> DialRotation::on_failure(DialError error,
                                                    const std::string& reason,
                                                    bool was_rejected) {
  if (!round_.reasons.empty()) {
    round_.reasons += "; ";
  }
  round_.reasons += was_rejected ? reason : fmt::format("{}: {}", address(), reason);
  round_.was_rejected = round_.was_rejected || was_rejected;
  if (round_.error != DialError::certificate) {
    round_.error = error;
  }
  ++failed_attempts_;
  if (failed_attempts_ % addresses_.size() != 0) {
    return std::nullopt;
  }
  return std::exchange(round_, {});
}

}  // namespace graftd::peers
