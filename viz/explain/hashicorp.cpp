#include "viz/explain/hashicorp.hpp"

#include "viz/ingest/hashicorp_format.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace graftd::viz::explain {

namespace {

using Message = ingest::HashicorpMessage;
using RejectReason = timeline::VoteCast::RejectReason;
using Role = timeline::Role;

std::uint64_t number_or_zero(std::string_view text) {
  return Scanner(text).consume_number().value_or(0);
}

std::string_view field_or_fallback(logformat::Fields& fields,
                                   std::string_view name,
                                   std::string_view fallback) {
  const std::string_view value = fields[name];
  return value.empty() ? fields[fallback] : value;
}

// Returns true for an address that does not identify one server: a listen address such as
// "[::]:8201", or a redacted address such as "x.x.x.x:4647".
bool is_wildcard_address(std::string_view server) {
  const std::size_t port = server.rfind(':');
  return port != std::string_view::npos &&
         server.substr(0, port).find_first_not_of("0.:[]xX*") == std::string_view::npos;
}

MemberKey intern_server(MemberNames::Kind kind, std::string_view server, MemberNames& names) {
  return is_wildcard_address(server) ? 0 : names.intern(kind, server);
}

// Sets parsed.self from a value such as "Node at 10.0.0.1:8300 [Leader]", which describes the
// logging server.
void parse_self_address(std::string_view node, MemberNames& names, ParsedLine& parsed) {
  parsed.self =
      intern_server(MemberNames::Kind::address, text_between(node, "Node at ", " ["), names);
}

// Returns the key for a server's node name. Consul and Nomad refer to servers by name, whereas the
// Raft library uses IDs and addresses.
MemberKey intern_name(std::string_view name, MemberNames& names) {
  const MemberKey key = names.intern(MemberNames::Kind::log_segment, name);
  names.add_name(key, MemberNames::NameRank::member_name, name);
  return key;
}

// Returns the key of `server`, or 0 if it has none, and records that its ID and its address belong
// to one member.
MemberKey register_server(const ingest::HashicorpServer& server, MemberNames& names) {
  const MemberKey id = intern_server(MemberNames::Kind::id, server.id, names);
  const MemberKey address = intern_server(MemberNames::Kind::address, server.address, names);
  names.merge(id, address);
  return id == 0 ? address : id;
}

MemberKey parse_server(std::string_view text, MemberNames& names) {
  return register_server(ingest::parse_hashicorp_server(text), names);
}

void add_voters(std::string_view list, MemberNames& names, ParsedLine& parsed) {
  std::vector<MemberKey> voters;
  for (const ingest::HashicorpServer& server : ingest::parse_hashicorp_servers(list)) {
    if (const MemberKey key = register_server(server, names); key != 0 && server.voter) {
      voters.push_back(key);
    }
  }
  if (!voters.empty()) {
    parsed.add(RecordKind::voters).text = encode_keys(voters);
  }
}

void parse_initial_configuration(logformat::Fields& fields,
                                 MemberNames& names,
                                 ParsedLine& parsed) {
  parsed.is_process_start = true;
  LogRecord& record = parsed.add(RecordKind::started);
  record.arg1 = 1;
  // Entry 1 bootstraps the cluster and is written before this line. A restarted server may have no
  // later configuration either, so index 1 does not show whether the server had data.
  const std::uint64_t index = number_or_zero(fields["index"]);
  record.subtype = to_subtype(index > 1    ? PriorData::present
                              : index == 1 ? PriorData::unknown
                                           : PriorData::none);
  add_voters(fields["servers"], names, parsed);
}

void parse_entering_follower(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parse_self_address(fields["follower"], names, parsed);
  parsed.add(RecordKind::role_changed).subtype = to_subtype(Role::follower);
  if (!fields.has("leader") && !fields.has("leader-address")) {
    return;  // Until 2016 the line did not say whether there is a leader.
  }
  const std::string_view by_id = field_or_fallback(fields, "leader-id", "leader-address");
  const std::string_view leader = by_id.empty() ? fields["leader"] : by_id;
  const MemberKey key = parse_server(leader, names);
  if (key != 0 || leader.empty()) {
    parsed.add(RecordKind::following, key);
  }
}

void add_following(MemberKey leader, LeaderStatus status, ParsedLine& parsed) {
  parsed.add(RecordKind::following, leader).subtype = to_subtype(status);
}

void parse_entering_candidate(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parse_self_address(fields["node"], names, parsed);
  parsed.add(RecordKind::role_changed, 0, number_or_zero(fields["term"])).subtype =
      to_subtype(Role::candidate);
}

void parse_entering_leader(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parse_self_address(fields["leader"], names, parsed);
  parsed.add(RecordKind::role_changed).subtype = to_subtype(Role::leader);
}

void parse_heartbeat_timeout(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const std::string_view leader = field_or_fallback(fields, "last-leader-id", "last-leader-addr");
  add_following(0, LeaderStatus::timed_out, parsed);
  parsed.records.back().arg1 = parse_server(leader.empty() ? fields["last-leader"] : leader, names);
}

// A new leader logs this line for every other server, which reveals the cluster's members.
void parse_replication_started(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.peers.push_back(parse_server(fields["peer"], names));
}

// A candidate's first vote is its own, so a tally of 1 identifies the logging server.
void parse_vote_granted(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const MemberKey from = parse_server(fields["from"], names);
  if (from == 0) {
    return;
  }
  const std::string_view term = fields["term"];
  parsed.add(RecordKind::vote_reply_received, from, number_or_zero(term));
  if (fields["tally"] == "1" || term.ends_with("Tally: 1")) {
    parsed.self = from;
  }
}

// Parses a duration such as "507.8ms", or a number of nanoseconds as in JSON logs. Returns 0 if the
// text is invalid.
std::int64_t parse_hclog_duration_us(std::string_view text) {
  const bool is_number = text.find_first_not_of("0123456789") == std::string_view::npos;
  return is_number ? static_cast<std::int64_t>(number_or_zero(text) / 1000)
                   : logformat::parse_duration_us(text).value_or(0);
}

void parse_contact_failed(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  LogRecord& record =
      parsed.add(RecordKind::connection_lost, parse_server(fields["server-id"], names));
  record.subtype = to_subtype(timeline::Connection::Loss::timeout);
  record.when.from_us = -std::max<std::int64_t>(parse_hclog_duration_us(fields["time"]), 0);
  record.arg1 = 1;  // Only a leader logs this line.
  record.source_was_running = true;
}

void parse_rpc_failure(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const auto loss = classify_connection_error(fields["error"]);
  const MemberKey peer = parse_server(field_or_fallback(fields, "peer", "target"), names);
  if (loss && peer != 0) {
    LogRecord& record = parsed.add(RecordKind::connection_lost, peer);
    // A reset during RequestVote does not prove that the peer exited: the candidate may have been
    // partitioned, and the peer may have dropped the old connection in the meantime.
    const bool is_stale = fields.has("target") && *loss == timeline::Connection::Loss::reset;
    record.subtype = to_subtype(is_stale ? timeline::Connection::Loss::other : *loss);
    record.arg2 = fields["error"].find("dial ") == std::string_view::npos ? 1 : 0;
    record.source_was_running = true;
  }
}

void parse_pipelining(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::connected, parse_server(fields["peer"], names));
}

