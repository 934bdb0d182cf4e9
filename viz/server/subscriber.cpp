#include "viz/server/subscriber.hpp"

#include "core/text/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::viz::server {
namespace {

constexpr std::size_t hello_bytes_max = 4096;

// The client's first message, such as {"type":"hello","run":"4f1c","after":7}. "run" is the server
// instance from which the client has events, and "after" is the number of the last one.
struct Hello {
  std::string instance_id;
  std::optional<std::uint64_t> after;
};

// Returns nullopt if `text` is not a hello message.
std::optional<Hello> parse_hello(std::string_view text) {
  boost::json::monotonic_resource storage;
  const auto value = text.size() > hello_bytes_max ? std::nullopt : parse_json(text, &storage);
  if (!value || !value->is_object() || get_string(value->get_object(), "type") != "hello") {
    return std::nullopt;
  }
  return Hello{.instance_id = std::string(get_string(value->get_object(), "run")),
               .after = get_uint(value->get_object(), "after")};
}

// Serializes `message`, which must not be empty, with a last field `name` whose value is the
// finished JSON `text`. All clients share that text, so it is not parsed again for each.
std::string serialize_with(const boost::json::object& message,
                           std::string_view name,
                           std::string_view text) {
  std::string fields = boost::json::serialize(message);
  fields.pop_back();
  return fmt::format(R"({},"{}":{}}})", fields, name, text);
}

}  // namespace

Subscriber::Subscriber(const eventlog::EventLog& event_log,
                       std::string instance_id,
                       UiFeatures features)
    : event_log_(event_log), instance_id_(std::move(instance_id)), features_(features) {}

std::optional<std::string> Subscriber::handle_hello(std::string_view text, std::int64_t now_us) {
  const std::optional<Hello> hello = parse_hello(text);
  if (!hello) {
    return std::nullopt;
  }
  // Event numbers are valid only within one server instance. A number from before a restart must
  // not be used, even if the new journal has grown past it.
  const bool is_resuming = hello->after && hello->instance_id == instance_id_;
  const StartPosition start =
      is_resuming ? start_after(*hello->after, now_us) : start_at_tail(now_us);
  cursor_ = start.from;
  live_from_ = event_log_.journal().next();
  received_hello_ = true;
  return welcome_message(start);
}

std::optional<std::string> Subscriber::next_message(const std::string& health,
                                                    const std::string& checks,
                                                    std::int64_t now_us) {
  if (!received_hello_ || now_us - last_sent_us_ < message_interval_us) {
    return std::nullopt;
  }
  const eventlog::Journal& journal = event_log_.journal();
  std::optional<std::string> message;
  if (cursor_ < journal.first() || journal.next() - cursor_ > lag_events_max) {
    message = skip_message(health, now_us);
  } else if (now_us - checks_sent_us_ >= checks_interval_us && checks != last_checks_) {
    message = checks;
    last_checks_ = checks;
    checks_sent_us_ = now_us;
  } else if (has_pending_events()) {
    message = events_message(health, now_us);
  } else if (now_us - last_sent_us_ >= health_interval_us && health != last_health_) {
    message = serialize_with({{"type", "state"}}, "state", health);
    last_health_ = health;
  }
  if (message) {
    last_sent_us_ = now_us;
  }
  return message;
}

std::optional<std::string> Subscriber::next_timeline_message(const TimelineDelta& delta,
                                                             std::int64_t now_us) {
  if (!received_hello_ || delta.version() == timeline_version_ ||
      now_us - timeline_sent_us_ < timeline_interval_us) {
    return std::nullopt;
  }
  std::string message = delta.message_since(timeline_version_);
  timeline_version_ = delta.version();
  timeline_sent_us_ = now_us;
  return message;
}

Subscriber::StartPosition Subscriber::start_at_tail(std::int64_t now_us) const {
  const eventlog::Journal& journal = event_log_.journal();
  const std::uint64_t tail = journal.next() - std::min(journal.next(), tail_events);
  const eventlog::Journal::Keyframe* keyframe =
      journal.find_keyframe(std::max(journal.first(), tail));
  if (keyframe == nullptr || keyframe->number < journal.first()) {
    return {journal.next(), event_log_.health_json_at(now_us)};
  }
  return {keyframe->number, keyframe->state};
}

// If the client claims an event that the journal does not have yet, it is treated as a new client.
Subscriber::StartPosition Subscriber::start_after(std::uint64_t after, std::int64_t now_us) const {
  const eventlog::Journal& journal = event_log_.journal();
  if (after >= journal.next()) {
    return start_at_tail(now_us);
  }
  const std::uint64_t from = after + 1;
  if (from >= journal.first()) {
    return {from, "null"};
  }
  const eventlog::Journal::Keyframe* keyframe = journal.find_keyframe(journal.first());
  return keyframe == nullptr ? start_at_tail(now_us)
                             : StartPosition{keyframe->number, keyframe->state};
}

std::string Subscriber::welcome_message(const StartPosition& start) const {
  boost::json::object message{{"type", "welcome"},
                              {"version", 1},
                              {"run", instance_id_},
                              {"first", event_log_.journal().first()},
                              {"next", event_log_.journal().next()},
                              {"from", start.from}};
  for (const auto& [name, is_enabled] : {std::pair("commands", features_.commands),
                                         std::pair("writes", features_.writes),
                                         std::pair("demo", features_.demo),
                                         std::pair("archive", features_.archive),
                                         std::pair("attached", features_.attached),
                                         std::pair("logout", features_.logout),
                                         std::pair("recorded", features_.recorded)}) {
    if (is_enabled) {
      message[name] = true;
    }
  }
  return serialize_with(message, "keyframe", start.keyframe);
}

std::string Subscriber::skip_message(const std::string& health, std::int64_t now_us) {
  StartPosition start = start_at_tail(now_us);
  if (start.from == event_log_.journal().next()) {
    start.keyframe = health;
  }
  boost::json::object counts;
  for (const auto& [type, count] : event_log_.journal().count_by_type(cursor_, start.from)) {
    counts[to_valid_utf8(type)] = count;
  }
  const boost::json::object message{
      {"type", "skip"}, {"from", cursor_}, {"to", start.from}, {"counts", std::move(counts)}};
  cursor_ = start.from;
  return serialize_with(message, "keyframe", start.keyframe);
}

// This message is built by appending, because it consists of events that are already serialized.
std::string Subscriber::events_message(const std::string& health, std::int64_t now_us) {
  const eventlog::Journal& journal = event_log_.journal();
  // Events that were in the journal before the client connected do not count as lag.
  const std::int64_t oldest_us = cursor_ < live_from_ ? now_us : journal.arrived_us(cursor_);
  std::string out = "{\"type\":\"events\"";
  append_field(out, "from", cursor_);
  out += ",\"events\":[";
  const std::size_t begin = out.size();
  while (cursor_ < journal.next()) {
    const std::string_view event = journal.at(cursor_).json;
    if (out.size() > begin) {
      if (out.size() + event.size() > message_bytes_max) {
        break;
      }
      out += ',';
    }
    out += event;
    ++cursor_;
  }
  // `health` describes the end of the journal, so it is sent only with the message that reaches the
  // end.
  const bool at_end = cursor_ == journal.next();
  out += "],\"state\":" + (at_end ? health : std::string("null"));
  append_field(out,
               "lag_ms",
               static_cast<std::uint64_t>(std::max<std::int64_t>(0, now_us - oldest_us)) / 1000);
  if (at_end) {
    last_health_ = health;
  }
  return out + "}";
}

}  // namespace graftd::viz::server
