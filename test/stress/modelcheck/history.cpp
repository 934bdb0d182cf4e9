#include "test/stress/modelcheck/history.hpp"

#include <fmt/format.h>

#include <chrono>

namespace graftd::modelcheck {

std::string describe(Duration time) {
  return std::to_string(std::chrono::duration<double>(time).count()) + "s";
}

std::string describe(const Call& call) {
  return fmt::format("sent to {} at {}{}{}",
                     call.endpoint,
                     describe(call.sent),
                     call.result == Result::unknown ? ", failed at " : ", answered at ",
                     describe(call.received));
}

std::string describe(const KvCall& call) {
  return fmt::format(
      "{} ({})", call.request.ShortDebugString(), describe(static_cast<const Call&>(call)));
}

std::string describe(const std::vector<const pb::Event*>& events) {
  std::string text;
  for (const pb::Event* event : events) {
    text += text.empty() ? "" : ", ";
    text +=
        pb::Event::EventType_Name(event->type()) + " { " + event->kv().ShortDebugString() + " }";
  }
  return text.empty() ? "no event" : text;
}

}  // namespace graftd::modelcheck
