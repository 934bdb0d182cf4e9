#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>

namespace graftd::raft {

namespace {

bool is_from_member(const Configuration& configuration, const ReceivedMessage& received) {
  const Member* member = configuration.find(received.message.from);
  return member != nullptr && received.storage_id.value != 0 &&
         member->storage_id == received.storage_id;
}

}  // namespace

// What no server that follows the protocol sends. It may come from a stranger, from a member whose
// memory or disk is broken, or from another program: nothing of it is believed, and nothing here
// ends because of it.
std::string_view Raft::validate_message(const Message& message) const {
  if (message.term != term()) {
    return "";
  }
  const bool claims_leadership = std::holds_alternative<AppendRequest>(message.body) ||
                                 std::holds_alternative<InstallSnapshotRequest>(message.body);
  if (claims_leadership && is_leader()) {
    return "the sender claims to be leader in our term";
  }
  const auto* reply = std::get_if<AppendReply>(&message.body);
  if (reply != nullptr && is_leader() && reply->accepted && reply->match > log_.last_index()) {
    return "acknowledges entries that do not exist";
  }
  // A read would take it for its own.
  const auto* notice = std::get_if<WriteInProgress>(&message.body);
  const std::uint64_t round = reply != nullptr    ? reply->round
                              : notice != nullptr ? notice->round
                                                  : 0;
  if (is_leader() && round > leader_state().round) {
    return "acknowledges a heartbeat round that was never sent";
  }
  return "";
}

// Strangers can drive terms up, and whoever goes on counting from the end of the numbers elects
// nobody any more. So a message is believed up to the middle of the numbers that JSON can tell
// apart, and beyond it as far as elections can have gone meanwhile. One that is farther ahead is
// lost, but moves the server by a small part of that: who was away while the others went on follows
// them all the same, and who was moved by a stranger stays within sight (catalogue V23). While a
// leader is heard, only a member can be far ahead.
bool Raft::reject_implausible_term(StepContext& ctx, const ReceivedMessage& received) {
  constexpr std::uint64_t plausible_term_max = std::uint64_t{1} << 52;
  constexpr std::uint64_t elections_max = std::uint64_t{1} << 32;  // one a millisecond for 7 weeks
  constexpr std::uint64_t step = elections_max / 1024;
  const std::uint64_t local_term = term().value;
  const std::uint64_t message_term = received.message.term.value;
  if (message_term <= local_term || message_term - local_term <= elections_max) {
    return false;
  }
  const bool sender_plausible =
      is_from_member(configuration(), received) || !leader_is_alive(ctx.now.mono);
  if (sender_plausible && message_term <= plausible_term_max) {
    return false;
  }
  reject_message(ctx, received.message, "implausibly high term");
  if (sender_plausible) {
    adopt_term(ctx, {std::max(local_term + step, plausible_term_max)}, "message");
  }
  return true;
}

void Raft::reject_message(StepContext& ctx, const Message& message, std::string_view error) {
  ++rejected_messages_;
  // Names that nobody has cost memory; who gives another one each time is told again.
  if (rejected_by_sender_.size() >= tracked_peers_max &&
      !rejected_by_sender_.contains(message.from)) {
    rejected_by_sender_.clear();
  }
  if (rejected_by_sender_[message.from]++ == 0) {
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
