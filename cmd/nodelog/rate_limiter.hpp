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

namespace graftd::nodelog {

// Says what is new at once, but of one topic no more than a few sentences a minute, and none of
// them twice in it. Beyond that the last one is held back, and said when there is room: what a log
// ends with is true, however often a thing changed.
class RateLimiter {
 public:
  using Logger = std::function<void(logging::Level, const logging::Message& message)>;

  static constexpr Duration period = std::chrono::minutes(1);
  static constexpr std::size_t messages_max = 10;  // of one topic in a period
  // At this limit the topic that was spoken of longest ago is forgotten.
  static constexpr std::size_t topics_max = 256;

  explicit RateLimiter(Logger emit) : logger_(std::move(emit)) {}

  // `kind`: what makes two sentences the same, if they differ in a number only.
  void submit(const std::string& name,
              logging::Level level,
              logging::Message message,
              Instant now,
              std::string dedup_key = "");

  // Now and then: says what was held back for long enough.
  void on_tick(Instant now);

  // All that was held back, because there will be no later.
  void flush();

 private:
  struct LoggedMessage {
    Instant time;
    std::string dedup_key;
  };

  struct Topic {
    Instant last_used;
    std::deque<LoggedMessage> recent;  // in the last period
    logging::Level level = logging::Level::info;
    std::optional<logging::Message> deferred;
    std::string dedup_key;  // of that
    Instant deferred_at;
    std::size_t suppressed = 0;
  };

  static bool is_allowed(Topic& topic, const std::string& dedup_key, Instant now);
  void emit(Topic& topic,
            logging::Level level,
            logging::Message message,
            std::string dedup_key,
            Instant now);
  void emit_deferred(Topic& topic, Instant now);
  void evict_if_full();

  Logger logger_;
  std::map<std::string, Topic> topics_;
};

}  // namespace graftd::nodelog
