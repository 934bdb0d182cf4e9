#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

// Parses the etcd server's text (capnslog) log messages, which are identified by a prefix. Each
// parser in text_parsers receives the text after its prefix, and the examples show that text.

namespace graftd::viz::explain {

namespace {

using Phase = timeline::LeadershipTransfer::Phase;
using ExitReason = timeline::Exited::Reason;

void parse_start(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  parsed.is_process_start = true;
  parsed.program = "etcd";
  parsed.version = scanner.remaining();
  parsed.add(RecordKind::started).arg1 = 1;
}

void parse_name(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  parsed.self_name = scanner.remaining();
}

// Example: "8364ea7a5a9e6c77 in cluster c41579c44a7c4275".
void parse_first_start(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.self = intern_id(names, scanner.consume_hex());
  parsed.add(RecordKind::started).subtype = to_subtype(PriorData::none);
}

void parse_restart(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.self = intern_id(names, scanner.consume_hex());
  parsed.add(RecordKind::started).subtype = to_subtype(PriorData::present);
}

void parse_published(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  parsed.self_name = scanner.consume_until(" ClientURLs:");
  parsed.add(RecordKind::serving);
}

void parse_signal(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  if (scanner.remaining().find(" signal, shutting down") != std::string_view::npos) {
    parsed.add(RecordKind::exited).subtype = to_subtype(ExitReason::requested);
  }
}

// Example: "8364ea7a5a9e6c77 (stream Message reader)". Only the first lost stream is followed by a
// line with the reason, which also applies to the other streams.
void parse_lost_stream(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view peer = scanner.consume_hex();
  if (scanner.remaining().ends_with(" reader)")) {
    parsed.add(RecordKind::stream_lost, intern_id(names, peer)).arg2 = 1;
  }
}

// Example: "8364ea7a5a9e6c77 on stream Message (unexpected EOF)".
void parse_failed_stream(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view peer = scanner.consume_hex();
  add_connection_loss(peer, scanner.remaining(), names, parsed);
}

void parse_peer_active(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view peer = scanner.consume_hex();
  if (scanner.consume(" became active")) {
    parsed.add(RecordKind::connected, intern_id(names, peer));
  }
}

void parse_probe_failure(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view peer = scanner.consume_hex();
  add_probe_failure(peer, scanner.remaining(), names, parsed);
}

// Example: "http://10.0.0.1:2380) of member 8364ea7a5a9e6c77 (Get ...: connection refused)".
void parse_unreachable_peer(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  scanner.consume_until(") of member ");
  parse_probe_failure(scanner, names, parsed);
}

// Example: "8364ea7a5a9e6c77 is too high [4.2s > 1s]".
void parse_clock_drift(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const MemberKey peer = intern_id(names, scanner.consume_hex());
  const auto ahead = logformat::parse_duration_us(text_between(scanner.remaining(), "[", " > "));
  add_duration_record(RecordKind::clock_ahead, peer, ahead.value_or(0), 0, parsed);
}

void parse_slow_fsync(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  const std::int64_t took_us = logformat::parse_duration_us(scanner.consume_until(",")).value_or(0);
  add_duration_record(RecordKind::slow_disk, 0, took_us, took_us, parsed);
}

// Example: "100ms timeout for 1.4s, to 8364ea7a5a9e6c77)". Versions before 3.4 omit the peer.
void parse_late_heartbeat(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::int64_t interval_us =
      logformat::parse_duration_us(scanner.consume_until(" timeout for ")).value_or(0);
  const std::string_view rest = scanner.remaining();
  const std::int64_t late_us =
      logformat::parse_duration_us(rest.substr(0, rest.find_first_of(",)"))).value_or(0);
  const std::string_view to = text_between(rest, ", to ", ")");
  add_duration_record(
      RecordKind::late_heartbeat, intern_id(names, to), late_us, late_us + 2 * interval_us, parsed);
}

// Example: "8364ea7a5a9e6c77 [http://127.0.0.11:26480] to cluster c41579c44a7c4275". A line with
// "from store" lists an existing member at startup and is not a change.
void parse_member_added(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const MemberKey member = intern_id(names, scanner.consume_hex());
  names.merge(
      member,
      names.intern(MemberNames::Kind::address, text_between(scanner.remaining(), "[", "]")));
  if (scanner.remaining().find("from store") == std::string_view::npos) {
    parsed.add(RecordKind::member_added, member).arg1 = 2;
  }
}

void parse_member_promoted(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::member_promoted, intern_id(names, scanner.consume_hex()));
}

void parse_member_removed(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::member_removed, intern_id(names, scanner.consume_hex()));
}

void parse_self_removed(Scanner, MemberNames&, ParsedLine& parsed) {
  add_fatal_error("the member has been permanently removed from the cluster", parsed);
}

