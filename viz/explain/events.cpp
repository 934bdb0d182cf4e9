#include "viz/explain/events.hpp"

#include "core/json_writer.hpp"
#include "viz/ingest/log_event.hpp"
#include "viz/ingest/native.hpp"

#include <boost/json/object.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace graftd::viz::explain {

namespace {

// Separates the parts of an encoded line (the ASCII unit separator).
constexpr char separator = '\x1f';
constexpr std::size_t message_bytes_max = 300;

std::string_view consume_field(std::string_view& text) {
  const std::size_t end = std::min(text.find(separator), text.size());
  const std::string_view field = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return field;
}

// Maps a program's own level name or letter to trace, debug, info, warn, error or unknown.
std::string normalize_level(std::string_view level) {
  if (level.empty()) {
    return "unknown";
  }
  switch (level.front()) {
    case 'T':
    case 't':
      return "trace";
    case 'D':
    case 'd':
      return "debug";
    case 'W':
    case 'w':
      return "warn";
    case 'I':
    case 'i':
    case 'N':
      return "info";
    default:
      return "error";
  }
}

// Returns the event type that a graftd node uses for the same occurrence, or "log" if there is
// none.
std::string_view event_type_for(RecordKind kind) {
  switch (kind) {
    case RecordKind::started:
    case RecordKind::state_loaded:
      return "node.start";
    case RecordKind::exited:
      return "node.stop";
    case RecordKind::role_changed:
      return "role.change";
    case RecordKind::higher_term:
      return "term.change";
    case RecordKind::quorum_lost:
      return "quorum.check";
    case RecordKind::following:
    case RecordKind::leader_changed:
      return "leader.seen";
    case RecordKind::vote:
    case RecordKind::pre_vote:
      return "vote";
    case RecordKind::connection_lost:
    case RecordKind::connected:
    case RecordKind::stream_lost:
    case RecordKind::probe_failed:
    case RecordKind::vote_request_failed:
      return "peer.conn";
    case RecordKind::transfer:
    case RecordKind::transfer_requested:
      return "transfer";
    case RecordKind::member_added:
    case RecordKind::member_promoted:
    case RecordKind::member_removed:
      return "config.change";
    case RecordKind::log_truncated:
      return "log.truncate";
    case RecordKind::snapshot_installed:
      return "snap.install";
    case RecordKind::request_rejected:
    case RecordKind::quota_alarm:
      return "client.resp";
    case RecordKind::slow_disk:
      return "disk.slow";
    case RecordKind::late_heartbeat:
      return "heartbeat.late";
    case RecordKind::clock_ahead:
      return "clock.est";
    case RecordKind::invariant_violated:
      return "check.violation";
    case RecordKind::fault:
    case RecordKind::line:
    case RecordKind::native:
    case RecordKind::paused:
    case RecordKind::running:
    case RecordKind::serving:
    case RecordKind::vote_reply_received:
    case RecordKind::vote_requested:
    case RecordKind::voters:
      return "log";
  }
  return "log";
}

}  // namespace

std::string encode_line(const logformat::Line& line) {
  std::string text;
  for (const std::string_view field : {line.level, line.module, line.caller}) {
    text += truncate_utf8(field, 64);
    text += separator;
  }
  return text + std::string(truncate_utf8(line.message, message_bytes_max));
}

void EventBuilder::add(const LogRecord& record, const std::string& location) {
  if (record.kind == RecordKind::native) {
    finish();
    if (std::optional<ingest::StoredEvent> event = ingest::parse_event_line(record.text)) {
      on_event_(std::move(*event));
    }
  } else if (record.kind == RecordKind::line) {
    begin_event(record, location);
  } else if (event_) {
    apply_record(record);
  }
}

void EventBuilder::begin_event(const LogRecord& record, const std::string& location) {
  finish();
  std::string_view rest = record.text;
  ingest::StoredEvent& event = event_.emplace();
  event.origin = static_cast<logformat::Format>(record.subtype) == logformat::Format::hclog_json
                     ? ingest::Origin::hclog
                     : ingest::Origin::text;
  event.node = names_->name_of(record.source);
  event.type = "log";
  event.wall_us = record.when.from_us;
  event.time_ns = record.when.from_us * 1000;
  event.level = normalize_level(consume_field(rest));
  event.module = consume_field(rest);
  event.caller = consume_field(rest);
  event.message = rest;
  event.description = fmt::format("{}: {}", event.node, event.message);
  location_ = location;
}

void EventBuilder::apply_record(const LogRecord& record) {
  constexpr std::array<std::string_view, 5> roles = {
      "follower", "learner", "pre-candidate", "candidate", "leader"};
  ingest::StoredEvent& event = *event_;
  ingest::NodeChange& change = event.change;
  event.from_member = true;
  if (event.type == "log") {
    event.type = event_type_for(record.kind);
  }
  if (record.term != 0 &&
      (record.kind == RecordKind::role_changed || record.kind == RecordKind::following)) {
    event.term = record.term;
    change.term = record.term;
  }
  if (record.kind == RecordKind::role_changed) {
    change.role = roles.at(record.subtype);
  } else if (record.kind == RecordKind::following) {
    change.leader = record.peer == 0 ? std::string() : names_->name_of(record.peer);
  } else if (record.kind == RecordKind::vote && record.subtype == 0) {
    change.vote = names_->name_of(record.peer);
  } else if (record.kind == RecordKind::started) {
    change.started = true;
  } else if (record.kind == RecordKind::exited) {
    change.stopped = true;
  }
  event.inferred = !(change == ingest::NodeChange());
}

void EventBuilder::skip() { finish(); }

void EventBuilder::finish() {
  if (!event_) {
    return;
  }
  ingest::StoredEvent event = std::move(*event_);
  event_.reset();
  static const boost::json::object empty_line;
  event.json = ingest::format_envelope_json(event) + ",\"id\":";
  append_ascii_json_string(event.json, location_);
  event.json += ",\"d\":{" + ingest::format_inferred_details(event, empty_line) + "\"msg\":";
  append_ascii_json_string(event.json, event.message);
  event.json += "}}";
  on_event_(std::move(event));
}

}  // namespace graftd::viz::explain
