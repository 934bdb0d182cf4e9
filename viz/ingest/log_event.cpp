#include "viz/ingest/log_event.hpp"

#include "core/json_writer.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

namespace graftd::viz {

namespace {

namespace json = boost::json;

// What is kept of a line and of its fields; more is cut, and the event says so.
constexpr std::size_t text_bytes_max = 64 << 10;
constexpr std::size_t details_bytes_max = 64 << 10;
constexpr std::size_t message_bytes_max = 300;
constexpr std::size_t value_bytes_max = 128;

StoredEvent begin_event(const LogDocument& document) {
  StoredEvent event;
  event.node = document.node;
  event.type = "log";
  event.time_ns = document.time_ns.value_or(0);
  event.at_us = event.time_ns / 1000;
  event.counter =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(document.offset.value_or(0), 0xffffffffU));
  event.level = "unknown";
  return event;
}

// Not to the collector that sent it. Both have an index: log-pilot's is a name, Raft's a number.
bool is_of_program(std::string_view key, const json::value& value) {
  const bool raft_index = key == "index" && value.is_number();
  return !key.starts_with("@") && (!is_transport_key(key) || raft_index);
}

std::string details_of(const json::object& line) {
  json::object kept;
  for (const auto& [key, value] : line) {
    const std::string_view name(key.data(), key.size());
    if (is_of_program(name, value)) {
      kept.emplace(key, value);
    }
  }
  std::string text = json::serialize(kept);
  return text.size() > details_bytes_max
             ? "{\"cut\":true,\"bytes\":" + std::to_string(text.size()) + "}"
             : text;
}

// "peer=server-b", as hclog writes it where its lines are no JSON; of a server its id. Nothing for
// what is no short word.
std::string field_text(std::string_view name, const json::value& value) {
  constexpr std::size_t shown_bytes_max = 100;
  const json::object* server = value.if_object();
  const std::string text = scalar_text(server == nullptr ? &value : find(*server, "ID"));
  return text.empty() ? text
                      : std::string(name) + "=" + std::string(prefix_of(text, shown_bytes_max));
}

// Why something failed comes last: it is long.
std::string fields_text(const json::object& line) {
  constexpr std::size_t fields_max = 6;
  std::string out;
  std::string error;
  std::size_t count = 0;
  for (const auto& [key, value] : line) {
    const std::string_view name(key.data(), key.size());
    const std::string text = is_of_program(name, value) ? field_text(name, value) : "";
    if (!text.empty() && ++count <= fields_max) {
      (name == "error" ? error : out) += " " + text;
    }
  }
  return count == 0 ? out : ":" + out + error;
}

std::string sentence_of_line(const StoredEvent& event, std::string_view line) {
  const std::string_view first = line.substr(0, std::min(line.find('\n'), line.size()));
  const std::string_view told = prefix_of(first, message_bytes_max);
  return event.node + ": " + std::string(told) + (told.size() < line.size() ? " ..." : "");
}

void append_word(std::string& out, std::string_view name, std::string_view text) {
  if (!text.empty()) {
    append_field(out, name, text);
  }
}

// {"role":"leader","term":2}: what was read between the lines.
std::string change_json(const NodeChange& change) {
  std::string out;
  const auto tell = [&](std::string_view name, const auto& value) {
    if (value) {
      append_field(out, name, *value);
    }
  };
  tell("role", change.role);
  tell("term", change.term);
  tell("commit", change.commit);
  tell("applied", change.applied);
  tell("last", change.last);
  tell("leader", change.leader);
  tell("vote", change.vote);
  out += change.started ? ",\"started\":true" : "";
  out += change.stopped ? ",\"stopped\":true" : "";
  return "{" + out.substr(out.empty() ? 0 : 1) + "}";
}

// What stands before another field.
std::string field(std::string_view name, std::string_view text) {
  std::string out = "\"" + std::string(name) + "\":";
  append_ascii(out, text);
  return out + ",";
}

std::string field(std::string_view name, std::uint64_t number) {
  return "\"" + std::string(name) + "\":" + std::to_string(number) + ",";
}

std::string name_of(std::uint64_t index, std::uint64_t term) {
  return std::to_string(index) + "." + std::to_string(term);
}

std::string entry_json(const json::object& entry) {
  const std::uint64_t index = number_of(entry, "Index").value_or(0);
  const std::uint64_t term = number_of(entry, "Term").value_or(0);
  std::string out = "{" + field("i", index) + field("t", term);
  if (const json::object* data = find_object(entry, "Data")) {
    const std::string_view value = text_of(*data, "value");
    out += field("op", text_of(*data, "op")) + field("key", text_of(*data, "key")) +
           field("val", prefix_of(value, value_bytes_max)) + field("vlen", value.size());
  }
  return out + "\"h\":\"" + name_of(index, term) + "\"}";
}

std::string entries_json(const json::object& request) {
  const json::array* entries = list_of(request, "Entries");
  std::string out;
  std::uint64_t first = 0;
  for (const json::value& entry : entries == nullptr ? json::array() : *entries) {
    if (entry.is_object()) {
      first = out.empty() ? number_of(entry.get_object(), "Index").value_or(0) : first;
      out += (out.empty() ? "" : ",") + entry_json(entry.get_object());
    }
  }
  const std::string before = name_of(number_of(request, "PrevLogEntry").value_or(0),
                                     number_of(request, "PrevLogTerm").value_or(0));
  return field("first", first) + field("prev", before) + "\"entries\":[" + out + "],";
}

}  // namespace

