#include "core/raft/raft.hpp"

#include <algorithm>
#include <string>

namespace graftd {

namespace {

bool is_member(const Configuration& configuration, const Received& received) {
  const Member* member = configuration.find(received.message.from);
  return member != nullptr && received.directory.value != 0 &&
         member->directory == received.directory;
}

}  // namespace

// What no server that follows the protocol sends. It may come from a stranger, from a member whose
// memory or disk is broken, or from another program: nothing of it is believed, and nothing here
// ends because of it.
std::string_view Raft::flaw_of(const Message& message) const {
  if (message.term != term()) {
    return "";
  }
  const bool leads_too = std::holds_alternative<AppendRequest>(message.body) ||
                         std::holds_alternative<InstallRequest>(message.body);
  if (leads_too && leads()) {
    return "the sender claims to be leader in our term";
  }
  const auto* reply = std::get_if<AppendReply>(&message.body);
  if (reply != nullptr && leads() && reply->accepted && reply->match > log_.last_index()) {
    return "acknowledges entries that do not exist";
  }
  // A read would take it for its own.
  const auto* notice = std::get_if<WriteInProgress>(&message.body);
  const std::uint64_t round = reply != nullptr    ? reply->round
                              : notice != nullptr ? notice->round
                                                  : 0;
  if (leads() && round > leader_role().round) {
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
bool Raft::refuse_far_term(RaftTurn& turn, const Received& received) {
  constexpr std::uint64_t middle = std::uint64_t{1} << 52;
  constexpr std::uint64_t elections_max = std::uint64_t{1} << 32;  // one a millisecond for 7 weeks
  constexpr std::uint64_t step = elections_max / 1024;
  const std::uint64_t own = term().value;
  const std::uint64_t told = received.message.term.value;
  if (told <= own || told - own <= elections_max) {
    return false;
  }
  const bool can_be = is_member(configuration(), received) || !leader_is_alive(turn.now.mono);
  if (can_be && told <= middle) {
    return false;
  }
  refuse(turn, received.message, "implausibly high term");
  if (can_be) {
    adopt_term(turn, {std::max(own + step, middle)}, "message");
  }
  return true;
}

void Raft::refuse(RaftTurn& turn, const Message& message, std::string_view flaw) {
  ++refused_messages_;
  // Names that nobody has cost memory; who gives another one each time is told again.
  if (refused_.size() >= servers_remembered_max && !refused_.contains(message.from)) {
    refused_.clear();
  }
  if (refused_[message.from]++ == 0) {
    recorder_.record(turn,
                     event::LogLine{.level = "error",
                                    .module = "raft",
                                    .message = "dropped an invalid Raft message",
                                    .details = {{"from", message.from.text},
                                                {"kind", std::string(kind_of(message.body))},
                                                {"reason", std::string(flaw)}}});
  }
}

}  // namespace graftd
