#include "viz/explain/graftd.hpp"

#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace graftd::viz::explain {

namespace {

using RoleReason = timeline::RoleChanged::Reason;

MemberKey intern_node(std::string_view name, MemberNames& names) {
  return names.intern(MemberNames::Kind::id, name);
}

// Parses a field such as "node0,node1,node2".
std::vector<MemberKey> parse_node_list(std::string_view list, MemberNames& names) {
  std::vector<MemberKey> nodes;
  while (!list.empty()) {
    const std::size_t end = std::min(list.find(','), list.size());
    nodes.push_back(intern_node(list.substr(0, end), names));
    list.remove_prefix(std::min(end + 1, list.size()));
  }
  return nodes;
}

// Records that the node had no leader before `term`. `previous_leader` is the leader of the
// previous term, or 0 if unknown. `duration` is the logged length of the period without a leader,
// or empty.
void add_leader_lost(MemberKey previous_leader,
                     std::uint64_t term,
                     std::string_view duration,
                     ParsedLine& parsed) {
  LogRecord& record = parsed.add(RecordKind::following, 0, term > 0 ? term - 1 : 0);
  record.arg1 = previous_leader;
  record.when.from_us = -logformat::parse_duration_us(duration).value_or(0);
  // Short periods without a leader are not logged (cmd/node/log/operator_log.cpp).
  record.subtype =
      to_subtype(duration.empty() ? LeaderStatus::start_unknown : LeaderStatus::changed);
}

// Parses "elected leader" and "following leader".
void parse_leader(MemberKey leader,
                  logformat::Fields& fields,
                  MemberNames& names,
                  ParsedLine& parsed) {
  const std::uint64_t term = Scanner(fields["term"]).consume_number().value_or(0);
  const bool is_transfer = fields["reason"] == "transfer";
  parsed.add(RecordKind::serving);
  if (fields.has("previous_leader")) {
    const MemberKey previous_leader = intern_node(fields["previous_leader"], names);
    add_leader_lost(previous_leader, term, fields["leaderless_for"], parsed);
    if (is_transfer) {
      parsed.records.back().subtype = to_subtype(LeaderStatus::changed);
      parsed.add(RecordKind::transfer_requested, previous_leader);
    }
  }
  if (leader == parsed.self) {
    parsed.add(RecordKind::role_changed, 0, term).subtype = to_subtype(timeline::Role::candidate);
    for (const MemberKey voter : parse_node_list(fields["voted_by"], names)) {
      parsed.add(RecordKind::vote_reply_received, voter, term);
    }
    parsed.add(RecordKind::role_changed, 0, term).subtype = to_subtype(timeline::Role::leader);
  }
  parsed.add(RecordKind::following, leader, term);
}

// Parses "stepped down as leader".
void parse_step_down(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  constexpr std::array<std::pair<std::string_view, RoleReason>, 4> reasons = {{
      {"quorum-lost", RoleReason::quorum_lost},
      {"disk-stalled", RoleReason::disk_stalled},
      {"removed", RoleReason::removed},
      {"higher-term", RoleReason::higher_term},
  }};
  const std::string_view reason_text = fields["reason"];
  if (reason_text == "transfer") {
    parsed.add(RecordKind::transfer, intern_node(fields["successor"], names)).subtype =
        to_subtype(timeline::LeadershipTransfer::Phase::done);
  }
  for (const auto& [name, reason] : reasons) {
    if (reason_text == name) {
      parsed.add(RecordKind::quorum_lost).subtype = to_subtype(reason);
    }
  }
  parsed.add(RecordKind::role_changed).subtype = to_subtype(timeline::Role::follower);
  const bool is_orderly = reason_text == "transfer" || reason_text == "removed";
  parsed.add(RecordKind::following).subtype =
      to_subtype(is_orderly ? LeaderStatus::changed : LeaderStatus::start_unknown);
}

// Classifies the `error` field of a lost connection, which quotes the operating system.
timeline::Connection::Loss classify_graftd_connection_error(std::string_view error) {
  using Loss = timeline::Connection::Loss;
  const bool is_silent = error.find("timed out") != npos || error.find("unreachable") != npos ||
                         error.find("No route") != npos || error.find("silent") != npos;
  return error.find("Connection refused") != npos ? Loss::refused
         : is_silent                              ? Loss::timeout
                                                  : Loss::other;
}

// Adds a backdated connection loss. A node checks its peers once a second and logs a loss after it
// has lasted for a second, so the loss began one to two seconds before the line.
void add_peer_lost(MemberKey peer, timeline::Connection::Loss loss, ParsedLine& parsed) {
  LogRecord& record = parsed.add(RecordKind::connection_lost, peer);
  record.subtype = to_subtype(loss);
  record.source_was_running = true;
  record.when = {-2 * logformat::us_per_s, -logformat::us_per_s};
}

// Parses "member added", "member promoted" and "member removed".
void parse_member_change(RecordKind kind,
                         logformat::Fields& fields,
                         MemberNames& names,
                         ParsedLine& parsed) {
  parsed.add(kind, intern_node(fields["member"], names)).arg1 = fields["role"] == "learner" ? 1 : 0;
  if (fields.has("voters")) {
    LogRecord& record = parsed.add(RecordKind::voters);
    record.text = encode_keys(parse_node_list(fields["voters"], names));
    record.arg2 = 1;
  }
}

// Adds the start of a node that has no data yet. Such a node logs two start lines, and this is the
// first; "started graftd" follows.
void add_first_start(ParsedLine& parsed) {
  parsed.is_process_start = true;
  LogRecord& record = parsed.add(RecordKind::started);
  record.arg1 = 2;
  record.subtype = to_subtype(PriorData::none);
}

}  // namespace

