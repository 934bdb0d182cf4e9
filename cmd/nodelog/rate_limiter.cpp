#include "cmd/nodelog/rate_limiter.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

void Pace::tell(
    const std::string& topic, LogLevel level, LogMessage message, Instant now, std::string kind) {
  kind = kind.empty() ? format_message(message) : std::move(kind);
  if (!topics_.contains(topic)) {
    make_place();
  }
  Topic& about = topics_[topic];
  about.last = now;
  if (has_room(about, kind, now)) {
    say(about, level, std::move(message), std::move(kind), now);
    return;
  }
  about.left_out += about.held ? 1U : 0U;
  about.level = level;
  about.held = std::move(message);
  about.kind = std::move(kind);
  about.held_at = now;
}

void Pace::look(Instant now) {
  for (auto& [name, topic] : topics_) {
    if (topic.held && has_room(topic, topic.kind, now)) {
      say_held(topic, now);
    }
  }
  std::erase_if(topics_, [&](const auto& one) {
    return !one.second.held && now - one.second.last >= period;
  });
}

void Pace::finish() {
  for (auto& [name, topic] : topics_) {
    if (topic.held) {
      say_held(topic, topic.last);
    }
  }
}

bool Pace::has_room(Topic& topic, const std::string& kind, Instant now) {
  while (!topic.said.empty() && now - topic.said.front().at >= period) {
    topic.said.pop_front();
  }
  return topic.said.size() < sentences_max &&
         std::ranges::find(topic.said, kind, &Said::kind) == topic.said.end();
}

// What was held back is older than this, and no longer true.
void Pace::say(Topic& topic, LogLevel level, LogMessage message, std::string kind, Instant now) {
  const std::size_t left_out = std::exchange(topic.left_out, 0) + (topic.held ? 1U : 0U);
  topic.held.reset();
  if (left_out > 0) {
    message.fields.emplace_back("suppressed", left_out);
  }
  say_(level, message);
  topic.said.push_back({now, std::move(kind)});
}

void Pace::say_held(Topic& topic, Instant now) {
  LogMessage message = *std::exchange(topic.held, std::nullopt);
  if (const auto ago = std::chrono::duration_cast<std::chrono::seconds>(now - topic.held_at);
      ago.count() >= 5) {
    message.fields.emplace_back("delayed", std::to_string(ago.count()) + "s");
  }
  say(topic, topic.level, std::move(message), std::move(topic.kind), now);
}

void Pace::make_place() {
  if (topics_.size() >= topics_max) {
    topics_.erase(
        std::ranges::min_element(topics_, {}, [](const auto& one) { return one.second.last; }));
  }
}

}  // namespace graftd