void parse_newer_term(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::higher_term, parse_server(fields["peer"], names));
}

void add_vote_rejection(MemberKey candidate,
                        RejectReason reason,
                        std::uint64_t missing_entries,
                        ParsedLine& parsed) {
  if (candidate != 0) {
    LogRecord& record = parsed.add(RecordKind::vote, candidate);
    record.subtype = to_subtype(reason);
    record.arg1 = missing_entries;
  }
}

void parse_rejected_has_leader(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_vote_rejection(parse_server(fields["from"], names), RejectReason::leader_alive, 0, parsed);
  if (const MemberKey leader =
          parse_server(field_or_fallback(fields, "leader-id", "leader"), names);
      leader != 0) {
    add_following(leader, LeaderStatus::unchanged, parsed);
  }
}

// Before 2020 the message ended with "(VOTER_INDEX, CANDIDATE_INDEX)", which becomes the field
// "indexes".
void parse_rejected_last_index(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  Scanner indexes(fields["indexes"]);
  std::uint64_t voter_index = number_or_zero(fields["last-index"]);
  std::uint64_t candidate_index = number_or_zero(fields["last-candidate-index"]);
  if (const auto first = indexes.consume_number()) {
    voter_index = *first;
    candidate_index =
        indexes.consume(", ") ? indexes.consume_number().value_or(voter_index) : voter_index;
  }
  add_vote_rejection(parse_server(fields["candidate"], names),
                     RejectReason::log_behind,
                     voter_index > candidate_index ? voter_index - candidate_index : 0,
                     parsed);
}

