#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <string>
#include <string_view>
#include <unordered_map>

// Parses the etcd server's JSON (zap) log lines, which are identified by their "msg" field.

namespace graftd::viz::explain {

namespace {

using Phase = timeline::LeadershipTransfer::Phase;
using ExitReason = timeline::Exited::Reason;

std::int64_t duration_us_or_zero(std::string_view text) {
  return logformat::parse_duration_us(text).value_or(0);
}

// Learns member names from a list such as "node0=http://127.0.0.1:2380,node1=http://...", which
// also names the members whose logs are missing.
void parse_initial_cluster(std::string_view list, MemberNames& names) {
  while (!list.empty()) {
    const std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    const std::size_t equals = item.find('=');
    if (equals != std::string_view::npos) {
      names.add_name(names.intern(MemberNames::Kind::address, item.substr(equals + 1)),
                     MemberNames::NameRank::member_name,
                     item.substr(0, equals));
    }
  }
}

void parse_start(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.is_process_start = true;
  parsed.program = "etcd";
  parsed.version = fields["etcd-version"];
  parsed.self_name = fields["name"];
  const std::string_view initialized = fields["member-initialized"];
  LogRecord& record = parsed.add(RecordKind::started);
  record.arg1 = 1;
  record.subtype = to_subtype(initialized == "true"    ? PriorData::present
                              : initialized == "false" ? PriorData::none
                                                       : PriorData::unknown);
  parse_initial_cluster(fields["initial-cluster"], names);
}

void parse_published(logformat::Fields& fields, MemberNames&, ParsedLine& parsed) {
  parsed.self_name = text_between(fields["local-member-attributes"], "{Name:", " ClientURLs:");
  parsed.add(RecordKind::serving);
}

void parse_lost_stream(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_connection_loss(fields["remote-peer-id"], fields["error"], names, parsed);
}

void parse_peer_inactive(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_connection_loss(fields["peer-id"], fields["error"], names, parsed);
}

void parse_peer_active(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::connected, intern_id(names, fields["peer-id"]));
}

void parse_probe_failure(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const std::string_view peer = fields["remote-peer-id"];
  add_probe_failure(
      peer.empty() ? fields["remote-member-id"] : peer, fields["error"], names, parsed);
}

void parse_clock_drift(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  add_duration_record(RecordKind::clock_ahead,
                      intern_id(names, fields["remote-peer-id"]),
                      duration_us_or_zero(fields["clock-drift"]),
                      0,
                      parsed);
}

void parse_slow_fsync(logformat::Fields& fields, MemberNames&, ParsedLine& parsed) {
  const std::int64_t took_us = duration_us_or_zero(fields["took"]);
  add_duration_record(RecordKind::slow_disk, 0, took_us, took_us, parsed);
}

// etcd allows two heartbeat intervals between heartbeats, and logs by how much that limit was
// exceeded.
void parse_late_heartbeat(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const std::int64_t late_us = duration_us_or_zero(fields["exceeded-duration"]);
  const std::int64_t interval_us = duration_us_or_zero(fields["heartbeat-interval"]);
  add_duration_record(RecordKind::late_heartbeat,
                      intern_id(names, fields["to"]),
                      late_us,
                      late_us + 2 * interval_us,
                      parsed);
}

void parse_member_added(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const MemberKey member = intern_id(names, fields["added-peer-id"]);
  std::string_view urls = fields["added-peer-peer-urls"];
  urls.remove_prefix(std::min(urls.find_first_not_of("[\""), urls.size()));
  names.merge(member, names.intern(MemberNames::Kind::address, urls));
  const std::string_view is_learner = fields["added-peer-is-learner"];
  parsed.add(RecordKind::member_added, member).arg1 = is_learner.empty()     ? 2
                                                      : is_learner == "true" ? 1
                                                                             : 0;
}

void parse_member_removed(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::member_removed, intern_id(names, fields["removed-remote-peer-id"]));
}

void parse_member_promoted(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::member_promoted, intern_id(names, fields["promoted-member-id"]));
}

void parse_transfer(logformat::Fields& fields,
                    MemberNames& names,
                    ParsedLine& parsed,
                    Phase phase) {
  const std::string_view to = fields["transferee-member-id"];
  parsed
      .add(RecordKind::transfer, intern_id(names, to.empty() ? fields["new-leader-member-id"] : to))
      .subtype = to_subtype(phase);
}

