#pragma once

#include "viz/explain/member_names.hpp"
#include "viz/timeline/observation.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::explain {

// What one log line says of the member that wrote it. Some of these only mean something with the
// lines around them; viz/explain/correlator.hpp puts them together.
enum class RecordKind : std::uint8_t {
  line,          // the line itself, before what it says; choice: Form; text: see text_of_line()
  native,        // text: an event of graftd, as it stood there
  started,       // a process; choice: Past; a: 1 for its very first line, 2 when such another
                 // one follows
  state_loaded,  // what it had on its disk: term, a: the last entry
  serving,       // a write of its own went through: its start is over
  exited,        // choice: story::Ended::Why; text: the error
  role_changed,  // choice: story::Role
  higher_term,   // other: who is in it; a: the own term until then; b: 1 when there was none
  quorum_lost,   // it leads, and heard too few; choice: story::RoleTaken::Why, if it is another
  transfer_requested,   // other: by whom
  vote_reply_received,  // other: from whom
  vote_requested,       // other: whom; b: the own last entry
  following,       // other; 0: nobody; a: whom until now, if that is told, in this term; b: whom
                   // until then, if the line says so; choice: Following
  leader_changed,  // other: who leads now, as this member was told; a: who did until then
  vote,            // other: the candidate; choice: story::VoteAnswered::Refusal; a: entries that it
         // lacks, or 1 when it got the vote though its log was behind; b: the own last one
  pre_vote,         // the same, when it was only asked whether it could win
  connection_lost,  // other; choice: story::Connection::Loss; b: 1 when there was one
  stream_lost,      // other: another connection with it, for the reason that was told before; b: 1
  connected,        // other
  vote_request_failed,  // other: a candidate did not reach it, which says nothing of that one
  probe_failed,         // other, seen by a probe: what was measured some time ago
  transfer,             // other; choice: story::Transfer::Phase
  voters,               // text: their keys; b: 1 when that is new, and not read again
  member_added,         // other; a: 1 when it may not vote yet
  member_promoted,      // other
  member_removed,       // other
  log_truncated,        // a: from this entry on; b: how many; 0: not told
  slow_disk,            // a: µs
  late_heartbeat,       // other; a: µs
  snapshot_installed,   // other: from whom; a: bytes, b: µs
  request_rejected,     // text: why
  quota_alarm,          // other: whose database; a: 1 when it begins
  invariant_violated,   // text
  clock_ahead,          // other: of whom; a: µs
  paused,               // a: µs at least
};

// For Fact::choice.
std::uint8_t to_subtype(auto value) { return static_cast<std::uint8_t>(value); }

// What a line says of the leader that a member follows.
enum class LeaderStatus : std::uint8_t {
  changed,        // from now on
  unchanged,      // it has been so for some time
  announced,      // the leader, as people call it; the line is of another part of the program
  timed_out,      // it has not heard the leader for too long; a: which one, if that is told
  start_unknown,  // nobody, for some time; it does not say since when
};

enum class PriorData : std::uint8_t { unknown, none, present };

// All but the text, so that it can be kept as it is.
struct RecordHeader {
  RecordKind kind = RecordKind::native;
  std::uint8_t subtype = 0;
  bool has_exact_time = true;       // false: the line tells whole seconds
  bool source_was_running = false;  // the speaker surely ran while it did not hear the other
  bool needs_inference =
      false;  // its program leaves much unsaid, which viz/explain/hashicorp_inference.hpp adds
  MemberKey source = 0;
  MemberKey peer = 0;
  std::uint32_t file_index = 0;
  std::uint32_t line_number = 0;
  std::int64_t logged_us = 0;  // when the line was written; never falls within a run of lines
  timeline::TimeRange when;    // when it began
  std::uint64_t term = 0;
  std::uint64_t arg1 = 0;
  std::uint64_t arg2 = 0;
};

struct LogRecord : RecordHeader {
  std::string text;
};

// Keys as the text of a fact, and back.
std::string encode_keys(const std::vector<MemberKey>& keys);
std::vector<MemberKey> decode_keys(std::string_view text);

// Everything that one line says. Facts lack what the stream knows: speaker, place and time; `when`
// holds how long before the line it began, in `from_us`, as a negative number.
struct ParsedLine {
  std::vector<LogRecord> records;
  MemberKey self = 0;  // who speaks, when the line names it
  bool is_process_start =
      false;  // a process begins here: what was known of the speaker may be over
  bool needs_inference =
      false;  // as the facts are (viz/explain/log_record.hpp); it may never say who speaks
  std::vector<MemberKey> peers;  // others of the cluster
  std::string self_name;         // of the speaker
  std::string cluster_id;        // by its id
  std::string program;           // "etcd"
  std::string version;

  bool is_empty() const;
  void clear();
  LogRecord& add(RecordKind kind, MemberKey peer = 0, std::uint64_t term = 0);
};

// Why a connection ended, by the words of Go's network library; nothing when they say that the
// speaker itself ended it, or that nothing is wrong.
std::optional<timeline::Connection::Loss> classify_connection_error(std::string_view error);

}  // namespace graftd::viz::explain
