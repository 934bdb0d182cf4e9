#include "viz/event.hpp"

#include "core/hash/digest.hpp"
#include "core/text/json_writer.hpp"
#include "core/text/number.hpp"
#include "viz/json_value.hpp"

#include <boost/json/array.hpp>
#include <boost/json/monotonic_resource.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace graftd::viz {
namespace {

namespace json = boost::json;

using Details = json::object;

// Longer lists and names come from a malicious or broken source and are truncated.
constexpr std::size_t items_max = 4096;
constexpr std::size_t names_max = 64;
constexpr std::size_t name_bytes_max = 128;
constexpr std::size_t id_bytes_max = 256;  // Keys, and the IDs of operations and clocks.
constexpr std::size_t text_bytes_max = 400;
// The start of the year 2200. Clamping to it keeps nanosecond values within 63 bits.
constexpr std::uint64_t time_us_max = 7'258'118'400'000'000;

std::string get_text(const Details& details, std::string_view field, std::size_t bytes_max) {
  return std::string(truncate_utf8(get_string(details, field), bytes_max));
}

std::string get_name(const Details& details, std::string_view field) {
  return get_text(details, field, name_bytes_max);
}

std::optional<std::int64_t> clamp_us(std::optional<std::uint64_t> us) {
  return us ? std::optional(static_cast<std::int64_t>(std::min(*us, time_us_max))) : std::nullopt;
}

std::int64_t get_duration_us(const Details& details, std::string_view field) {
  return clamp_us(get_uint(details, field)).value_or(0);
}

std::uint64_t get_count(const Details& details, std::string_view field) {
  return get_uint(details, field).value_or(0);
}

std::optional<std::uint64_t> parse_digest(std::string_view text) {
  const auto digest = parse_number<std::uint64_t>(text, 16);
  return digest ? std::optional(*digest) : std::nullopt;
}

std::optional<std::uint64_t> get_digest(const Details& details, std::string_view field) {
  const std::string_view text = get_string(details, field);
  return text.empty() ? std::nullopt : parse_digest(text);
}

// Calls `callback` with each of the first items_max elements of the array `field`, if it exists.
template <class Callback>
void for_each_item(const Details& details, std::string_view field, Callback callback) {
  const json::array* list = find_array(details, field);
  const std::size_t count = list == nullptr ? 0 : std::min(list->size(), items_max);
  for (std::size_t i = 0; i < count; ++i) {
    callback((*list)[i]);
  }
}

std::vector<std::uint64_t> get_digests(const Details& details, std::string_view field) {
  std::vector<std::uint64_t> digests;
  for_each_item(details, field, [&](const json::value& item) {
    const json::string* text = item.if_string();
    digests.push_back(text == nullptr ? 0 : parse_digest({text->data(), text->size()}).value_or(0));
  });
  return digests;
}

// Returns the voters, sorted. The array "dirs" holds their storage IDs in the order of "voters".
std::vector<Voter> get_voters(const Details& details) {
  std::vector<Voter> voters;
  const std::vector<std::uint64_t> storage_ids = get_digests(details, "dirs");
  for (std::string& name : get_names(details, "voters")) {
    const std::size_t index = voters.size();
    voters.push_back({std::move(name), index < storage_ids.size() ? storage_ids[index] : 0});
  }
  std::sort(voters.begin(), voters.end());
  return voters;
}

EntryId get_entry_id(const Details& details,
                     std::string_view index,
                     std::string_view term,
                     std::string_view log_hash) {
  return {get_count(details, index),
          get_count(details, term),
          get_digest(details, log_hash).value_or(0)};
}

Body parse_start(const Details& details) {
  Start start{.storage_id = get_digest(details, "dir").value_or(0),
              .http_address = get_name(details, "http"),
              .raft_address = get_name(details, "raft")};
  if (const std::string_view trace = get_string(details, "trace"); !trace.empty()) {
    start.full_trace = trace == "full";
  }
  if (const Details* config = find_object(details, "config")) {
    start.voters = get_voters(*config);
    start.voter_names = get_names(*config, "voters");
    start.config_index = get_count(*config, "index");
  }
  if (const Details* params = find_object(details, "params")) {
    start.previous_incarnation = get_count(*params, "previous_start");
    start.has_converted = get_count(*params, "converted") != 0;
  }
  if (const Details* restored = find_object(details, "restored")) {
    start.has_restored = true;
    start.term = get_count(*restored, "term");
    start.voted_for = get_name(*restored, "voted_for");
    start.last_entry = get_entry_id(*restored, "last", "last_term", "tip");
    if (get_count(*restored, "snap_index") != 0) {
      start.snapshot = get_entry_id(*restored, "snap_index", "snap_term", "snap_tip");
    }
  }
  return start;
}

Body parse_stop(const Details& details) {
  return Stop{.requested = get_string(details, "reason") == "asked",
              .reloads = get_string(details, "reason") == "reload",
              .error = get_text(details, "error", text_bytes_max)};
}

Body parse_log(const Details& details) { return LogMessage{get_name(details, "code")}; }

Body parse_stall(const Details& details) { return Stall{get_duration_us(details, "us")}; }

Body parse_gap(const Details& details) {
  return Gap{.from = get_count(details, "from"), .to = get_count(details, "to")};
}

Body parse_stat(const Details& details) {
  std::vector<ShutDownPeer> shut_down;
  const json::array* list = find_array(details, "peers");
  for (std::size_t i = 0; list != nullptr && i < list->size(); ++i) {
    const json::object* peer = list->at(i).if_object();
    if (peer != nullptr && get_bool(*peer, "lost") && get_bool(*peer, "shut_down")) {
      shut_down.push_back({get_name(*peer, "id"), get_duration_us(*peer, "silent_us")});
    }
  }
  return Stat{.commit = get_uint(details, "commit"),
              .applied = get_uint(details, "applied"),
              .last_index = get_uint(details, "last"),
              .state_hash = get_digest(details, "sm"),
              .role = get_name(details, "role"),
              .leader = get_name(details, "leader"),
              .leader_us = get_duration_us(details, "leader_us"),
              .voters = get_names(details, "voters"),
              .shut_down = std::move(shut_down)};
}

Body parse_role_change(const Details& details) {
  return RoleChange{.to = get_name(details, "to"),
                    .reason = get_name(details, "why"),
                    .commit = get_uint(details, "commit"),
                    .last_entry = get_entry_id(details, "last", "last_term", "tip"),
                    .votes = get_names(details, "votes"),
                    .config_index = get_uint(details, "config_index")};
}

Body parse_leader_seen(const Details& details) { return LeaderSeen{get_name(details, "leader")}; }

Body parse_timer(const Details& details) {
  return TimerFire{.is_election = get_string(details, "timer") == "election",
                   .waited_us = get_duration_us(details, "waited_us")};
}

Body parse_transfer(const Details& details) {
  return Transfer{.to = get_name(details, "to"),
                  .aborted = get_string(details, "phase") == "aborted"};
}

Body parse_vote(const Details& details) {
  return VoteCast{.candidate = get_name(details, "for"),
                  .term = get_count(details, "term"),
                  .granted = get_bool(details, "granted"),
                  .pre_vote = get_bool(details, "pre"),
                  .reason = get_name(details, "why")};
}

Body parse_hard_state(const Details& details) {
  return HardState{.term = get_count(details, "term"),
                   .voted_for = get_name(details, "voted_for"),
                   .duration_us = get_duration_us(details, "us")};
}

Body parse_append(const Details& details) {
  Append append{.first = get_count(details, "first"),
                .prev_log_hash = get_digest(details, "prev").value_or(0)};
  for_each_item(details, "entries", [&](const json::value& item) {
    if (const Details* entry = item.if_object()) {
      append.entries.push_back(get_entry_id(*entry, "i", "t", "h"));
    }
  });
  const std::optional<std::uint64_t> full_count = get_uint(details, "entries_n");
  const json::array* listed = find_array(details, "entries");
  append.count = full_count.value_or(listed == nullptr ? 0 : listed->size());
  append.complete = !full_count && !append.entries.empty();
  return append;
}

Body parse_truncate(const Details& details) {
  return Truncate{.from = get_count(details, "from"),
                  .to = get_count(details, "old_last"),
                  .new_log_hash = get_digest(details, "new_tip").value_or(0)};
}

Body parse_persist(const Details& details) {
  return Persist{.last_entry = get_entry_id(details, "last", "last_term", "tip"),
                 .duration_us = get_duration_us(details, "us")};
}

Body parse_commit(const Details& details) {
  return Commit{.from = get_count(details, "from"),
                .to = get_entry_id(details, "to", "t", "h"),
                .by_quorum = get_string(details, "by") == "quorum",
                .by_leader = get_string(details, "by") == "leader"};
}

Body parse_apply(const Details& details) {
  Apply apply{.first = get_count(details, "first"),
              .last = get_count(details, "last"),
              .log_hashes = get_digests(details, "hs"),
              .state_hash = get_digest(details, "sm").value_or(0)};
  apply.complete = apply.last + 1 - apply.first == apply.log_hashes.size();
  return apply;
}

ConfigChange::Phase parse_config_phase(std::string_view name) {
  using Phase = ConfigChange::Phase;
  if (name == "appended") {
    return Phase::appended;
  }
  if (name == "committed") {
    return Phase::committed;
  }
  if (name == "rolled-back") {
    return Phase::rolled_back;
  }
  return Phase::other;
}

Body parse_config_change(const Details& details) {
  ConfigChange change{.index = get_count(details, "index"), .kind = get_name(details, "kind")};
  change.phase = parse_config_phase(get_string(details, "phase"));
  change.voters = get_voters(details);
  change.voter_names = get_names(details, "voters");
  change.learners = get_names(details, "learners");
  change.old_voters = get_names(details, "old_voters");
  return change;
}

Body parse_connection(const Details& details) {
  return PeerConnection{.peer = get_name(details, "peer"),
                        .state = get_name(details, "state"),
                        .error = parse_dial_error(get_string(details, "error_code"))};
}

// Parses a message ID such as "node0.1.42" (sender, incarnation, number). The sender's name may
// contain dots.
void parse_message_id(std::string_view id, MessageEvent& message) {
  const std::size_t last = id.rfind('.');
  const std::size_t middle =
      last == std::string_view::npos || last == 0 ? last : id.rfind('.', last - 1);
  if (last == std::string_view::npos || middle == std::string_view::npos) {
    return;
  }
  std::string_view incarnation = id.substr(middle + 1, last - middle - 1);
  std::string_view seq = id.substr(last + 1);
  message.sender = truncate_utf8(id.substr(0, middle), name_bytes_max);
  message.sender_incarnation = take_number<std::uint64_t>(incarnation).value_or(0);
  message.seq = take_number<std::uint64_t>(seq).value_or(0);
}

MessageEvent::Kind parse_message_kind(std::string_view name) {
  using Kind = MessageEvent::Kind;
  constexpr auto kinds = std::to_array<std::pair<std::string_view, Kind>>({
      {"AppendEntries", Kind::append},
      {"AppendEntriesReply", Kind::append_reply},
      {"RequestVote", Kind::vote},
      {"RequestVoteReply", Kind::vote_reply},
      {"PreVoteReply", Kind::pre_vote_reply},
      {"InstallSnapshot", Kind::snapshot},
  });
  for (const auto& [known_name, kind] : kinds) {
    if (name == known_name) {
      return kind;
    }
  }
  return Kind::other;
}

Body parse_message(const Details& details, bool received) {
  MessageEvent message{.received = received};
  parse_message_id(get_string(details, "id"), message);
  message.peer = get_name(details, received ? "from" : "to");
  message.pre_vote = get_bool(details, "pre");
  message.kind = parse_message_kind(get_string(details, "kind"));
  message.term = get_count(details, "mterm");
  message.prev_index = get_count(details, "prev_index");
  message.entry_count = get_count(details, "n");
  message.match = get_count(details, "match");
  message.accepted = get_bool(details, "ok");
  message.granted = get_bool(details, "granted");
  message.result = get_name(details, "verdict");
  return message;
}

Body parse_snapshot(const Details& details, bool installed) {
  if (find_field(details, "ok") != nullptr && !get_bool(details, "ok")) {
    return Other{};
  }
  return Snapshot{.last_entry = get_entry_id(details, "index", "term", "tip"),
                  .state_hash = get_digest(details, "sm"),
                  .installed = installed,
                  .kept_suffix = get_bool(details, "kept_suffix"),
                  .from = get_name(details, "from")};
}

// Returns the client's key. A long key is truncated and followed by its hash, so that keys with a
// common prefix remain distinct.
std::string get_key(const Details& details) {
  const std::string_view key = get_string(details, "key");
  if (key.size() <= id_bytes_max) {
    return std::string(key);
  }
  return fmt::format("{}...{:016x}", key.substr(0, id_bytes_max), digest_of(key).value);
}

// Returns the value as "LENGTH:TEXT", where LENGTH is its size before truncation.
std::string get_value(const Details& details) {
  const json::value* value = find_field(details, "val");
  const std::string_view text = get_string(details, "val");
  const std::uint64_t bytes = get_uint(details, "vlen").value_or(text.size());
  return value == nullptr && bytes == 0 ? std::string("0:") : fmt::format("{}:{}", bytes, text);
}

Body parse_invoke(const Details& details) {
  return Invoke{.clock = get_text(details, "clock", id_bytes_max),
                .op = get_text(details, "op", id_bytes_max),
                .kind = get_name(details, "kind"),
                .key = get_key(details),
                .value = get_value(details)};
}

Body parse_return(const Details& details) {
  return Return{.clock = get_text(details, "clock", id_bytes_max),
                .op = get_text(details, "op", id_bytes_max),
                .status = get_name(details, "status"),
                .value = get_value(details)};
}

Body parse_fault(const Details& details, bool begins) {
  FaultEvent fault{.begins = begins,
                   .id = get_name(details, "id"),
                   .kind = get_name(details, "kind"),
                   .nodes = get_names(details, "nodes")};
  if (const Details* params = find_object(details, "params")) {
    if (fault.nodes.empty() && !get_string(*params, "node").empty()) {
      fault.nodes.push_back(get_name(*params, "node"));
    }
    fault.peer = get_string(*params, "peer") == "*" ? "" : get_name(*params, "peer");
    fault.rpc = get_name(*params, "rpc");
    // A node writes its parameters as strings.
    std::string_view delay = get_string(*params, "delay_us");
    fault.delay_us = take_number<std::uint32_t>(delay).value_or(0);
  }
  return fault;
}

Body parse_violation(const Details& details) {
  return CheckViolation{.property = get_name(details, "property"),
                        .message = get_text(details, "message", text_bytes_max)};
}

struct EventParser {
  std::string_view type;
  Body (*parse)(const Details&);
};

constexpr std::array event_parsers = {
    EventParser{"msg.send",
                [](const Details& details) { return parse_message(details, /*received=*/false); }},
    EventParser{"msg.recv",
                [](const Details& details) { return parse_message(details, /*received=*/true); }},
    EventParser{"log.append", parse_append},
    EventParser{"log.persist", parse_persist},
    EventParser{"log.truncate", parse_truncate},
    EventParser{"commit", parse_commit},
    EventParser{"apply", parse_apply},
    EventParser{"node.start", parse_start},
    EventParser{"node.stop", parse_stop},
    EventParser{"log", parse_log},
    EventParser{"node.stall", parse_stall},
    EventParser{"node.stat", parse_stat},
    EventParser{"trace.gap", parse_gap},
    EventParser{"role.change", parse_role_change},
    EventParser{"leader.seen", parse_leader_seen},
    EventParser{"timer.fire", parse_timer},
    EventParser{"transfer", parse_transfer},
    EventParser{"vote", parse_vote},
    EventParser{"hs.persist", parse_hard_state},
    EventParser{"config.change", parse_config_change},
    EventParser{"peer.conn", parse_connection},
    EventParser{
        "snap.end",
        [](const Details& details) { return parse_snapshot(details, /*installed=*/false); }},
    EventParser{"snap.install",
                [](const Details& details) { return parse_snapshot(details, /*installed=*/true); }},
    EventParser{"op.invoke", parse_invoke},
    EventParser{"op.return", parse_return},
    EventParser{"fault.begin",
                [](const Details& details) { return parse_fault(details, /*begins=*/true); }},
    EventParser{"fault.end",
                [](const Details& details) { return parse_fault(details, /*begins=*/false); }},
    EventParser{"check.violation", parse_violation},
};

// The event types that a node emits only at trace level `full`.
constexpr std::array<std::string_view, 6> full_trace_types = {
    "msg.send", "msg.recv", "log.append", "log.persist", "apply", "progress"};

void parse_clocks(const json::object& line, Event& event) {
  std::optional<std::int64_t> logical_us;
  if (const json::array* hlc = find_array(line, "hlc"); hlc != nullptr && hlc->size() == 2) {
    logical_us = clamp_us(get_uint(&hlc->front()));
    event.hlc.counter = get_uint(&hlc->back()).value_or(0);
  }
  const std::optional<std::int64_t> wall_us = clamp_us(get_uint(line, "wall"));
  event.hlc.us = logical_us.value_or(wall_us.value_or(0));
  event.wall_us = wall_us ? wall_us : logical_us;
  event.recorded_us = clamp_us(get_uint(line, "at"));
  event.mono_us = clamp_us(get_uint(line, "mono"));
}

}  // namespace

