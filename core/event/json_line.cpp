#include "core/event/json_line.hpp"

#include "core/event/field_writer.hpp"
#include "core/json_writer.hpp"

#include <array>

namespace graftd {

namespace {

constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t value_bytes_max = 128;

// Tried one after the other until the line is short enough; with the last one it always is.
constexpr std::array<Shortening, 6> shortenings = {{
    {.text_bytes_max = 1024, .value_bytes_max = value_bytes_max, .items_max = 1024},
    {.text_bytes_max = 512, .value_bytes_max = value_bytes_max, .items_max = 512},
    {.text_bytes_max = 256, .value_bytes_max = 64, .items_max = 64},
    {.text_bytes_max = 128, .value_bytes_max = 32, .items_max = 32},
    {.text_bytes_max = 64, .value_bytes_max = 16, .items_max = 16},
    {.text_bytes_max = 48, .value_bytes_max = 8, .items_max = 4},
}};

// `label` is what stands before the value: ,"node":
void append_name(std::string& out, std::string_view label, std::string_view name) {
  out += label;
  append_ascii(out, prefix_of(name, name_bytes_max));
}

template <class Number>
void append_if(std::string& out, std::string_view label, const std::optional<Number>& number) {
  if (number) {
    out += label;
    append_number(out, *number);
  }
}

// "node0/3/17"
void append_cause(std::string& out, const EventHead& head) {
  append_name(out, ",\"cause\":", head.node);
  out.back() = '/';
  append_number(out, head.incarnation);
  out += '/';
  append_number(out, head.cause);
  out += '"';
}

// "core/raft/election.cpp:130"
void append_place(std::string& out, const EventHead& head) {
  append_name(out, ",\"loc\":", head.file);
  out.back() = ':';
  append_number(out, std::int64_t{head.line});
  out += '"';
}

// What both events of clients say; the rest of the details is to follow.
void begin_client_event(std::string& out,
                        const ClientEventHead& head,
                        std::string_view type,
                        std::string_view op,
                        const std::optional<std::string_view>& value) {
  append_event_head(
      out,
      {.run = head.run.empty() ? std::nullopt : std::optional(head.run),
       .node = head.client,
       .incarnation = head.incarnation,
       .seq = head.number,
       .hlc = Hlc{.us = head.wall_us, .counter = static_cast<std::uint32_t>(head.number)},
       .wall_us = head.wall_us,
       .mono_us = head.mono_us,
       .type = type,
       .term = 0,
       .module = "client",
       .level = "debug"});
  out += "{\"op\":";
  append_ascii(out, op);
  if (!head.clock.empty()) {
    append_field(out, "clock", head.clock);
  }
  if (value) {
    append_field(out, "val", prefix_of(*value, value_bytes_max));
    append_field(out, "vlen", std::uint64_t{value->size()});
  }
}

}  // namespace

void append_event_head(std::string& out, const EventHead& head) {
  out += "{\"v\":1";
  if (head.run) {
    append_name(out, ",\"run\":", *head.run);
  }
  append_name(out, ",\"node\":", head.node);
  out += ",\"inc\":";
  append_number(out, head.incarnation);
  append_if(out, ",\"seq\":", head.seq);
  if (head.hlc) {
    out += ",\"hlc\":[";
    append_number(out, head.hlc->us);
    out += ',';
    append_number(out, std::uint64_t{head.hlc->counter});
    out += ']';
  }
  append_if(out, ",\"wall\":", head.wall_us);
  append_if(out, ",\"mono\":", head.mono_us);
  append_name(out, ",\"type\":", head.type);
  append_if(out, ",\"term\":", head.term);
  if (head.cause != 0) {
    append_cause(out, head);
  }
  append_name(out, ",\"mod\":", head.module);
  if (!head.file.empty()) {
    append_place(out, head);
  }
  append_name(out, ",\"lvl\":", head.level);
  out += ",\"d\":";
}

void append_event_line(const Event& event, const std::string& run, std::string& out) {
  const std::size_t begin = out.size();
  const About kind = about(event.body);
  append_event_head(out,
                    {.run = run,
                     .node = event.node.text,
                     .incarnation = event.incarnation.value,
                     .seq = event.seq,
                     .hlc = event.hlc,
                     .wall_us = event.at.wall.time_since_epoch().count(),
                     .mono_us = event.at.mono.time_since_epoch().count(),
                     .type = kind.type,
                     .term = event.term.value,
                     .cause = event.cause,
                     .module = kind.module,
                     .file = event.file,
                     .line = event.line,
                     .level = kind.level});
  const std::size_t body = out.size();
  for (const Shortening& shortening : shortenings) {
    out.resize(body);
    const bool cut = append_event_body(event.body, shortening, out);
    out += cut ? ",\"cut\":true}\n" : "}\n";
    if (out.size() - begin < event_line_bytes_max) {
      return;
    }
  }
}

void append_client_event(std::string& out, const ClientEventHead& head, const ClientCall& call) {
  begin_client_event(out, head, "op.invoke", call.op, call.value);
  append_field(out, "kind", call.kind);
  append_field(out, "key", call.key);
  out += "}}\n";
}

void append_client_event(std::string& out,
                         const ClientEventHead& head,
                         const ClientReturn& answer) {
  begin_client_event(out, head, "op.return", answer.op, answer.value);
  append_field(out, "status", answer.status);
  out += "}}\n";
}

}  // namespace graftd