void parse_rejected_last_term(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_vote_rejection(parse_server(fields["candidate"], names), RejectReason::log_behind, 0, parsed);
}

// The field "command" is a name or its numeric value. Before 2020 the message contained "AddStaging
// (ID, ADDRESS)" instead, which becomes the field "change".
void parse_configuration_change(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const std::string_view change = fields["change"];
  const std::string_view command = change.empty() ? fields["command"] : change;
  std::string_view server = fields["server-id"];
  if (server.empty()) {
    server = text_between(change, "(", ",");
  }
  const MemberKey member = parse_server(server, names);
  names.merge(member, parse_server(fields["server-addr"], names));
  add_voters(fields["servers"], names, parsed);
  constexpr std::string_view add_nonvoter = "1";
  constexpr std::string_view remove_server = "3";
  const bool is_removal = command.starts_with("RemoveServer") || command == remove_server;
  const bool is_nonvoter = command.starts_with("AddNonvoter") || command == add_nonvoter;
  if (command.starts_with("Add") || command == "0" || is_nonvoter) {
    parsed.add(RecordKind::member_added, member).arg1 = is_nonvoter ? 1 : 0;
  } else if (is_removal) {
    parsed.add(RecordKind::member_removed, member);
  }
}

void parse_log_truncation(logformat::Fields& fields, MemberNames&, ParsedLine& parsed) {
  LogRecord& record = parsed.add(RecordKind::log_truncated);
  record.arg1 = number_or_zero(fields["from"]);
  const std::uint64_t last = number_or_zero(fields["to"]);
  record.arg2 = last >= record.arg1 ? last - record.arg1 + 1 : 0;
}

void parse_new_leader(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_following(intern_name(fields["payload"], names), LeaderStatus::announced, parsed);
}

// Links a server's name to its address, from a value such as "consul-2 (Addr: tcp/10.0.0.2:8300)
// (DC: dc1)".
void parse_adding_server(logformat::Fields& fields, MemberNames& names, ParsedLine&) {
  const std::string_view server = fields["server"];
  std::string_view address = text_between(server, " (Addr: ", ")");
  address.remove_prefix(std::min(address.find('/') + 1, address.size()));
  names.merge(intern_server(MemberNames::Kind::address, address, names),
              intern_name(server.substr(0, server.find(" (")), names));
}

// Only terminating signals count; SIGHUP makes these programs reload their configuration. Before
// 2020 the signal name had leading spaces.
void parse_signal(logformat::Fields& fields, MemberNames&, ParsedLine& parsed) {
  const std::string_view signal = fields["signal"];
  if (signal.ends_with("terminated") || signal.ends_with("interrupt") || signal.ends_with("quit")) {
    parsed.add(RecordKind::exited).subtype = to_subtype(timeline::Exited::Reason::requested);
  }
}

template <timeline::Exited::Request Request>
void parse_shutdown(logformat::Fields&, MemberNames&, ParsedLine& parsed) {
  parsed.add(RecordKind::exited).subtype = to_subtype(timeline::Exited::Reason::requested);
  parsed.records.back().arg1 = to_subtype(Request);
}

using FieldParser = void (*)(logformat::Fields&, MemberNames&, ParsedLine&);

