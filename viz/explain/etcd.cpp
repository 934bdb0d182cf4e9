#include "viz/explain/etcd.hpp"

#include "viz/scanner.hpp"

#include <algorithm>
#include <array>

namespace graftd::viz::explain {

namespace {

// etcd closes a peer stream after this long without data.
constexpr std::int64_t stream_timeout_us = 5 * logformat::us_per_s;

// Returns true for messages that etcd logs only when it exits with an error. This identifies fatal
// lines in the systemd journal, which omits the level.
bool is_fatal_message(std::string_view message) {
  constexpr std::array<std::string_view, 6> prefixes = {"tocommit(",
                                                        "raft save ",
                                                        "cannot commit tx (",
                                                        "create wal error",
                                                        "read wal error",
                                                        "WAL error ("};
  return message.find(" state.commit ") != std::string_view::npos ||
         message.ends_with(" has already been bootstrapped") ||
         std::any_of(prefixes.begin(), prefixes.end(), [&](std::string_view prefix) {
           return message.starts_with(prefix);
         });
}

// Returns true if etcd exits after this text line: capnslog's level C (critical), the Raft
// library's PANIC and FATAL, or a known fatal message without a level.
bool is_fatal_line(const logformat::Line& line) {
  return (line.format == logformat::Format::etcd_text && line.level == "C") ||
         (line.format == logformat::Format::raft_text &&
          (line.level == "PANIC" || line.level == "FATAL")) ||
         (line.format == logformat::Format::bare && is_fatal_message(line.message));
}

// Returns true if `error` is a write timeout. A write timeout shows that the peer is not reading,
// not that the peer has stopped sending; the stream's reader logs that separately.
bool is_write_timeout(std::string_view error) {
  return error.find("write tcp ") != std::string_view::npos &&
         error.find("i/o timeout") != std::string_view::npos;
}

}  // namespace

void add_connection_loss(std::string_view peer,
                         std::string_view error,
                         MemberNames& names,
                         ParsedLine& parsed) {
  const auto loss = classify_connection_error(error);
  const MemberKey peer_key = names.intern(MemberNames::Kind::id, peer);
  // Ignore errors that do not indicate a failed peer: a member that has just started does not know
  // its peers yet, and a removed member is rejected by them.
  if (!loss || peer_key == 0 || is_write_timeout(error) ||
      error.find("permanently removed") != std::string_view::npos) {
    return;
  }
  LogRecord& record = parsed.add(RecordKind::connection_lost, peer_key);
  record.subtype = static_cast<std::uint8_t>(*loss);
  record.arg2 = error.find("dial ") == std::string_view::npos ? 1 : 0;
  if (error.find("i/o timeout") != std::string_view::npos &&
      error.find("failed to dial") == std::string_view::npos) {
    record.when.from_us = -stream_timeout_us;
  }
}

void add_probe_failure(std::string_view peer,
                       std::string_view error,
                       MemberNames& names,
                       ParsedLine& parsed) {
  if (classify_connection_error(error) == timeline::Connection::Loss::refused) {
    parsed.add(RecordKind::probe_failed, names.intern(MemberNames::Kind::id, peer));
  }
}

// An example with a final question: "tocommit(8) is out of range [lastIndex(3)]. Was the raft log
// corrupted, truncated, or lost?"
void add_fatal_error(std::string_view message, ParsedLine& parsed) {
  const std::size_t end = message.ends_with('?') ? message.rfind(". ") : std::string_view::npos;
  LogRecord& record = parsed.add(RecordKind::exited);
  record.subtype = static_cast<std::uint8_t>(timeline::Exited::Reason::failed);
  record.text = message.substr(0, end);
}

void parse_etcd_line(logformat::Line& line, MemberNames& names, ParsedLine& parsed) {
  if (parse_etcd_raft_message(line.message, names, parsed)) {
    return;
  }
  if (line.format == logformat::Format::etcd_json) {
    parse_etcd_server_json(line, names, parsed);
  } else if (!parse_etcd_server_text(line.message, names, parsed) && is_fatal_line(line)) {
    add_fatal_error(line.message, parsed);
  }
}

void add_duration_record(RecordKind kind,
                         MemberKey peer,
                         std::int64_t took_us,
                         std::int64_t before_line_us,
                         ParsedLine& parsed) {
  if (took_us > 0) {
    LogRecord& record = parsed.add(kind, peer);
    record.arg1 = static_cast<std::uint64_t>(took_us);
    record.when.from_us = -before_line_us;
  }
}

}  // namespace graftd::viz::explain
