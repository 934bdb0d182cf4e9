#include "viz/explain/events.hpp"

#include "core/json_writer.hpp"
#include "viz/ingest/log_event.hpp"
#include "viz/ingest/native.hpp"

#include <boost/json/object.hpp>

#include <algorithm>
#include <array>
#include <string_view>

namespace graftd::viz::foreign {

namespace {

constexpr char separator = '\x1f';
constexpr std::size_t message_bytes_max = 300;

std::string_view take_part(std::string_view& text) {
  const std::size_t end = std::min(text.find(separator), text.size());
  const std::string_view part = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return part;
}

std::string level_of(std::string_view level) {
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

// The type by which graftd's own nodes tell the same.
std::string_view type_of(What what) {
  switch (what) {
    case What::began:
    case What::found:
      return "node.start";
    case What::ended:
      return "node.stop";
    case What::role:
      return "role.change";
    case What::higher_term:
      return "term.change";
    case What::no_majority:
      return "quorum.check";
    case What::follows:
    case What::succeeds:
      return "leader.seen";
    case What::vote:
    case What::pre_vote:
      return "vote";
    case What::connection:
    case What::connected:
    case What::lost_too:
    case What::unreachable:
    case What::unanswered:
      return "peer.conn";
    case What::transfer:
    case What::told_to_stand:
      return "transfer";
    case What::added:
    case What::promoted:
    case What::removed:
      return "config.change";
    case What::thrown_away:
      return "log.truncate";
    case What::caught_up:
      return "snap.install";
    case What::refused:
    case What::full:
      return "client.resp";
    case What::slow_disk:
      return "disk.slow";
    case What::late_heartbeat:
      return "heartbeat.late";
    case What::clock_ahead:
      return "clock.est";
    case What::rule_broken:
      return "check.violation";
    case What::line:
    case What::native:
    case What::stood_still:
    case What::serves:
    case What::got_vote:
    case What::asked_vote:
    case What::voters:
      return "log";
  }
  return "log";
}

}  // namespace

std::string text_of_line(const Line& line) {
  std::string text;
  for (const std::string_view part : {line.level, line.module, line.caller}) {
    text += prefix_of(part, 64);
    text += separator;
  }
  return text + std::string(prefix_of(line.message, message_bytes_max));
}

void EventMaker::put(const Fact& fact, const std::string& place) {
  if (fact.what == What::native) {
    finish();
    if (std::optional<StoredEvent> event = read_event_line(fact.text)) {
      take_(std::move(*event));
    }
  } else if (fact.what == What::line) {
    begin(fact, place);
  } else if (event_) {
    add(fact);
  }
}

void EventMaker::begin(const Fact& fact, const std::string& place) {
  finish();
  std::string_view rest = fact.text;
  StoredEvent& event = event_.emplace();
  event.origin = static_cast<Form>(fact.choice) == Form::hclog_json ? Origin::hclog : Origin::text;
  event.node = names_->name_of(fact.speaker);
  event.type = "log";
  event.at_us = fact.when.from_us;
  event.time_ns = fact.when.from_us * 1000;
  event.level = level_of(take_part(rest));
  event.module = take_part(rest);
  event.caller = take_part(rest);
  event.message = rest;
  event.text = event.node + ": " + event.message;
  place_ = place;
}

void EventMaker::add(const Fact& fact) {
  constexpr std::array<std::string_view, 5> roles = {
      "follower", "learner", "pre-candidate", "candidate", "leader"};
  StoredEvent& event = *event_;
  NodeChange& change = event.change;
  event.of_member = true;
  if (event.type == "log") {
    event.type = type_of(fact.what);
  }
  if (fact.term != 0 && (fact.what == What::role || fact.what == What::follows)) {
    event.term = fact.term;
    change.term = fact.term;
  }
  if (fact.what == What::role) {
    change.role = roles.at(fact.choice);
  } else if (fact.what == What::follows) {
    change.leader = fact.other == 0 ? std::string() : names_->name_of(fact.other);
  } else if (fact.what == What::vote && fact.choice == 0) {
    change.vote = names_->name_of(fact.other);
  } else if (fact.what == What::began) {
    change.started = true;
  } else if (fact.what == What::ended) {
    change.stopped = true;
  }
  event.inferred = !(change == NodeChange());
}

void EventMaker::skip() { finish(); }

void EventMaker::finish() {
  if (!event_) {
    return;
  }
  StoredEvent event = std::move(*event_);
  event_.reset();
  static const boost::json::object nothing;
  event.json = envelope_json(event) + ",\"id\":";
  append_ascii(event.json, place_);
  event.json += ",\"d\":{" + meaning_json(event, nothing) + "\"msg\":";
  append_ascii(event.json, event.message);
  event.json += "}}";
  take_(std::move(event));
}

}  // namespace graftd::viz::foreign
