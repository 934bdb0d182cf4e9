#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <array>
#include <charconv>
#include <utility>
#include <vector>

// Parses the log messages of the etcd-io/raft library. In the examples, X is the hexadecimal ID of
// the logging member and Y the ID of a peer.

namespace graftd::viz::explain {

namespace {

using RejectReason = timeline::VoteCast::RejectReason;

// Parses the rest of "raft.node: X elected leader Y at term N" and of its variants "changed leader
// from" and "lost leader".
bool parse_leader_seen(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view self = scanner.consume_hex();
  std::string_view leader;
  std::string_view previous_leader;
  if (scanner.consume(" elected leader ")) {
    leader = scanner.consume_hex();
  } else if (scanner.consume(" changed leader from ")) {
    previous_leader = scanner.consume_hex();
    leader = scanner.consume(" to ") ? scanner.consume_hex() : std::string_view();
  } else if (scanner.consume(" lost leader ")) {
    previous_leader = scanner.consume_hex();
  } else {
    return false;
  }
  parsed.self = intern_id(names, self);
  if (scanner.consume(" at term ")) {
    parsed
        .add(RecordKind::following, intern_id(names, leader), scanner.consume_number().value_or(0))
        .arg2 = intern_id(names, previous_leader);
  }
  return true;
}

// Parses the rest of "newRaft X [peers: [], term: 2, commit: 70, applied: 0, lastindex: 71,
// lastterm: 2]".
bool parse_new_raft(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  parsed.self = intern_id(names, scanner.consume_hex());
  LogRecord& record =
      parsed.add(RecordKind::state_loaded, 0, number_after(scanner.remaining(), " term: "));
  record.arg1 = number_after(scanner.remaining(), "lastindex: ");
  return true;
}

// Parses the rest of "X became follower at term N" and of its variants for the other roles.
bool parse_role_change(Scanner scanner, ParsedLine& parsed) {
  constexpr std::array<std::pair<std::string_view, timeline::Role>, 4> roles = {
      {{"follower at term ", timeline::Role::follower},
       {"pre-candidate at term ", timeline::Role::pre_candidate},
       {"candidate at term ", timeline::Role::candidate},
       {"leader at term ", timeline::Role::leader}}};
  for (const auto& [name, role] : roles) {
    if (scanner.consume(name)) {
      parsed.add(RecordKind::role_changed, 0, scanner.consume_number().value_or(0)).subtype =
          to_subtype(role);
      return true;
    }
  }
  return false;
}

// Returns the reason for which the voter would reject the candidate, which etcd does not log, by
// comparing their "logterm: T, index: I" texts. If the candidate's log is behind, sets
// `missing_entries` to the number of entries that it lacks, or to 0 if the last terms differ.
RejectReason infer_reject_reason(std::string_view voter,
                                 std::string_view candidate,
                                 std::uint64_t& missing_entries) {
  const std::uint64_t voter_term = number_after(voter, "logterm: ");
  const std::uint64_t voter_index = number_after(voter, "index: ");
  const std::uint64_t candidate_term = number_after(candidate, "logterm: ");
  const std::uint64_t candidate_index = number_after(candidate, "index: ");
  if (candidate_term > voter_term ||
      (candidate_term == voter_term && candidate_index >= voter_index)) {
    return RejectReason::already_voted;
  }
  missing_entries = candidate_term == voter_term ? voter_index - candidate_index : 0;
  return RejectReason::log_behind;
}

// Parses "cast MsgVote for Y [logterm: 2, index: 70] at term 6" and its variants "rejected",
// "ignored ... lease is not expired" and, before etcd 3.1, "voted for". `state` is the voter's log
// position from the start of the message.
bool parse_vote(Scanner scanner, std::string_view state, MemberNames& names, ParsedLine& parsed) {
  const bool granted = scanner.consume("cast ") || scanner.consume("voted ");
  const bool rejected = !granted && scanner.consume("rejected ");
  if (!granted && !rejected && !scanner.consume("ignored ")) {
    return false;
  }
  const bool pre_vote = scanner.consume("MsgPreVote ");
  scanner.consume("MsgVote ");
  scanner.consume("vote ");
  if (!scanner.consume("for ") && !scanner.consume("from ")) {
    return false;
  }
  const MemberKey candidate = intern_id(names, scanner.consume_hex());
  const std::string_view candidate_state = scanner.consume_until("] at term ");
  LogRecord& record = parsed.add(pre_vote ? RecordKind::pre_vote : RecordKind::vote,
                                 candidate,
                                 scanner.consume_number().value_or(0));
  record.arg2 = number_after(state, "index: ");
  const RejectReason log_reason = infer_reject_reason(state, candidate_state, record.arg1);
  record.subtype = to_subtype(granted    ? RejectReason::none
                              : rejected ? log_reason
                                         : RejectReason::leader_alive);
  if (!rejected) {
    // A vote for a candidate whose log is behind violates Raft. arg1 flags it for InvariantChecker.
    record.arg1 = granted && log_reason == RejectReason::log_behind ? 1 : 0;
  }
  return true;
}

// Parses a message that begins with "X [logterm: a, index: b, vote: v] " or "X [term: a] ".
// `scanner` is positioned after the opening bracket.
bool parse_bracketed_message(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  const std::string_view state = scanner.consume_until("] ");
  if (parse_vote(scanner, state, names, parsed)) {
    return true;
  }
  if (scanner.consume("sent MsgVote request to ")) {
    const MemberKey voter = intern_id(names, scanner.consume_hex());
    scanner.consume(" at term ");
    parsed.add(RecordKind::vote_requested, voter, scanner.consume_number().value_or(0)).arg2 =
        number_after(state, "index: ");
    return true;
  }
  if (scanner.consume("starts to transfer leadership to ")) {
    parsed
        .add(RecordKind::transfer,
             intern_id(names, scanner.consume_hex()),
             number_after(state, "term "))
        .subtype = to_subtype(timeline::LeadershipTransfer::Phase::started);
    return true;
  }
  if (scanner.consume("received MsgTimeoutNow from ")) {
    parsed.add(RecordKind::transfer_requested, intern_id(names, scanner.consume_hex()));
    return true;
  }
  if (scanner.consume("received a ") &&
      !scanner.consume_until(" message with higher term from ").empty()) {
    const MemberKey peer = intern_id(names, scanner.consume_hex());
    LogRecord& record =
        parsed.add(RecordKind::higher_term, peer, number_after(scanner.remaining(), "[term: "));
    record.arg1 = number_after(state, "term: ");
    record.arg2 = record.arg1 == 0 ? 1 : 0;
    return true;
  }
  return false;
}

// Parses "received MsgVoteResp from Y at term N" and "received MsgVoteResp rejection from Y at term
// N".
bool parse_vote_reply(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  if (!scanner.consume("received MsgVoteResp ")) {
    return false;
  }
  const bool rejected = scanner.consume("rejection ");
  if (!scanner.consume("from ")) {
    return false;
  }
  const MemberKey voter = intern_id(names, scanner.consume_hex());
  scanner.consume(" at term ");
  parsed.add(RecordKind::vote_reply_received, voter, scanner.consume_number().value_or(0)).subtype =
      rejected ? 1 : 0;
  return true;
}

// Parses "voters=(1 2 3) learners=(4)". This is the only message with decimal IDs, so they are
// converted to hexadecimal.
bool parse_voters(Scanner scanner, MemberNames& names, ParsedLine& parsed) {
  if (!scanner.consume("voters=(")) {
    return false;
  }
  std::vector<MemberKey> voters;
  while (const auto id = scanner.consume_number()) {
    std::array<char, 16> digits{};
    const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), *id, 16).ptr;
    voters.push_back(intern_id(names, {digits.data(), end}));
    scanner.consume(" ");
  }
  parsed.add(RecordKind::voters).text = encode_keys(voters);
  return true;
}