std::string event_id(const Event& event) {
  return fmt::format("{}/{}/{}", event.node, event.incarnation, event.seq);
}

bool is_client_event(const Event& event) {
  return event.has_details &&
         (std::holds_alternative<Invoke>(event.body) || std::holds_alternative<Return>(event.body));
}

std::string stream_key(const Event& event) {
  return is_client_event(event) ? fmt::format("{}/{}", event.node, event.incarnation) : event.node;
}

Event parse_event(const json::object& line) {
  static const Details no_details;
  const Details* details = find_object(line, "d");
  Event event{.cluster_id = get_name(line, "run"),
              .node = get_name(line, "node"),
              .incarnation = get_count(line, "inc"),
              .seq = get_count(line, "seq"),
              .has_id = get_uint(line, "inc") && get_uint(line, "seq"),
              .type = get_name(line, "type"),
              .module = get_name(line, "mod"),
              .level = get_name(line, "lvl"),
              .caller = get_name(line, "loc"),
              .recorded_number = get_uint(line, "n"),
              .term = get_count(line, "term"),
              .is_excerpt = get_bool(line, "excerpt"),
              .has_details = details != nullptr};
  parse_clocks(line, event);
  const std::string_view type = event.type;
  event.implies_full_trace = std::ranges::contains(full_trace_types, type);
  const auto parser = std::ranges::find(event_parsers, type, &EventParser::type);
  if (parser != event_parsers.end()) {
    event.body = parser->parse(details == nullptr ? no_details : *details);
  }
  return event;
}

std::optional<Event> parse_event_text(std::string_view text) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(text, &storage);
  if (!value || !value->is_object()) {
    return std::nullopt;
  }
  return parse_event(value->get_object());
}

std::vector<std::string> get_names(const Details& details, std::string_view field) {
  std::vector<std::string> names;
  for_each_item(details, field, [&](const json::value& item) {
    if (const json::string* text = item.if_string(); text != nullptr && names.size() < names_max) {
      names.emplace_back(truncate_utf8(*text, name_bytes_max));
    }
  });
  return names;
}

}  // namespace graftd::viz

template struct graftd::LargeVariant<graftd::viz::Body::Variant>;