// Returns the function that extracts the records of `message`, or null if the message has none.
FieldParser parser_for(Message message) {
  switch (message) {
    case Message::initial_configuration:
      return parse_initial_configuration;
    case Message::entering_follower:
      return parse_entering_follower;
    case Message::entering_candidate:
      return parse_entering_candidate;
    case Message::entering_leader:
      return parse_entering_leader;
    case Message::heartbeat_timeout:
      return parse_heartbeat_timeout;
    case Message::vote_granted:
      return parse_vote_granted;
    case Message::contact_failed:
      return parse_contact_failed;
    case Message::quorum_lost:
      return [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
        parsed.add(RecordKind::quorum_lost);
      };
    case Message::step_down_requested:
      return [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
        parsed.add(RecordKind::transfer).subtype =
            to_subtype(timeline::LeadershipTransfer::Phase::done);
      };
    case Message::heartbeat_failed:
    case Message::append_entries_failed:
    case Message::request_vote_failed:
      return parse_rpc_failure;
    case Message::pipelining:
      return parse_pipelining;
    case Message::replication_started:
      return parse_replication_started;
    case Message::peer_has_newer_term:
      return parse_newer_term;
    case Message::vote_rejected_has_leader:
      return parse_rejected_has_leader;
    case Message::vote_rejected_last_index:
      return parse_rejected_last_index;
    case Message::vote_rejected_last_term:
      return parse_rejected_last_term;
    case Message::updating_configuration:
      return parse_configuration_change;
    case Message::clearing_log_suffix:
      return parse_log_truncation;
    case Message::snapshot_installed:
      return [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
        parsed.add(RecordKind::snapshot_installed);
      };
    case Message::new_leader_elected:
      return parse_new_leader;
    case Message::adding_server:
      return parse_adding_server;
    case Message::caught_signal:
      return parse_signal;
    case Message::shutting_down:
    case Message::exited:
      return parse_shutdown<timeline::Exited::Request::stop>;
    case Message::vault_sealed:  // Vault's last line; a sealed server no longer takes part.
      return parse_shutdown<timeline::Exited::Request::seal>;
    case Message::vault_initialized:
      return parse_shutdown<timeline::Exited::Request::initialize>;
    default:
      return nullptr;
  }
}

// Returns the product that logs under the logger name `module`, or an empty string if it is
// unknown.
std::string_view program_for_module(std::string_view module) {
  if (module.starts_with("agent.server") || module.starts_with("consul")) {
    return "Consul";
  }
  if (module.starts_with("nomad")) {
    return "Nomad";
  }
  return module == "storage.raft" || module == "core" ? "Vault" : "";
}

// The pattern of a message from before 2020, such as "Failed to contact A in 630ms". The text
// between `prefix` and `separator` becomes `first_field`, and the text after `separator` becomes
// `second_field`.
struct LegacyPattern {
  std::string_view prefix;
  std::string_view separator;  // If empty, the first field extends to the end of the message.
  Message message;
  std::string_view first_field;
  std::string_view second_field;
};

constexpr std::array<LegacyPattern, 27> legacy_patterns = {{
    {"Heartbeat timeout from \"",
     "\" reached, starting election",
     Message::heartbeat_timeout,
     "last-leader",
     {}},
    {"Heartbeat timeout reached", {}, Message::heartbeat_timeout, {}, {}},
    {"Election timeout reached, restarting", {}, Message::election_timeout, {}, {}},
    {"Election won. Tally: ", {}, Message::election_won, "tally", {}},
    {"Vote granted from ", " in term ", Message::vote_granted, "from", "term"},
    {"Vote granted from ", ". Tally: ", Message::vote_granted, "from", "tally"},
    {"Failed to contact quorum", {}, Message::quorum_lost, {}, {}},
    {"Failed to contact ", " in ", Message::contact_failed, "server-id", "time"},
    {"Failed to heartbeat to ", ": ", Message::heartbeat_failed, "peer", "error"},
    {"Failed to AppendEntries to {", "}: ", Message::append_entries_failed, "peer", "error"},
    {"Failed to AppendEntries to ", ": ", Message::append_entries_failed, "peer", "error"},
    {"Failed to make RequestVote RPC to {", "}: ", Message::request_vote_failed, "target", "error"},
    {"Failed to make RequestVote RPC to ", ": ", Message::request_vote_failed, "target", "error"},
    {"Rejecting vote request from ",
     " since we have a leader: ",
     Message::vote_rejected_has_leader,
     "from",
     "leader"},
    {"Rejecting vote request from ",
     " since our last index is greater (",
     Message::vote_rejected_last_index,
     "candidate",
     "indexes"},
    {"Rejecting vote request from ",
     " since our last term is greater (",
     Message::vote_rejected_last_term,
     "candidate",
     "terms"},
    {"Rejecting vote from ",
     " since we have a leader: ",
     Message::vote_rejected_has_leader,
     "from",
     "leader"},
    {"Rejecting vote from ",
     " since our last index is greater (",
     Message::vote_rejected_last_index,
     "candidate",
     "indexes"},
    {"Rejecting vote from ",
     " since our last term is greater (",
     Message::vote_rejected_last_term,
     "candidate",
     "terms"},
    {"peer ", " has newer term", Message::peer_has_newer_term, "peer", {}},
    {"pipelining replication to peer ", {}, Message::pipelining, "peer", {}},
    {"Added peer ", ", starting", Message::replication_started, "peer", {}},
    {"Initial configuration (index=", "): ", Message::initial_configuration, "index", "servers"},
    {"Clearing log suffix from ", " to ", Message::clearing_log_suffix, "from", "to"},
    {"New leader elected: ", {}, Message::new_leader_elected, "payload", {}},
    {"Caught signal:", {}, Message::caught_signal, "signal", {}},
    {"Updating configuration with ", " to ", Message::updating_configuration, "change", "servers"},
}};

