#include "viz/ingest/native.hpp"

#include "core/json_writer.hpp"
#include "viz/event.hpp"
#include "viz/ingest/event_description.hpp"
#include "viz/ingest/fault_description.hpp"
#include "viz/json_value.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>

namespace graftd::viz::ingest {

namespace {

namespace json = boost::json;

constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t names_max = 64;
// The start of the year 2200. Later times are clamped, which keeps nanosecond values within 63
// bits.
constexpr std::uint64_t time_us_max = 7'258'118'400'000'000;

using Details = json::object;

std::string get_name(const json::object& object, std::string_view name) {
  return std::string(truncate_utf8(get_string(object, name), name_bytes_max));
}

std::int64_t clamp_time_us(std::uint64_t value) {
  return static_cast<std::int64_t>(std::min(value, time_us_max));
}

// Sets the event's times. If the hybrid logical clock or the wall clock is missing, the other takes
// its place. The field "at", which an earlier vizor added, overrides the wall clock.
void parse_clocks(const json::object& object, StoredEvent& event) {
  const std::optional<std::uint64_t> wall = get_uint(object, "wall");
  const json::array* hlc = find_array(object, "hlc");
  std::optional<std::uint64_t> logical;
  if (hlc != nullptr && hlc->size() == 2) {
    logical = get_uint(&(*hlc)[0]);
    event.hlc_counter = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(get_uint(&(*hlc)[1]).value_or(0), 0xffffffffU));
  }
  event.time_ns = clamp_time_us(logical ? *logical : wall.value_or(0)) * 1000;
  event.wall_us = clamp_time_us(wall ? *wall : logical.value_or(0));
  if (const auto at = get_uint(object, "at")) {
    event.wall_us = clamp_time_us(*at);
  }
}

// Returns the event's JSON without the fields that an earlier vizor's event log added, because this
// event log adds its own.
std::string original_event_json(const json::object& object, std::string_view line) {
  if (!get_uint(object, "n")) {
    return to_valid_utf8(line);
  }
  json::object event = object;
  for (const std::string_view added : {"n", "at", "late", "text"}) {
    event.erase(added);
  }
  return json::serialize(event);
}

void on_start(const Details& details, StoredEvent& event) {
  NodeChange& change = event.change;
  change.started = true;
  change.role = "follower";
  change.leader = "";
  if (!get_string(details, "http").empty()) {
    change.http_address = get_name(details, "http");
  }
  if (!get_string(details, "raft").empty()) {
    change.raft_address = get_name(details, "raft");
  }
  if (const json::object* restored = find_object(details, "restored")) {
    change.vote = get_name(*restored, "voted_for");
    change.last_index = get_uint(*restored, "last");
  }
  if (const json::object* config = find_object(details, "config")) {
    change.voters = get_names(*config, "voters");
  }
}

void on_configuration(const Details& details, StoredEvent& event) {
  event.change.voters = get_names(details, "voters");
  MemberList members{.index = get_uint(details, "index").value_or(0),
                     .names = event.change.voters,
                     .old_voters = get_names(details, "old_voters")};
  for (std::string& name : get_names(details, "learners")) {
    members.names.push_back(std::move(name));
  }
  event.change.members = std::move(members);
}

void on_stat(const Details& details, StoredEvent& event) {
  event.change.commit_index = get_uint(details, "commit");
  event.change.last_index = get_uint(details, "last");
  event.change.applied_index = get_uint(details, "applied");
  if (!get_string(details, "role").empty()) {
    event.change.role = get_name(details, "role");
  }
  // A node reports its leader without a role, and omits the field if it has no leader.
  if (event.change.role || !get_string(details, "leader").empty()) {
    event.change.leader = get_name(details, "leader");
  }
}

void on_gap(const Details& details, StoredEvent& event) {
  const std::uint64_t from = get_uint(details, "from").value_or(0);
  const std::uint64_t to = get_uint(details, "to").value_or(0);
  if (from != 0 && from <= to) {
    event.dropped = DroppedRange{from, to};
  }
}

void on_role(const Details& details, StoredEvent& event) {
  event.change.role = get_name(details, "to");
  event.change.commit_index = get_uint(details, "commit");
  event.change.last_index = get_uint(details, "last");
  if (event.change.role == "leader") {
    event.change.leader = event.node;
  } else if (event.change.role != "follower") {
    event.change.leader = "";
  }
}

void on_vote(const Details& details, StoredEvent& event) {
  if (get_bool(details, "granted") && !get_bool(details, "pre")) {
    event.change.vote = get_name(details, "for");
  }
}

void on_append(const Details& details, StoredEvent& event) {
  const json::array* list = find_array(details, "entries");
  const std::uint64_t first = get_uint(details, "first").value_or(0);
  const std::uint64_t listed = list == nullptr ? 0 : list->size();
  const std::uint64_t count = get_uint(details, "entries_n").value_or(listed);
  if (first != 0 && count != 0) {
    event.change.last_index = first + count - 1;
  }
}

void on_truncate(const Details& details, StoredEvent& event) {
  if (const auto from = get_uint(details, "from"); from && *from != 0) {
    event.change.last_index = *from - 1;
  }
}

// The source of a commit reveals the role: only a leader counts a quorum.
void on_commit(const Details& details, StoredEvent& event) {
  event.change.commit_index = get_uint(details, "to");
  if (get_string(details, "by") == "quorum") {
    event.change.role = "leader";
    event.change.leader = event.node;
  } else if (get_string(details, "by") == "leader") {
    event.change.role = "follower";
  }
}

// Only a leader sends AppendEntries.
void on_send(const Details& details, StoredEvent& event) {
  if (get_string(details, "kind") == "AppendEntries") {
    event.change.role = "leader";
    event.change.leader = event.node;
  }
}

void on_receive(const Details& details, StoredEvent& event) {
  if (get_string(details, "kind") == "AppendEntries" &&
      get_string(details, "verdict") != "stale-term") {
    event.change.leader = get_name(details, "from");
  }
}

void on_fault(const Details& details, StoredEvent& event) {
  FaultChange fault{.begins = event.type == "fault.begin", .id = get_name(details, "id")};
  fault.kind = get_name(details, "kind");
  fault.nodes = get_names(details, "nodes");
  fault.description = describe_fault(details, event.node);
  if (fault.nodes.empty()) {
    // The event may come from `graftd chaos` and not from the affected node.
    const json::object* params = find_object(details, "params");
    const std::string target = params == nullptr ? std::string() : get_name(*params, "node");
    if (!target.empty() || event.node != "chaos") {
      fault.nodes.push_back(target.empty() ? event.node : target);
    }
  }
  event.fault = std::move(fault);
}

void on_stop(const Details& /*details*/, StoredEvent& event) { event.change.stopped = true; }

void on_leader_seen(const Details& details, StoredEvent& event) {
  event.change.leader = get_name(details, "leader");
}

void on_apply(const Details& details, StoredEvent& event) {
  event.change.applied_index = get_uint(details, "last");
}

struct ChangeParser {
  std::string_view type;
  void (*parse)(const Details&, StoredEvent&);
};

constexpr std::array change_parsers = {
    ChangeParser{"node.start", on_start},
    ChangeParser{"node.stop", on_stop},
    ChangeParser{"node.stat", on_stat},
    ChangeParser{"trace.gap", on_gap},
    ChangeParser{"role.change", on_role},
    ChangeParser{"leader.seen", on_leader_seen},
    ChangeParser{"vote", on_vote},
    ChangeParser{"msg.send", on_send},
    ChangeParser{"msg.recv", on_receive},
    ChangeParser{"log.append", on_append},
    ChangeParser{"log.truncate", on_truncate},
    ChangeParser{"commit", on_commit},
    ChangeParser{"apply", on_apply},
    ChangeParser{"config.change", on_configuration},
    ChangeParser{"fault.begin", on_fault},
    ChangeParser{"fault.end", on_fault},
};

// Returns false for the events of clients, `graftd chaos` and other tools, which are not cluster
// members.
bool is_member_event(const StoredEvent& event) {
  constexpr std::array<std::string_view, 5> non_member_prefixes = {
      "fault.", "op.", "run.", "check.", "clock."};
  return event.module != "chaos" && event.module != "client" &&
         std::none_of(non_member_prefixes.begin(),
                      non_member_prefixes.end(),
                      [&](std::string_view prefix) { return event.type.starts_with(prefix); });
}

// Fills in the event's `change`, `fault`, `dropped` and `from_member` from `details`. Requires: the
// envelope fields, including the type, are set.
void parse_change(const json::object& details, StoredEvent& event) {
  event.from_member = is_member_event(event);
  if (event.from_member && (event.term != 0 || event.type == "node.start")) {
    event.change.term = event.term;
  }
  const auto parser = std::find_if(
      change_parsers.begin(), change_parsers.end(), [&](const ChangeParser& candidate) {
        return candidate.type == event.type;
      });
  if (parser != change_parsers.end()) {
    parser->parse(details, event);
  }
}

}  // namespace

