#include "viz/server/ingest/log_event.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "core/time/timestamp.hpp"
#include "viz/json_value.hpp"

#include <boost/json/serialize.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace graftd::viz::ingest {

namespace {

namespace json = boost::json;

// Size limits for a log line and its fields. Longer text is truncated.
constexpr std::size_t text_bytes_max = 64 << 10;
constexpr std::size_t details_bytes_max = 64 << 10;
constexpr std::size_t message_bytes_max = 300;

StoredEvent make_base_event(const LogDocument& document) {
  StoredEvent event;
  event.node = document.node;
  event.type = "log";
  event.time_ns = document.time_ns.value_or(0);
  event.wall_us = event.time_ns / 1000;
  event.hlc_counter =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(document.offset.value_or(0), 0xffffffffU));
  event.level = "unknown";
  return event;
}

// Returns true if the program logged this field, and false if it is an hclog "@" field or the
// collector added it. "index" can be either: log-pilot's is a name, and Raft's is a number.
bool is_program_field(std::string_view key, const json::value& value) {
  const bool raft_index = key == "index" && value.is_number();
  return !key.starts_with("@") && (!is_collector_key(key) || raft_index);
}

std::string format_details_json(const json::object& line) {
  json::object kept;
  for (const auto& [key, value] : line) {
    const std::string_view name(key.data(), key.size());
    if (is_program_field(name, value)) {
      kept.emplace(key, value);
    }
  }
  std::string text = json::serialize(kept);
  return text.size() > details_bytes_max
             ? json::serialize(json::object{{"cut", true}, {"bytes", text.size()}})
             : text;
}

// Formats a field as hclog's text format does, for example "peer=server-b". A server object is
// shown as its ID. Returns "" for other values that are not scalars or are empty.
std::string format_log_field(std::string_view name, const json::value& value) {
  constexpr std::size_t shown_bytes_max = 100;
  const json::object* server = value.if_object();
  const std::string text = scalar_to_string(server == nullptr ? &value : find_field(*server, "ID"));
  return text.empty() ? text : fmt::format("{}={}", name, truncate_utf8(text, shown_bytes_max));
}

// Formats the first few fields as ": a=1 b=2", or returns "" if there are none. The "error" field
// comes last, because it is long.
std::string format_log_fields(const json::object& line) {
  constexpr std::size_t fields_max = 6;
  std::string out;
  std::string error;
  std::size_t count = 0;
  for (const auto& [key, value] : line) {
    const std::string_view name(key.data(), key.size());
    const std::string text = is_program_field(name, value) ? format_log_field(name, value) : "";
    if (text.empty() || count == fields_max) {
      continue;
    }
    ++count;
    if (name == "error") {
      error = " " + text;
    } else {
      out += " " + text;
    }
  }
  return count == 0 ? out : fmt::format(":{}{}", out, error);
}

std::string describe_line(const StoredEvent& event, std::string_view line) {
  const std::string_view first = line.substr(0, std::min(line.find('\n'), line.size()));
  const std::string_view shown = truncate_utf8(first, message_bytes_max);
  return fmt::format("{}: {}{}", event.node, shown, shown.size() < line.size() ? " ..." : "");
}

void append_if_not_empty(std::string& out, std::string_view name, std::string_view text) {
  if (!text.empty()) {
    append_field(out, name, text);
  }
}

// Returns a field that holds a name, cut to a length that fits a column.
std::string short_string_field(const json::object& line, std::string_view name) {
  constexpr std::size_t name_bytes_max = 256;
  return std::string(truncate_utf8(get_string(line, name), name_bytes_max));
}

std::string parse_level(const json::object& line) {
  const std::string level = to_lower(short_string_field(line, "@level"));
  if (level == "warning") {
    return "warn";
  }
  if (level == "err") {
    return "error";
  }
  constexpr std::array<std::string_view, 5> levels = {"trace", "debug", "info", "warn", "error"};
  return std::ranges::contains(levels, level) ? level : "unknown";
}

// Serializes the fields that all events have. The caller adds "d" and closes the object.
std::string format_envelope_json(const StoredEvent& event) {
  std::string out = "{\"node\":";
  append_ascii_json_string(out, event.node);
  append_if_not_empty(out, "type", event.type);
  if (event.level != "unknown") {
    append_if_not_empty(out, "lvl", event.level);
  }
  append_if_not_empty(out, "mod", event.module);
  append_if_not_empty(out, "loc", event.caller);
  return out;
}

}  // namespace

StoredEvent event_from_json_line(const LogDocument& document,
                                 const json::object& line,
                                 std::string_view text) {
  StoredEvent event = make_base_event(document);
  event.level = parse_level(line);
  event.module = short_string_field(line, "@module");
  event.caller = short_string_field(line, "@caller");
  if (const auto time_ns = parse_timestamp(scalar_to_string(find_field(line, "@timestamp")))) {
    event.time_ns = *time_ns;
    event.wall_us = *time_ns / 1000;
  }
  event.message = std::string(truncate_utf8(get_string(line, "@message"), text_bytes_max));
  if (event.message.empty()) {
    const std::string_view message =
        get_string(line, "msg").empty() ? text : get_string(line, "msg");
    event.message = std::string(truncate_utf8(message, message_bytes_max));
  }
  event.description = describe_line(event, event.message + format_log_fields(line));
  event.json = format_envelope_json(event) + ",\"d\":{\"msg\":";
  append_ascii_json_string(event.json, event.message);
  event.json += ",\"kv\":" + format_details_json(line) + "}}";
  return event;
}

StoredEvent event_from_text_line(const LogDocument& document, std::string_view line) {
  StoredEvent event = make_base_event(document);
  event.message = std::string(truncate_utf8(line, text_bytes_max));
  event.description = describe_line(event, event.message);
  event.json = format_envelope_json(event) + ",\"d\":{\"msg\":";
  append_ascii_json_string(event.json, event.message);
  if (event.message.size() < line.size()) {
    event.json += fmt::format(",\"msg_len\":{}", line.size());
  }
  // An incomplete JSON object usually means that the program was killed while it wrote the line.
  event.json += line.starts_with('{') ? ",\"truncated_json\":true}}" : "}}";
  return event;
}

}  // namespace graftd::viz::ingest