void parse_snapshot(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
  const std::int64_t took_us = duration_us_or_zero(fields["download-took"]);
  LogRecord& record = parsed.add(RecordKind::snapshot_installed,
                                 intern_id(names, fields["remote-snapshot-sender-id"]));
  record.arg1 = Scanner(fields["incoming-snapshot-size-bytes"]).consume_number().value_or(0);
  record.arg2 = static_cast<std::uint64_t>(std::max<std::int64_t>(took_us, 0));
  record.when.from_us = -std::max<std::int64_t>(took_us, 0);
}

void parse_alarm(logformat::Fields& fields, MemberNames& names, ParsedLine& parsed, bool raised) {
  if (fields["alarm"] == "NOSPACE") {
    parsed.add(RecordKind::quota_alarm, intern_id(names, fields["from"])).arg1 = raised ? 1 : 0;
  }
}

void parse_hash_mismatch(logformat::Fields&, MemberNames&, ParsedLine& parsed) {
  parsed.add(RecordKind::invariant_violated).text = "the data of two members differ";
}

void parse_server_error(logformat::Fields& fields, MemberNames&, ParsedLine& parsed) {
  add_fatal_error(fields["error"], parsed);
}

using FieldParser = void (*)(logformat::Fields&, MemberNames&, ParsedLine&);

// Returns the parser for each known "msg" value.
const std::unordered_map<std::string_view, FieldParser>& json_parsers() {
  static const std::unordered_map<std::string_view, FieldParser> parsers = {
      {"starting an etcd server", parse_start},
      {"starting local member",
       [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
         parsed.add(RecordKind::started).subtype = to_subtype(PriorData::none);
       }},
      {"restarting local member",
       [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
         parsed.add(RecordKind::started).subtype = to_subtype(PriorData::present);
       }},
      {"published local member to cluster through raft", parse_published},
      {"received signal; shutting down",
       [](logformat::Fields&, MemberNames&, ParsedLine& parsed) {
         parsed.add(RecordKind::exited).subtype = to_subtype(ExitReason::requested);
       }},
      {"lost TCP streaming connection with remote peer", parse_lost_stream},
      {"peer became inactive (message send to peer failed)", parse_peer_inactive},
      {"peer became active", parse_peer_active},
      {"prober detected unhealthy status", parse_probe_failure},
      {"failed to reach the peer URL", parse_probe_failure},
      {"prober found high clock drift", parse_clock_drift},
      {"slow fdatasync", parse_slow_fsync},
      {"leader failed to send out heartbeat on time; took too long, leader is overloaded likely "
       "from slow disk",
       parse_late_heartbeat},
      {"added member", parse_member_added},
      {"removed member", parse_member_removed},
      {"promote member", parse_member_promoted},
      {"leadership transfer starting",
       [](logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
         parse_transfer(fields, names, parsed, Phase::started);
       }},
      {"leadership transfer finished",
       [](logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
         parse_transfer(fields, names, parsed, Phase::done);
       }},
      {"leadership transfer failed",
       [](logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
         parse_transfer(fields, names, parsed, Phase::failed);
       }},
      {"received and saved database snapshot", parse_snapshot},
      {"alarm raised",
       [](logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
         parse_alarm(fields, names, parsed, true);
       }},
      {"alarm disarmed",
       [](logformat::Fields& fields, MemberNames& names, ParsedLine& parsed) {
         parse_alarm(fields, names, parsed, false);
       }},
      {"found different hash values from remote peer", parse_hash_mismatch},
      {"same compact revision then hashes must match", parse_hash_mismatch},
      {"Detected compaction hash mismatch", parse_hash_mismatch},
      {"server error", parse_server_error},
  };
  return parsers;
}

// Returns true for the levels after which zap terminates the process.
bool is_fatal_level(std::string_view level) { return level == "fatal" || level == "panic"; }

}  // namespace

bool parse_etcd_server_json(logformat::Line& line, MemberNames& names, ParsedLine& parsed) {
  const auto parser = json_parsers().find(line.message);
  if (parser != json_parsers().end()) {
    parser->second(line.fields, names, parsed);
    parsed.cluster_id = line.fields["cluster-id"];
  } else if (is_fatal_level(line.level)) {
    const std::string_view error = line.fields["error"];
    add_fatal_error(std::string(line.message) + (error.empty() ? "" : ": " + std::string(error)),
                    parsed);
  }
  if (const std::string_view self = line.fields["local-member-id"]; !self.empty()) {
    parsed.self = intern_id(names, self);
  }
  return parser != json_parsers().end();
}

}  // namespace graftd::viz::explain
