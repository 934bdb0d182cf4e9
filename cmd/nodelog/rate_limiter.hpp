#pragma once

#include "cmd/logging/log_line.hpp"
#include "core/types.hpp"

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace graftd {

// Says what is new at once, but of one topic no more than a few sentences a minute, and none of
// them twice in it. Beyond that the last one is held back, and said when there is room: what a log
// ends with is true, however often a thing changed.
class Pace {
 public:
  using Say = std::function<void(LogLevel, const LogMessage& message)>;

  static constexpr Duration period = std::chrono::minutes(1);
  static constexpr std::size_t sentences_max = 10;  // of one topic in a period
  // At this limit the topic that was spoken of longest ago is forgotten.
  static constexpr std::size_t topics_max = 256;

  explicit Pace(Say say) : say_(std::move(say)) {}

  // `kind`: what makes two sentences the same, if they differ in a number only.
  void tell(const std::string& topic,
            LogLevel level,
            LogMessage message,
            Instant now,
            std::string kind = "");

  // Now and then: says what was held back for long enough.
  void look(Instant now);

  // All that was held back, because there will be no later.
  void finish();

 private:
  struct Said {
    Instant at;
    std::string kind;
  };

  struct Topic {
    Instant last;
    std::deque<Said> said;  // in the last period
    LogLevel level = LogLevel::info;
    std::optional<LogMessage> held;
    std::string kind;  // of that
    Instant held_at;
    std::size_t left_out = 0;
  };

  static bool has_room(Topic& topic, const std::string& kind, Instant now);
  void say(Topic& topic, LogLevel level, LogMessage message, std::string kind, Instant now);
  void say_held(Topic& topic, Instant now);
  void make_place();

  Say say_;
  std::map<std::string, Topic> topics_;
};

}  // namespace graftd
