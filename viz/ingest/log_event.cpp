#include "viz/ingest/log_event.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/core.h>

#include <algorithm>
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
constexpr std::size_t value_bytes_max = 128;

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
             ? "{\"cut\":true,\"bytes\":" + std::to_string(text.size()) + "}"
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
    if (!text.empty() && ++count <= fields_max) {
      (name == "error" ? error : out) += " " + text;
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

// Returns the inferred state as a JSON object, for example {"role":"leader","term":2}.
std::string format_change_json(const NodeChange& change) {
  std::string out;
  const auto append_if_set = [&](std::string_view name, const auto& value) {
    if (value) {
      append_field(out, name, *value);
    }
  };
  append_if_set("role", change.role);
  append_if_set("term", change.term);
  append_if_set("commit", change.commit_index);
  append_if_set("applied", change.applied_index);
  append_if_set("last", change.last_index);
  append_if_set("leader", change.leader);
  append_if_set("vote", change.vote);
  out += change.started ? ",\"started\":true" : "";
  out += change.stopped ? ",\"stopped\":true" : "";
  return "{" + out.substr(out.empty() ? 0 : 1) + "}";
}

// Returns `"name":value,` with a trailing comma, so another field must follow.
std::string json_field(std::string_view name, std::string_view text) {
  std::string out = fmt::format("\"{}\":", name);
  append_ascii_json_string(out, text);
  return out + ",";
}

std::string json_field(std::string_view name, std::uint64_t number) {
  return fmt::format("\"{}\":{},", name, number);
}

std::string format_entry_id(std::uint64_t index, std::uint64_t term) {
  return fmt::format("{}.{}", index, term);
}

std::string format_entry_json(const json::object& entry) {
  const std::uint64_t index = get_uint(entry, "Index").value_or(0);
  const std::uint64_t term = get_uint(entry, "Term").value_or(0);
  std::string out = "{" + json_field("i", index) + json_field("t", term);
  if (const json::object* data = find_object(entry, "Data")) {
    const std::string_view value = get_string(*data, "value");
    out += json_field("op", get_string(*data, "op")) + json_field("key", get_string(*data, "key")) +
           json_field("val", truncate_utf8(value, value_bytes_max)) +
           json_field("vlen", value.size());
  }
  return out + "\"h\":\"" + format_entry_id(index, term) + "\"}";
}

std::string format_entries_json(const json::object& request) {
  const json::array* entries = find_array(request, "Entries");
  std::string out;
  std::uint64_t first = 0;
  for (const json::value& entry : entries == nullptr ? json::array() : *entries) {
    if (entry.is_object()) {
      first = out.empty() ? get_uint(entry.get_object(), "Index").value_or(0) : first;
      out += (out.empty() ? "" : ",") + format_entry_json(entry.get_object());
    }
  }
  const std::string previous = format_entry_id(get_uint(request, "PrevLogEntry").value_or(0),
                                               get_uint(request, "PrevLogTerm").value_or(0));
  return fmt::format(
      "{}{}\"entries\":[{}],", json_field("first", first), json_field("prev", previous), out);
}

}  // namespace

std::string format_envelope_json(const StoredEvent& event) {
  std::string out = "{\"node\":";
  append_ascii_json_string(out, event.node);
  append_if_not_empty(out, "type", event.type);
  if (event.term > 0) {
    out += fmt::format(",\"term\":{}", event.term);
  }
  if (event.level != "unknown") {
    append_if_not_empty(out, "lvl", event.level);
  }
  append_if_not_empty(out, "mod", event.module);
  append_if_not_empty(out, "loc", event.caller);
  if (event.inferred) {
    out += ",\"inferred\":" + format_change_json(event.change);
  }
  return out;
}

std::string format_inferred_details(const StoredEvent& event, const json::object& line) {
  const NodeChange& change = event.change;
  if (event.type == "role.change" && change.role) {
    return json_field("to", *change.role);
  }
  if (event.type == "vote" && change.vote) {
    return json_field("for", *change.vote) + "\"granted\":true,";
  }
  if (event.type == "leader.seen" && change.leader) {
    return json_field("leader", *change.leader);
  }
  if (event.type.starts_with("snap.") && change.applied_index) {
    return json_field("index", *change.applied_index);
  }
  if (event.type == "log.truncate" && change.last_index) {
    return json_field("from", *change.last_index + 1);
  }
  if (event.type == "log.append") {
    const json::object* received = find_object(line, "details");
    const json::object* request = received == nullptr ? find_object(line, "request") : received;
    return request == nullptr ? std::string() : format_entries_json(*request);
  }
  return {};
}

StoredEvent event_from_json_line(const LogDocument& document,
                                 const json::object& line,
                                 std::string_view text,
                                 HclogParser& hclog) {
  StoredEvent event = make_base_event(document);
  hclog.parse(line, event);
  if (event.message.empty()) {
    const std::string_view message =
        get_string(line, "msg").empty() ? text : get_string(line, "msg");
    event.message = std::string(truncate_utf8(message, message_bytes_max));
  }
  event.description = describe_line(event, event.message + format_log_fields(line));
  event.json =
      format_envelope_json(event) + ",\"d\":{" + format_inferred_details(event, line) + "\"msg\":";
  append_ascii_json_string(event.json, event.message);
  event.json += ",\"kv\":" + format_details_json(line) + "}}";
  return event;
}

StoredEvent event_from_text_line(const LogDocument& document, std::string_view line) {
  StoredEvent event = make_base_event(document);
  event.origin = Origin::text;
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
