#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>

// Rejects messages that no correct server sends. Such a message may come from a non-member, from a
// member with corrupt memory or a corrupt disk, or from another program. It must not be trusted,
// and must not crash this server.

namespace graftd::raft {

namespace {

// Returns true if both the node ID and the storage ID of the sender match a member.
bool is_from_member(const Configuration& configuration, const ReceivedMessage& received) {
  const Member* member = configuration.find(received.message.from);
  return member != nullptr && received.storage_id.value != 0 &&
         member->storage_id == received.storage_id;
}

// Terms never decrease along a log, and none exceeds that of its leader.
bool has_possible_numbers(const Message& message) {
  if (const auto* append = std::get_if<AppendRequest>(&message.body)) {
    const std::vector<Entry>& entries = append->entries;
    return entries.empty() ||
           (append->prev_term <= entries.front().term && entries.back().term <= message.term &&
            std::ranges::is_sorted(entries, {}, &Entry::term));
  }
  if (const auto* install = std::get_if<InstallSnapshotRequest>(&message.body)) {
    return install->position.term <= message.term &&
           install->position.index.value < json_safe_limit;
  }
  const auto* forward = std::get_if<ForwardRequest>(&message.body);
  return forward == nullptr || forward->timeout < Duration(json_safe_limit);
}

}  // namespace

std::expected<void, std::string_view> Raft::validate_message(const Message& message) const {
  if (!has_possible_numbers(message)) {
    return std::unexpected("has an impossible term, index or timeout");
  }
  if (message.term != state_.term()) {
    return {};
  }
  const bool claims_leadership = std::holds_alternative<AppendRequest>(message.body) ||
                                 std::holds_alternative<InstallSnapshotRequest>(message.body);
  if (claims_leadership && state_.is_leader()) {
    return std::unexpected("the sender claims to be leader in our term");
  }
  const auto* reply = std::get_if<AppendReply>(&message.body);
  if (reply != nullptr && state_.is_leader() && reply->accepted &&
      reply->match > state_.log.last_index()) {
    return std::unexpected("acknowledges entries that do not exist");
  }
  // A future round would confirm reads that have not even been requested yet.
  const auto* notice = std::get_if<WriteInProgress>(&message.body);
  std::uint64_t round = 0;
  if (reply != nullptr) {
    round = reply->round;
  } else if (notice != nullptr) {
    round = notice->round;
  }
  if (state_.is_leader() && round > state_.leader_state().round) {
    return std::unexpected("acknowledges a heartbeat round that was never sent");
  }
  return {};
}

// Forged messages can raise the term, and a cluster whose term has reached the maximum can never
// elect a leader again. A higher term is therefore accepted only if it is at most 2^52, half the
// range of exact JSON integers, or no further ahead than real elections can have advanced it.
//
// A message with a term beyond that is dropped, but moves this server's term a small step toward
// it. A server that was offline while the other members moved on thus still catches up, and a
// server that a forged message has moved stays within reach of the others. While the leader is
// alive, a term that is far ahead is accepted only from a member.
bool Raft::admit_term(StepContext& ctx, const ReceivedMessage& received) {
  constexpr std::uint64_t plausible_term_max = std::uint64_t{1} << 52;
  // One per millisecond for 7 weeks.
  constexpr std::uint64_t elections_max = std::uint64_t{1} << 32;
  constexpr std::uint64_t step = elections_max / 1024;
  const std::uint64_t local_term = state_.term().value;
  const std::uint64_t message_term = received.message.term.value;
  if (message_term <= local_term || message_term - local_term <= elections_max) {
    return true;
  }
  const bool sender_plausible =
      is_from_member(state_.configuration(), received) || !leader_is_alive(ctx.now.mono);
  if (sender_plausible && message_term <= plausible_term_max) {
    return true;
  }
  reject_message(ctx, received.message, "implausibly high term");
  if (sender_plausible) {
    adopt_term(ctx, {std::max(local_term + step, plausible_term_max)});
  }
  return false;
}

bool Raft::admit_entries(StepContext& ctx, const Message& message, const AppendRequest& request) {
  if (!verify_log_hashes(request)) {
    recorder_.record(
        ctx,
        event::LogLine{
            .level = "error",
            .module = "raft",
            .message = "dropped entries that do not continue the log",
            .fields = {{"from", message.from.text},
                       {"hint", "if this persists, restart this node, and then the leader"}}});
    return false;
  }
  // An undecodable entry would crash every server that stores it, again after each restart.
  if (!std::ranges::all_of(request.entries,
                           [this](const Entry& entry) { return is_decodable(entry); })) {
    reject_message(ctx, message, "log entry cannot be decoded by this version");
    return false;
  }
  return true;
}

bool Raft::is_decodable(const Entry& entry) const {
  return is_configuration_entry(entry.payload)
             ? decode_configuration_entry(entry.payload).has_value()
             : commands_.is_decodable(entry.payload);
}

// This check runs before the log is truncated, so an invalid request has no effect on the log.
bool Raft::verify_log_hashes(const AppendRequest& request) const {
  std::optional<Position> prev = state_.log.position_at(request.prev_index);
  for (const Entry& entry : request.entries) {
    const std::optional<Position> local = state_.log.position_at(entry.index);
    if (entry.index < state_.log.base().index) {
      // The entry is in the local snapshot, so it is committed and identical.
    } else if (local && local->term == entry.term) {
      // After a conflict, the entry would be appended to another predecessor.
      if (local->log_hash != entry.log_hash ||
          (entry.index > state_.commit_index &&
           prev != state_.log.position_at(entry.index.prev()))) {
        return false;
      }
    } else if (!prev ||
               next_log_hash(prev->log_hash, entry.term, entry.payload) != entry.log_hash) {
      return false;
    }
    prev = position_of(entry);
  }
  return true;
}

void Raft::reject_message(StepContext& ctx, const Message& message, std::string_view error) {
  ++state_.rejected_messages;
  // Bound the memory that invented sender names can use. Senders are logged again after the reset.
  if (rejected_by_sender_.size() >= tracked_peers_max &&
      !rejected_by_sender_.contains(message.from)) {
    rejected_by_sender_.clear();
  }
  auto& rejected = rejected_by_sender_[message.from];
  ++rejected;
  if (rejected == 1) {
    recorder_.record(ctx,
                     event::LogLine{.level = "error",
                                    .module = "raft",
                                    .message = "dropped an invalid Raft message",
                                    .fields = {{"from", message.from.text},
                                               {"kind", std::string(kind_name(message.body))},
                                               {"reason", std::string(error)}}});
  }
}

}  // namespace graftd::raft