std::string envelope_json(const StoredEvent& event) {
  std::string out = "{\"node\":";
  append_ascii(out, event.node);
  append_word(out, "type", event.type);
  if (event.term > 0) {
    out += ",\"term\":" + std::to_string(event.term);
  }
  if (event.level != "unknown") {
    append_word(out, "lvl", event.level);
  }
  append_word(out, "mod", event.module);
  append_word(out, "loc", event.caller);
  if (event.inferred) {
    out += ",\"inferred\":" + change_json(event.change);
  }
  return out;
}

std::string meaning_json(const StoredEvent& event, const json::object& line) {
  const NodeChange& change = event.change;
  if (event.type == "role.change" && change.role) {
    return field("to", *change.role);
  }
  if (event.type == "vote" && change.vote) {
    return field("for", *change.vote) + "\"granted\":true,";
  }
  if (event.type == "leader.seen" && change.leader) {
    return field("leader", *change.leader);
  }
  if (event.type.starts_with("snap.") && change.applied) {
    return field("index", *change.applied);
  }
  if (event.type == "log.truncate" && change.last) {
    return field("from", *change.last + 1);
  }
  if (event.type == "log.append") {
    const json::object* received = find_object(line, "details");
    const json::object* request = received == nullptr ? find_object(line, "request") : received;
    return request == nullptr ? std::string() : entries_json(*request);
  }
  return {};
}

StoredEvent event_of_object(const LogDocument& document,
                            const json::object& line,
                            std::string_view text,
                            HclogReader& hclog) {
  StoredEvent event = begin_event(document);
  hclog.read(line, event);
  if (event.message.empty()) {
    const std::string_view message = text_of(line, "msg").empty() ? text : text_of(line, "msg");
    event.message = std::string(prefix_of(message, message_bytes_max));
  }
  event.text = sentence_of_line(event, event.message + fields_text(line));
  event.json = envelope_json(event) + ",\"d\":{" + meaning_json(event, line) + "\"msg\":";
  append_ascii(event.json, event.message);
  event.json += ",\"kv\":" + details_of(line) + "}}";
  return event;
}

StoredEvent event_of_text(const LogDocument& document, std::string_view line) {
  StoredEvent event = begin_event(document);
  event.origin = Origin::text;
  event.message = std::string(prefix_of(line, text_bytes_max));
  event.text = sentence_of_line(event, event.message);
  event.json = envelope_json(event) + ",\"d\":{\"msg\":";
  append_ascii(event.json, event.message);
  if (event.message.size() < line.size()) {
    event.json += ",\"msg_len\":" + std::to_string(line.size());
  }
  // An object that ends in the middle: the program was killed while it wrote.
  event.json += line.starts_with('{') ? ",\"truncated_json\":true}}" : "}}";
  return event;
}

}  // namespace graftd::viz