void parse_graftd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed) {
  parsed.self = intern_node(line.source, names);
  const std::string_view message = line.message;
  logformat::Fields& fields = line.fields;
  if (message == "started graftd") {
    parsed.is_process_start = true;
    parsed.version = fields["version"];
    LogRecord& record = parsed.add(RecordKind::started);
    record.arg1 = 1;
    const std::string_view mode = fields["mode"];
    record.subtype =
        to_subtype(mode == "bootstrap" || mode == "join" ? PriorData::none : PriorData::present);
    if (mode == "bootstrap") {
      parsed.add(RecordKind::voters).text = encode_keys({parsed.self});
    }
  } else if (message == "looking for a cluster to join") {
    add_first_start(parsed);
  } else if (message == "no leader; writes are unavailable on this node") {
    add_leader_lost(0, 0, fields["duration"], parsed);
  } else if (message == "shutting down") {
    parsed.add(RecordKind::exited).subtype = to_subtype(timeline::Exited::Reason::requested);
  } else if (message == "reloading the state from disk") {
    LogRecord& record = parsed.add(RecordKind::exited);
    record.subtype = to_subtype(timeline::Exited::Reason::requested);
    record.arg1 = to_subtype(timeline::Exited::Request::reload);
  } else if (timeline::parse_fault_message(message, "")) {
    parsed.add(RecordKind::fault).text = message;
  } else if (message == "stopped" && fields["exit_code"] != "0") {
    LogRecord& record = parsed.add(RecordKind::exited);
    record.subtype = to_subtype(timeline::Exited::Reason::failed);
    record.text = "exit code " + std::string(fields["exit_code"]);
  } else if (message == "elected leader") {
    parse_leader(parsed.self, fields, names, parsed);
  } else if (message == "following leader") {
    parse_leader(intern_node(fields["leader"], names), fields, names, parsed);
  } else if (message == "stepped down as leader") {
    parse_step_down(fields, names, parsed);
  } else if (message == "lost connection to peer") {
    add_peer_lost(intern_node(fields["peer"], names),
                  classify_graftd_connection_error(fields["error"]),
                  parsed);
  } else if (message == "peer is connected but not responding") {
    add_peer_lost(intern_node(fields["peer"], names), timeline::Connection::Loss::timeout, parsed);
  } else if (message == "peer is reachable again" || message == "connected to peer") {
    parsed.add(RecordKind::connected, intern_node(fields["peer"], names)).arg1 =
        message == "peer is reachable again" ? 1 : 0;
  } else if (message == "member added") {
    parse_member_change(RecordKind::member_added, fields, names, parsed);
  } else if (message == "member promoted") {
    parse_member_change(RecordKind::member_promoted, fields, names, parsed);
  } else if (message == "member removed") {
    parse_member_change(RecordKind::member_removed, fields, names, parsed);
  }
}

}  // namespace graftd::viz::explain