// Example: "8364ea7a5a9e6c77".
void parse_alarm(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.add(RecordKind::quota_alarm, intern_id(names, scanner.consume_hex())).arg1 = 1;
}

// Example: "action:DEACTIVATE memberID:9469... alarm:NOSPACE ".
void parse_alarm_disarmed(Scanner scanner, MemberNames&, ParsedLine& parsed) {
  if (scanner.remaining().find("NOSPACE") != std::string_view::npos) {
    parsed.add(RecordKind::quota_alarm);
  }
}

// Example: "[index: 20180, from: 873f87b14fc8619c, ... took: 572ms]".
void parse_snapshot(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view from =
      Scanner(text_between(scanner.remaining(), "from: ", "]")).consume_hex();
  const std::int64_t took_us =
      logformat::parse_duration_us(text_between(scanner.remaining(), "took: ", "]")).value_or(0);
  LogRecord& record = parsed.add(RecordKind::snapshot_installed, intern_id(names, from));
  record.arg2 = static_cast<std::uint64_t>(std::max<std::int64_t>(took_us, 0));
  record.when.from_us = -std::max<std::int64_t>(took_us, 0);
}

struct TextParser {
  std::string_view prefix;
  void (*parse)(Scanner, MemberNames&, ParsedLine&);
};

constexpr std::array text_parsers = {
    TextParser{"etcd Version: ", parse_start},
    TextParser{"name = ", parse_name},
    TextParser{"starting member ", parse_first_start},
    TextParser{"restarting member ", parse_restart},
    TextParser{"published {Name:", parse_published},
    TextParser{"received ", parse_signal},
    TextParser{"lost the TCP streaming connection with peer ", parse_lost_stream},
    TextParser{"failed to read ", parse_failed_stream},
    TextParser{"failed to dial ", parse_failed_stream},
    TextParser{"failed to write ", parse_failed_stream},
    TextParser{"failed to heartbeat ", parse_failed_stream},
    TextParser{"peer ", parse_peer_active},
    TextParser{"health check for peer ", parse_probe_failure},
    TextParser{"failed to reach the peerURL(", parse_unreachable_peer},
    TextParser{"the clock difference against peer ", parse_clock_drift},
    TextParser{"sync duration of ", parse_slow_fsync},
    TextParser{"failed to send out heartbeat on time (exceeded the ", parse_late_heartbeat},
    TextParser{"added member ", parse_member_added},
    TextParser{"promote member ", parse_member_promoted},
    TextParser{"removed member ", parse_member_removed},
    TextParser{"the member has been permanently removed", parse_self_removed},
    TextParser{"alarm NOSPACE raised by peer ", parse_alarm},
    TextParser{"alarm disarmed ", parse_alarm_disarmed},
    TextParser{"successfully received and saved database snapshot ", parse_snapshot},
    TextParser{"received and saved database snapshot ", parse_snapshot},
};

// Parses a whole message such as "X starts leadership transfer from X to Y", which has no constant
// prefix. Returns false for other messages.
bool parse_transfer(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view self = scanner.consume_hex();
  const bool started = scanner.consume(" starts leadership transfer from ");
  const bool finished = !started && scanner.consume(" finished leadership transfer from ");
  const bool failed = !started && !finished && scanner.consume(" failed to transfer leadership");
  if (self.empty() || (!started && !finished && !failed)) {
    return false;
  }
  scanner.consume_hex();
  const MemberKey to = scanner.consume(" to ") ? intern_id(names, scanner.consume_hex()) : 0;
  parsed.self = intern_id(names, self);
  parsed.add(RecordKind::transfer, to).subtype = to_subtype(started    ? Phase::started
                                                            : finished ? Phase::done
                                                                       : Phase::failed);
  return true;
}

// Returns the cluster ID C in messages such as "starting member X in cluster C" and "added member X
// [...] to cluster C", or an empty string if there is none.
std::string_view find_cluster_id(std::string_view message) {
  constexpr std::string_view label = " cluster ";
  const std::size_t pos = message.find(label);
  return pos == std::string_view::npos ? ""
                                       : Scanner(message.substr(pos + label.size())).consume_hex();
}

}  // namespace

bool parse_etcd_server_text(std::string_view message, MemberNames& names, ParsedLine& parsed) {
  const auto parser =
      std::find_if(text_parsers.begin(), text_parsers.end(), [&](const TextParser& candidate) {
        return message.starts_with(candidate.prefix);
      });
  if (parser == text_parsers.end()) {
    return parse_transfer(Scanner(message), names, parsed);
  }
  parser->parse(Scanner(message.substr(parser->prefix.size())), names, parsed);
  parsed.cluster_id = find_cluster_id(message);
  return true;
}

}  // namespace graftd::viz::explain
