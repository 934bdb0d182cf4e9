#include "viz/event.hpp"

#include "viz/json_value.hpp"

#include <boost/json/array.hpp>
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>

namespace graftd::viz::check {
namespace {

namespace json = boost::json;

using Details = json::object;

// Longer lists and names come from a malicious or broken source and are truncated.
constexpr std::size_t items_max = 4096;
constexpr std::size_t name_bytes_max = 256;

std::string get_name(const Details& details, std::string_view field) {
  return std::string(get_string(details, field).substr(0, name_bytes_max));
}

std::uint64_t get_count(const Details& details, std::string_view field) {
  return get_uint(details, field).value_or(0);
}

std::optional<std::uint64_t> parse_digest(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value)
                                                                  : std::nullopt;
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

std::vector<std::string> get_names(const Details& details, std::string_view field) {
  std::vector<std::string> names;
  for_each_item(details, field, [&](const json::value& item) {
    if (const json::string* text = item.if_string()) {
      names.emplace_back(std::string_view(text->data(), text->size()).substr(0, name_bytes_max));
    }
  });
  return names;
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
  Start start{.storage_id = get_digest(details, "dir").value_or(0)};
  if (const std::string_view trace = get_string(details, "trace"); !trace.empty()) {
    start.full_trace = trace == "full";
  }
  if (const Details* config = find_object(details, "config")) {
    start.voters = get_voters(*config);
    start.config_index = get_count(*config, "index");
  }
  if (const Details* params = find_object(details, "params")) {
    start.previous_incarnation = get_count(*params, "previous_start");
  }
  if (const Details* restored = find_object(details, "restored")) {
    start.term = get_count(*restored, "term");
    start.voted_for = get_name(*restored, "voted_for");
    start.last_entry = get_entry_id(*restored, "last", "last_term", "tip");
    if (get_count(*restored, "snap_index") != 0) {
      start.snapshot = get_entry_id(*restored, "snap_index", "snap_term", "snap_tip");
    }
  }
  return start;
}

Body parse_stat(const Details& details) {
  return Stat{.applied = get_count(details, "applied"),
              .last_index = get_count(details, "last"),
              .log_hash = get_digest(details, "tip"),
              .state_hash = get_digest(details, "sm")};
}

Body parse_role_change(const Details& details) {
  return RoleChange{.to = get_name(details, "to"),
                    .last_entry = get_entry_id(details, "last", "last_term", "tip"),
                    .votes = get_names(details, "votes"),
                    .config_index = get_uint(details, "config_index")};
}

Body parse_vote(const Details& details) {
  return VoteCast{.candidate = get_name(details, "for"),
                  .term = get_count(details, "term"),
                  .granted = get_bool(details, "granted"),
                  .pre_vote = get_bool(details, "pre")};
}

Body parse_append(const Details& details) {
  Append append{.first = get_count(details, "first"),
                .prev_log_hash = get_digest(details, "prev").value_or(0)};
  for_each_item(details, "entries", [&](const json::value& item) {
    if (const Details* entry = item.if_object()) {
      append.entries.push_back(get_entry_id(*entry, "i", "t", "h"));
    }
  });
  append.complete = !get_uint(details, "entries_n") && !append.entries.empty();
  return append;
}

Body parse_apply(const Details& details) {
  Apply apply{.first = get_count(details, "first"),
              .last = get_count(details, "last"),
              .log_hashes = get_digests(details, "hs"),
              .state_hash = get_digest(details, "sm").value_or(0)};
  apply.complete = apply.last + 1 - apply.first == apply.log_hashes.size();
  return apply;
}

Body parse_config_change(const Details& details) {
  using Phase = ConfigChange::Phase;
  ConfigChange change{.index = get_count(details, "index"), .kind = get_name(details, "kind")};
  const std::string_view phase = get_string(details, "phase");
  change.phase = phase == "appended"      ? Phase::appended
                 : phase == "committed"   ? Phase::committed
                 : phase == "rolled-back" ? Phase::rolled_back
                                          : Phase::other;
  change.voters = get_voters(details);
  change.old_voters = get_names(details, "old_voters");
  return change;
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
  const auto parse_number = [](std::string_view text) {
    std::uint64_t value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
  };
  message.sender = id.substr(0, std::min(middle, name_bytes_max));
  message.sender_incarnation = parse_number(id.substr(middle + 1, last - middle - 1));
  message.seq = parse_number(id.substr(last + 1));
}

MessageEvent parse_message(const Details& details, bool received) {
  using Kind = MessageEvent::Kind;
  MessageEvent message{.received = received};
  parse_message_id(get_string(details, "id"), message);
  message.peer = get_name(details, received ? "from" : "to");
  const std::string_view kind = get_string(details, "kind");
  message.pre_vote = get_bool(details, "pre");
  message.kind = kind == "AppendEntries"        ? Kind::append
                 : kind == "AppendEntriesReply" ? Kind::append_reply
                 : kind == "RequestVote"        ? Kind::vote
                 : kind == "RequestVoteReply"   ? Kind::vote_reply
                                                : Kind::other;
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
                  .kept_suffix = get_bool(details, "kept_suffix")};
}

// Returns the client's key. A long key is truncated and followed by its hash, so that keys with a
// common prefix remain distinct.
std::string get_key(const Details& details) {
  const std::string_view key = get_string(details, "key");
  if (key.size() <= name_bytes_max) {
    return std::string(key);
  }
  return fmt::format(
      "{}...{:016x}", key.substr(0, name_bytes_max), std::hash<std::string_view>()(key));
}

// Returns the value as "LENGTH:TEXT", where LENGTH is its size before truncation.
std::string get_value(const Details& details) {
  const json::value* value = find_field(details, "val");
  const std::string_view text = get_string(details, "val");
  const std::uint64_t bytes = get_uint(details, "vlen").value_or(text.size());
  return value == nullptr && bytes == 0 ? std::string("0:") : fmt::format("{}:{}", bytes, text);
}

struct EventParser {
  std::string_view type;
  Body (*parse)(const Details&);
};

constexpr std::array event_parsers = {
    EventParser{"msg.send",
                [](const Details& details) -> Body { return parse_message(details, false); }},
    EventParser{"msg.recv",
                [](const Details& details) -> Body { return parse_message(details, true); }},
    EventParser{"log.append", parse_append},
    EventParser{"log.persist",
                [](const Details& details) -> Body {
                  return Persist{get_entry_id(details, "last", "last_term", "tip")};
                }},
    EventParser{"commit",
                [](const Details& details) -> Body {
                  return Commit{.from = get_count(details, "from"),
                                .to = get_entry_id(details, "to", "t", "h"),
                                .by_quorum = get_string(details, "by") == "quorum",
                                .by_leader = get_string(details, "by") == "leader"};
                }},
    EventParser{"apply", parse_apply},
    EventParser{"log.truncate",
                [](const Details& details) -> Body {
                  return Truncate{get_count(details, "from"),
                                  get_digest(details, "new_tip").value_or(0)};
                }},
    EventParser{"node.start", parse_start},
    EventParser{"trace.gap",
                [](const Details& details) -> Body {
                  return Gap{get_count(details, "from"), get_count(details, "to")};
                }},
    EventParser{"node.stat", parse_stat},
    EventParser{"role.change", parse_role_change},
    EventParser{"vote", parse_vote},
    EventParser{"hs.persist",
                [](const Details& details) -> Body {
                  return HardState{get_count(details, "term"), get_name(details, "voted_for")};
                }},
    EventParser{"config.change", parse_config_change},
    EventParser{"snap.end", [](const Details& details) { return parse_snapshot(details, false); }},
    EventParser{"snap.install",
                [](const Details& details) { return parse_snapshot(details, true); }},
    EventParser{"op.invoke",
                [](const Details& details) -> Body {
                  return Invoke{get_name(details, "clock"),
                                get_name(details, "op"),
                                get_name(details, "kind"),
                                get_key(details),
                                get_value(details)};
                }},
    EventParser{"op.return",
                [](const Details& details) -> Body {
                  return Return{get_name(details, "clock"),
                                get_name(details, "op"),
                                get_name(details, "status"),
                                get_value(details)};
                }},
};

// The event types that a node emits only at trace level `full`.
constexpr std::array<std::string_view, 6> full_trace_types = {
    "msg.send", "msg.recv", "log.append", "log.persist", "apply", "progress"};

}  // namespace

