#include "viz/ingest/native.hpp"

#include "core/json_writer.hpp"
#include "viz/check/event.hpp"
#include "viz/ingest/event_description.hpp"
#include "viz/ingest/fault_description.hpp"
#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>

namespace graftd::viz {

namespace {

namespace json = boost::json;

constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t names_max = 64;
// Beyond the year 2200 no clock is right; keeps nanoseconds within 63 bits.
constexpr std::uint64_t time_us_max = 7'258'118'400'000'000;

using Details = json::object;

std::string name_of(const json::object& object, std::string_view name) {
  return std::string(prefix_of(text_of(object, name), name_bytes_max));
}

std::int64_t time_us(std::uint64_t value) {
  return static_cast<std::int64_t>(std::min(value, time_us_max));
}

// An event without a hybrid clock stands where its wall clock puts it.
void read_clocks(const json::object& object, StoredEvent& event) {
  const std::optional<std::uint64_t> wall = number_of(object, "wall");
  const json::array* hlc = list_of(object, "hlc");
  std::optional<std::uint64_t> logical;
  if (hlc != nullptr && hlc->size() == 2) {
    logical = number_of(&(*hlc)[0]);
    event.counter = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(number_of(&(*hlc)[1]).value_or(0), 0xffffffffU));
  }
  event.time_ns = time_us(logical ? *logical : wall.value_or(0)) * 1000;
  event.at_us = time_us(wall ? *wall : logical.value_or(0));
  if (const auto at = number_of(object, "at")) {
    event.at_us = time_us(*at);
  }
}

// Without what a record adds to its events: this record adds its own.
std::string text_of_event(const json::object& object, std::string_view line) {
  if (!number_of(object, "n")) {
    return valid_utf8(line);
  }
  json::object event = object;
  for (const std::string_view added : {"n", "at", "late", "text"}) {
    event.erase(added);
  }
  return json::serialize(event);
}

void on_start(const Details& d, StoredEvent& event) {
  NodeChange& change = event.change;
  change.started = true;
  change.role = "follower";
  change.leader = "";
  if (!text_of(d, "http").empty()) {
    change.http = name_of(d, "http");
  }
  if (!text_of(d, "raft").empty()) {
    change.raft = name_of(d, "raft");
  }
  if (const json::object* restored = find_object(d, "restored")) {
    change.vote = name_of(*restored, "voted_for");
    change.last = number_of(*restored, "last");
  }
  if (const json::object* config = find_object(d, "config")) {
    change.voters = names_of(*config, "voters");
  }
}

void on_configuration(const Details& d, StoredEvent& event) {
  event.change.voters = names_of(d, "voters");
  MemberList members{.index = number_of(d, "index").value_or(0),
                     .names = event.change.voters,
                     .voters_before = names_of(d, "old_voters")};
  for (std::string& name : names_of(d, "learners")) {
    members.names.push_back(std::move(name));
  }
  event.change.members = std::move(members);
}

void on_stat(const Details& d, StoredEvent& event) {
  event.change.commit = number_of(d, "commit");
  event.change.last = number_of(d, "last");
  event.change.applied = number_of(d, "applied");
  if (!text_of(d, "role").empty()) {
    event.change.role = name_of(d, "role");
    event.change.leader = name_of(d, "leader");
  }
}

void on_gap(const Details& d, StoredEvent& event) {
  const std::uint64_t from = number_of(d, "from").value_or(0);
  const std::uint64_t to = number_of(d, "to").value_or(0);
  if (from != 0 && from <= to) {
    event.dropped = DroppedRange{from, to};
  }
}

void on_role(const Details& d, StoredEvent& event) {
  event.change.role = name_of(d, "to");
  event.change.commit = number_of(d, "commit");
  event.change.last = number_of(d, "last");
  if (event.change.role == "leader") {
    event.change.leader = event.node;
  } else if (event.change.role != "follower") {
    event.change.leader = "";
  }
}

void on_vote(const Details& d, StoredEvent& event) {
  if (flag_of(d, "granted") && !flag_of(d, "pre")) {
    event.change.vote = name_of(d, "for");
  }
}

void on_append(const Details& d, StoredEvent& event) {
  const json::array* list = list_of(d, "entries");
  const std::uint64_t first = number_of(d, "first").value_or(0);
  const std::uint64_t told = list == nullptr ? 0 : list->size();
  const std::uint64_t count = number_of(d, "entries_n").value_or(told);
  if (first != 0 && count != 0) {
    event.change.last = first + count - 1;
  }
}

void on_truncate(const Details& d, StoredEvent& event) {
  if (const auto from = number_of(d, "from"); from && *from != 0) {
    event.change.last = *from - 1;
  }
}

// Only a leader counts a quorum, and only a leader sends entries.
void on_commit(const Details& d, StoredEvent& event) {
  event.change.commit = number_of(d, "to");
  if (text_of(d, "by") == "quorum") {
    event.change.role = "leader";
    event.change.leader = event.node;
  } else if (text_of(d, "by") == "leader") {
    event.change.role = "follower";
  }
}

void on_send(const Details& d, StoredEvent& event) {
  if (text_of(d, "kind") == "AppendEntries") {
    event.change.role = "leader";
    event.change.leader = event.node;
  }
}

void on_receive(const Details& d, StoredEvent& event) {
  if (text_of(d, "kind") == "AppendEntries" && text_of(d, "verdict") != "stale-term") {
    event.change.leader = name_of(d, "from");
  }
}

void on_fault(const Details& d, StoredEvent& event) {
  FaultChange fault{.begins = event.type == "fault.begin", .id = name_of(d, "id")};
  fault.kind = name_of(d, "kind");
  fault.nodes = names_of(d, "nodes");
  fault.text = fault_words(d, event.node);
  if (fault.nodes.empty()) {
    // Who tells of it may be another than whom it is done to.
    const json::object* params = find_object(d, "params");
    const std::string target = params == nullptr ? std::string() : name_of(*params, "node");
    if (!target.empty() || event.node != "chaos") {
      fault.nodes.push_back(target.empty() ? event.node : target);
    }
  }
  event.fault = std::move(fault);
}

struct Reader {
  std::string_view type;
  void (*read)(const Details&, StoredEvent&);
};

constexpr std::array readers = {
    Reader{"node.start", on_start},
    Reader{"node.stop", [](const Details&, StoredEvent& e) { e.change.stopped = true; }},
    Reader{"node.stat", on_stat},
    Reader{"trace.gap", on_gap},
    Reader{"role.change", on_role},
    Reader{"leader.seen",
           [](const Details& d, StoredEvent& e) { e.change.leader = name_of(d, "leader"); }},
    Reader{"vote", on_vote},
    Reader{"msg.send", on_send},
    Reader{"msg.recv", on_receive},
    Reader{"log.append", on_append},
    Reader{"log.truncate", on_truncate},
    Reader{"commit", on_commit},
    Reader{"apply",
           [](const Details& d, StoredEvent& e) { e.change.applied = number_of(d, "last"); }},
    Reader{"config.change", on_configuration},
    Reader{"fault.begin", on_fault},
    Reader{"fault.end", on_fault},
};

// Clients, chaos and people tell events too; they are no members.
bool speaks_as_member(const StoredEvent& event) {
  constexpr std::array<std::string_view, 5> others = {"fault.", "op.", "run.", "check.", "clock."};
  return event.module != "chaos" && event.module != "client" &&
         std::none_of(others.begin(), others.end(), [&](std::string_view prefix) {
           return event.type.starts_with(prefix);
         });
}

// What it says about its node: `change`, `fault`, `dropped` and `of_member`. Envelope and type are
// read already.
void read_change(const json::object& details, StoredEvent& event) {
  event.of_member = speaks_as_member(event);
  if (event.of_member && (event.term != 0 || event.type == "node.start")) {
    event.change.term = event.term;
  }
  const auto reader = std::find_if(
      readers.begin(), readers.end(), [&](const Reader& it) { return it.type == event.type; });
  if (reader != readers.end()) {
    reader->read(details, event);
  }
}

}  // namespace

