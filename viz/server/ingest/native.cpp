#include "viz/server/ingest/native.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "viz/event.hpp"
#include "viz/health/timeline/observation.hpp"
#include "viz/json_value.hpp"
#include "viz/server/ingest/event_description.hpp"
#include "viz/server/ingest/fault_description.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>

namespace graftd::viz::ingest {

namespace {

namespace json = boost::json;

// Returns the event's JSON without the fields that an earlier vizor's event log added, because this
// event log adds its own.
std::string original_event_json(json::object event) {
  for (const std::string_view added : {"n", "at", "late", "text"}) {
    event.erase(added);
  }
  return json::serialize(event);
}

// Log indexes start at 1, so 0 stands for an index that the event lacks.
std::optional<std::uint64_t> reported_index(std::uint64_t index) {
  return index == 0 ? std::nullopt : std::optional(index);
}

// Each overload of record_change() fills in what one type of event means for the cluster view.
void record_change(const auto& /*body*/, StoredEvent& /*event*/) {}

void record_change(const Start& start, StoredEvent& event) {
  NodeChange& change = event.change;
  change.started = true;
  change.role = "follower";
  change.leader = "";
  change.voters = start.voter_names;
  if (!start.http_address.empty()) {
    change.http_address = start.http_address;
  }
  if (!start.raft_address.empty()) {
    change.raft_address = start.raft_address;
  }
  if (start.has_restored) {
    change.vote = start.voted_for;
    change.last_index = start.last_entry.index;
  }
}

void record_change(const ConfigChange& config, StoredEvent& event) {
  event.change.voters = config.voter_names;
  MemberList members{
      .index = config.index, .names = config.voter_names, .old_voters = config.old_voters};
  members.names.insert(members.names.end(), config.learners.begin(), config.learners.end());
  event.change.members = std::move(members);
}

void record_change(const Stat& stat, StoredEvent& event) {
  event.change.commit_index = stat.commit;
  event.change.last_index = stat.last_index;
  event.change.applied_index = stat.applied;
  if (!stat.role.empty()) {
    event.change.role = stat.role;
  }
  // A node reports its leader without a role, and omits the field if it has no leader.
  if (!stat.role.empty() || !stat.leader.empty()) {
    event.change.leader = stat.leader;
  }
}

void record_change(const Gap& gap, StoredEvent& event) {
  if (gap.from != 0 && gap.from <= gap.to) {
    event.dropped = DroppedRange{gap.from, gap.to};
  }
}

void record_change(const RoleChange& role, StoredEvent& event) {
  event.change.role = role.to;
  event.change.commit_index = role.commit;
  event.change.last_index = reported_index(role.last_entry.index);
  if (role.to == "leader") {
    event.change.leader = event.node;
  } else if (role.to != "follower") {
    event.change.leader = "";
  }
}

void record_change(const VoteCast& vote, StoredEvent& event) {
  if (vote.granted && !vote.pre_vote) {
    event.change.vote = vote.candidate;
  }
}

void record_change(const Append& append, StoredEvent& event) {
  if (append.first != 0 && append.count != 0) {
    event.change.last_index = append.first + append.count - 1;
  }
}

void record_change(const Truncate& truncate, StoredEvent& event) {
  if (truncate.from != 0) {
    event.change.last_index = truncate.from - 1;
  }
}

// The source of a commit reveals the role: only a leader counts a quorum.
void record_change(const Commit& commit, StoredEvent& event) {
  event.change.commit_index = reported_index(commit.to.index);
  if (commit.by_quorum) {
    event.change.role = "leader";
    event.change.leader = event.node;
  } else if (commit.by_leader) {
    event.change.role = "follower";
  }
}

// Only a leader sends AppendEntries.
void record_change(const MessageEvent& message, StoredEvent& event) {
  if (message.kind != MessageEvent::Kind::append) {
    return;
  }
  if (!message.received) {
    event.change.role = "leader";
    event.change.leader = event.node;
  } else if (message.result != "stale-term") {
    event.change.leader = message.peer;
  }
}

void record_change(const FaultEvent& fault, StoredEvent& event) {
  event.fault = FaultChange{.begins = fault.begins,
                            .id = fault.id,
                            .kind = fault.kind,
                            .nodes = fault.nodes,
                            .peer = fault.peer,
                            .cuts_link = (fault.kind == "partition" || fault.kind == "isolate") &&
                                         (fault.rpc.empty() || fault.rpc == "any"),
                            .delay_us = fault.delay_us};
  // The event may come from `graftd chaos` and not from the affected node.
  if (fault.nodes.empty() && event.node != "chaos") {
    event.fault->nodes.push_back(event.node);
  }
}

void record_change(const Stop& /*stop*/, StoredEvent& event) { event.change.stopped = true; }

void record_change(const LeaderSeen& seen, StoredEvent& event) {
  event.change.leader = seen.leader;
}

void record_change(const Apply& apply, StoredEvent& event) {
  event.change.applied_index = reported_index(apply.last);
}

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

StoredEvent to_stored_event(Event event) {
  StoredEvent stored{.cluster_id = event.cluster_id,
                     .node = event.node,
                     .incarnation = event.incarnation,
                     .seq = event.seq,
                     .time_ns = event.hlc.us * 1000,
                     .hlc_counter = static_cast<std::uint32_t>(
                         std::min<std::uint64_t>(event.hlc.counter, 0xffffffffU)),
                     .wall_us = event.recorded_us.value_or(event.wall_us.value_or(0)),
                     .mono_us = event.mono_us,
                     .type = event.type,
                     .term = event.term,
                     .level = event.level,
                     .module = event.module,
                     .caller = event.caller,
                     .is_excerpt = event.is_excerpt,
                     .observation = timeline::to_observation(event)};
  stored.from_member = is_member_event(stored);
  if (stored.from_member && (event.term != 0 || std::holds_alternative<Start>(event.body))) {
    stored.change.term = event.term;
  }
  std::visit([&](const auto& body) { record_change(body, stored); }, event.body);
  stored.check_event = std::move(event);
  return stored;
}

}  // namespace

bool is_native_event(const json::object& object) {
  return get_uint(object, "v") && get_uint(object, "seq") && !get_string(object, "type").empty() &&
         !get_string(object, "node").empty();
}

std::optional<StoredEvent> parse_native_event(const json::object& object, std::string_view line) {
  const std::string_view node = get_string(object, "node");
  if (!is_native_event(object) || node.size() > node_name_bytes_max) {
    return std::nullopt;
  }
  StoredEvent event = to_stored_event(parse_event(object));
  event.json =
      event.check_event->recorded_number ? original_event_json(object) : to_valid_utf8(line);
  // The descriptions quote the fields as they arrived, including malformed and uninterpreted ones.
  static const json::object no_details;
  const json::object* found = find_object(object, "d");
  const json::object& details = found == nullptr ? no_details : *found;
  event.description = describe_event(details, event);
  if (event.fault) {
    event.fault->description = describe_fault(details, event.node);
  }
  return event;
}

std::optional<StoredEvent> parse_event_line(std::string_view line) {
  line = boost::trim_right_copy_if(line, is_char_of("\r\n"));
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(line, &storage);
  if (!value || !value->is_object()) {
    return std::nullopt;
  }
  return parse_native_event(value->get_object(), line);
}

}  // namespace graftd::viz::ingest