std::string event_id(const Event& event) {
  return fmt::format("{}/{}/{}", event.node, event.incarnation, event.seq);
}

bool is_client_event(const Event& event) {
  return std::holds_alternative<Invoke>(event.body) || std::holds_alternative<Return>(event.body);
}

std::string stream_key(const Event& event) {
  return is_client_event(event) ? fmt::format("{}/{}", event.node, event.incarnation) : event.node;
}

std::optional<Event> parse_event(const json::object& line) {
  Event event{.cluster_id = get_name(line, "run"),
              .node = get_name(line, "node"),
              .incarnation = get_count(line, "inc"),
              .seq = get_count(line, "seq")};
  if (event.seq == 0) {
    return std::nullopt;
  }
  if (const json::array* hlc = find_array(line, "hlc"); hlc != nullptr && hlc->size() == 2) {
    event.hlc = {static_cast<std::int64_t>(get_uint(&(*hlc)[0]).value_or(0)),
                 get_uint(&(*hlc)[1]).value_or(0)};
  } else {
    event.hlc.us = static_cast<std::int64_t>(get_count(line, "wall"));
  }
  if (const auto mono = get_uint(line, "mono")) {
    event.mono_us = static_cast<std::int64_t>(*mono);
  }
  event.term = get_count(line, "term");
  event.is_excerpt = get_bool(line, "excerpt");
  const std::string_view type = get_string(line, "type");
  event.implies_full_trace =
      std::find(full_trace_types.begin(), full_trace_types.end(), type) != full_trace_types.end();
  const auto parser =
      std::find_if(event_parsers.begin(), event_parsers.end(), [&](const EventParser& candidate) {
        return candidate.type == type;
      });
  const Details* details = find_object(line, "d");
  if (parser != event_parsers.end() && details != nullptr) {
    event.body = parser->parse(*details);
  }
  return event;
}

}  // namespace graftd::viz::check