// Parses "found conflict at index I [existing term: a, conflicting term: b]", which does not name
// the logging member.
bool parse_log_conflict(Scanner scanner, ParsedLine& parsed) {
  if (!scanner.consume("found conflict at index ")) {
    return false;
  }
  parsed.add(RecordKind::log_truncated).arg1 = scanner.consume_number().value_or(0);
  return true;
}

}  // namespace

bool parse_etcd_raft_message(std::string_view message, MemberNames& names, ParsedLine& parsed) {
  Scanner scanner(message);
  if (scanner.consume("raft.node: ")) {
    return parse_leader_seen(scanner, names, parsed);
  }
  if (scanner.consume("newRaft ")) {
    return parse_new_raft(scanner, names, parsed);
  }
  if (parse_log_conflict(scanner, parsed)) {
    return true;
  }
  const std::string_view self = scanner.consume_hex();
  if (self.empty() || !scanner.consume(" ")) {
    return false;
  }
  const bool recognized =
      (scanner.consume("became ") && parse_role_change(scanner, parsed)) ||
      (scanner.consume("[") && parse_bracketed_message(scanner, names, parsed)) ||
      parse_vote_reply(scanner, names, parsed) ||
      (scanner.consume("switched to configuration ") && parse_voters(scanner, names, parsed));
  if (scanner.consume("stepped down to follower since quorum is not active")) {
    parsed.add(RecordKind::quorum_lost);
  } else if (scanner.consume("no leader at term ")) {
    parsed.add(RecordKind::request_rejected, 0, scanner.consume_number().value_or(0)).text =
        "no leader";
  } else if (!recognized && !scanner.consume("is starting a new election") &&
             !scanner.consume("has received ") &&
             message.find(" message with lower term ") == std::string_view::npos) {
    return false;
  }
  parsed.self = intern_id(names, self);
  return true;
}

}  // namespace graftd::viz::explain