bool is_native_event(const json::object& object) {
  return get_uint(object, "v") && get_uint(object, "seq") && !get_string(object, "type").empty() &&
         !get_string(object, "node").empty();
}

// The cluster view, the checker, the timeline and the description each read the details separately,
// because they need different fields and handle missing ones differently.
std::optional<StoredEvent> parse_native_event(const json::object& object, std::string_view line) {
  const std::string_view node = get_string(object, "node");
  if (!is_native_event(object) || node.size() > node_name_bytes_max) {
    return std::nullopt;
  }
  StoredEvent event{.origin = Origin::native, .cluster_id = get_name(object, "run")};
  event.node = node;
  event.incarnation = get_uint(object, "inc").value_or(0);
  event.seq = *get_uint(object, "seq");
  event.is_excerpt = get_bool(object, "excerpt");
  parse_clocks(object, event);
  event.type = get_name(object, "type");
  event.term = get_uint(object, "term").value_or(0);
  event.level = get_name(object, "lvl");
  event.module = get_name(object, "mod");
  event.caller = get_name(object, "loc");
  event.json = original_event_json(object, line);
  static const json::object empty_details;
  const json::object* details = find_object(object, "d");
  parse_change(details == nullptr ? empty_details : *details, event);
  event.check_event = check::parse_event(object);
  event.observation = timeline::parse_observation(object);
  event.description = describe_event(details == nullptr ? empty_details : *details, event);
  return event;
}

std::optional<StoredEvent> parse_event_line(std::string_view line) {
  while (!line.empty() && (line.back() == '\n' || line.back() == '\r')) {
    line.remove_suffix(1);
  }
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(line, &storage);
  if (!value || !value->is_object()) {
    return std::nullopt;
  }
  return parse_native_event(value->get_object(), line);
}

std::vector<std::string> get_names(const json::object& object, std::string_view name) {
  std::vector<std::string> names;
  const json::array* list = find_array(object, name);
  if (list == nullptr) {
    return names;
  }
  for (const json::value& item : *list) {
    if (const json::string* text = item.if_string(); text != nullptr && names.size() < names_max) {
      names.emplace_back(truncate_utf8({text->data(), text->size()}, name_bytes_max));
    }
  }
  return names;
}

}  // namespace graftd::viz::ingest