bool is_native(const json::object& object) {
  return number_of(object, "v") && number_of(object, "seq") && !text_of(object, "type").empty() &&
         !text_of(object, "node").empty();
}

// The view, the checker, the story and the sentence look up the details each for itself: they want
// other fields of them, and take what is missing in other ways.
std::optional<StoredEvent> read_native(const json::object& object, std::string_view line) {
  const std::string_view node = text_of(object, "node");
  if (!is_native(object) || node.size() > node_name_bytes_max) {
    return std::nullopt;
  }
  StoredEvent event{.origin = Origin::native, .run = name_of(object, "run")};
  event.node = node;
  event.incarnation = number_of(object, "inc").value_or(0);
  event.seq = *number_of(object, "seq");
  read_clocks(object, event);
  event.type = name_of(object, "type");
  event.term = number_of(object, "term").value_or(0);
  event.level = name_of(object, "lvl");
  event.module = name_of(object, "mod");
  event.caller = name_of(object, "loc");
  event.json = text_of_event(object, line);
  static const json::object nothing;
  const json::object* details = find_object(object, "d");
  read_change(details == nullptr ? nothing : *details, event);
  event.seen = check::read_seen(object);
  event.sign = story::read_sign(object);
  event.text = sentence_of(details == nullptr ? nothing : *details, event);
  return event;
}

std::optional<StoredEvent> read_event_line(std::string_view line) {
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) {
    line.remove_suffix(1);
  }
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(line, &storage);
  if (!value || !value->is_object()) {
    return std::nullopt;
  }
  return read_native(value->get_object(), line);
}

std::vector<std::string> names_of(const json::object& object, std::string_view name) {
  std::vector<std::string> names;
  const json::array* list = list_of(object, name);
  if (list == nullptr) {
    return names;
  }
  for (const json::value& item : *list) {
    if (const json::string* text = item.if_string(); text != nullptr && names.size() < names_max) {
      names.emplace_back(prefix_of({text->data(), text->size()}, name_bytes_max));
    }
  }
  return names;
}

}  // namespace graftd::viz
