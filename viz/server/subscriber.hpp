#pragma once

#include "viz/eventlog/event_log.hpp"
#include "viz/server/timeline_delta.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace graftd::viz::server {

// What a page has here: what it can do besides looking, and whether what it sees goes on.
struct UiFeatures {
  bool commands = false;  // to nodes
  bool lessons = false;
  bool recorded = false;  // a run that is over
  bool logout = false;
};

// One page's place in the record, and what to tell it next. There is no queue: when the page has
// taken a message, the next one is everything since. A slow page gets rarer and longer ones; one
// that is too far behind gets a summary and goes on near the end.
class Subscriber {
 public:
  static constexpr std::uint64_t tail_events = 2000;
  static constexpr std::uint64_t lag_events_max = 50'000;
  static constexpr std::size_t message_bytes_max = 256 << 10;
  static constexpr std::int64_t message_interval_us = 16'000;
  static constexpr std::int64_t health_interval_us = 250'000;
  static constexpr std::int64_t checks_interval_us = 500'000;
  static constexpr std::int64_t timeline_interval_us = 200'000;

  // `run` names the record. The page says it when it comes back, and learns whether it still talks
  // to the same one.
  Subscriber(const eventlog::EventLog& event_log,
             std::string instance_id,
             UiFeatures features = {});

  // The page's greeting; the answer is the welcome. A page that has events of this record goes on
  // after them; any other one gets a keyframe and begins near the end. Nothing for any other text.
  std::optional<std::string> handle_hello(std::string_view text, std::int64_t now_us);

  // The next message; nothing when there is none yet. `state` is the state at the record's end,
  // `checks` the message that tells what the safety checker found.
  std::optional<std::string> next_message(const std::string& health,
                                          const std::string& checks,
                                          std::int64_t now_us);

  // The same of the story: all of it first, then what changed since.
  std::optional<std::string> next_timeline_message(const TimelineDelta& delta, std::int64_t now_us);

  // Whether events wait for it.
  bool has_pending_events() const {
    return received_hello_ && cursor_ < event_log_.journal().next();
  }

 private:
  struct StartPosition {
    std::uint64_t from = 0;
    std::string keyframe;  // JSON
  };

  StartPosition start_at_tail(std::int64_t now_us) const;
  StartPosition start_after(std::uint64_t after, std::int64_t now_us) const;
  std::string welcome_message(const StartPosition& start) const;
  std::string skip_message(const std::string& health, std::int64_t now_us);
  std::string events_message(const std::string& health, std::int64_t now_us);

  const eventlog::EventLog& event_log_;
  std::string instance_id_;
  UiFeatures features_;
  bool received_hello_ = false;
  std::uint64_t cursor_ = 0;
  std::uint64_t live_from_ = 0;  // the end of the record when the page came
  std::int64_t last_sent_us_ = 0;
  std::string last_health_;  // the last one that was sent
  std::string last_checks_;
  std::int64_t checks_sent_us_ = 0;
  std::uint64_t timeline_version_ = 0;  // the version of the last news that were sent
  std::int64_t timeline_sent_us_ = 0;
};

}  // namespace graftd::viz::server