// Rewrites a message such as `Node at A [Follower] entering Follower state (Leader: "B")` to the
// current message and fields. Returns false for other messages.
bool convert_legacy_role_message(logformat::Line& line) {
  constexpr std::string_view in_term = " in term ";
  constexpr std::string_view leader = "(Leader: \"";

  struct RolePattern {
    std::string_view marker;
    Message message;
    std::string_view node_field;
  };

  constexpr std::array<RolePattern, 3> roles = {
      {{"] entering Follower state", Message::entering_follower, "follower"},
       {"] entering Candidate state", Message::entering_candidate, "node"},
       {"] entering Leader state", Message::entering_leader, "leader"}}};
  const std::string_view text = line.message;
  for (const auto& [marker, message, node] : roles) {
    const std::size_t pos = text.find(marker);
    if (pos == std::string_view::npos || !text.starts_with("Node at ")) {
      continue;
    }
    line.message = ingest::hashicorp_message_text(message);
    line.fields.add(node, text.substr(0, pos + 1));
    const std::size_t term = text.find(in_term);
    if (term != std::string_view::npos) {
      line.fields.add("term", text.substr(term + in_term.size()));
    }
    if (text.find(leader) != std::string_view::npos) {
      line.fields.add("leader-address", text_between(text, leader, "\")"));
    }
    return true;
  }
  return false;
}

// Before 2020 the library logged sentences, such as `Heartbeat timeout from "A" reached, starting
// election`. Rewrites such a line to the current message and fields.
void convert_legacy_message(logformat::Line& line) {
  if (convert_legacy_role_message(line)) {
    return;
  }
  for (const LegacyPattern& pattern : legacy_patterns) {
    const std::string_view text = line.message;
    if (!text.starts_with(pattern.prefix)) {
      continue;
    }
    const std::string_view rest = text.substr(pattern.prefix.size());
    const std::size_t end = pattern.separator.empty() ? rest.size() : rest.find(pattern.separator);
    if (end == std::string_view::npos) {
      continue;
    }
    line.message = ingest::hashicorp_message_text(pattern.message);
    line.fields.add(pattern.first_field, rest.substr(0, end));
    line.fields.add(pattern.second_field,
                    rest.substr(std::min(end + pattern.separator.size(), rest.size())));
    return;
  }
}

}  // namespace

void parse_hashicorp_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed) {
  // In 2019 Nomad repeated the library's name in the message: "nomad: raft: Election won".
  constexpr std::string_view library_prefix = "raft: ";
  if (line.message.starts_with(library_prefix)) {
    line.message.remove_prefix(library_prefix.size());
  }
  if (line.fields.size() == 0) {
    convert_legacy_message(line);
  }
  if (const FieldParser parse = parser_for(ingest::parse_hashicorp_message(line.message))) {
    parse(line.fields, names, parsed);
  }
  parsed.needs_inference = true;
  for (LogRecord& record : parsed.records) {
    record.needs_inference = true;
  }
  parsed.program = program_for_module(line.module);
}

}  // namespace graftd::viz::explain
