#include "core/replica/forwarder.hpp"

#include "core/replica/payloads.hpp"
#include "core/replica/request_traits.hpp"

#include <memory>
#include <utility>

namespace graftd {

void Forwarder::forward(Turn& turn, Ticket ticket, const NodeId& leader) {
  const PendingRequest& request = pending_.at(ticket);
  Message message =
      raft_.make_message(turn,
                         leader,
                         ForwardRequest{request.deadline - turn.now.mono,
                                        encode_request(request.request, request.guard)});
  raft_.record_send(turn, message);
  pending_.set_phase(ticket, phase::Forwarded{leader, message.id});
  turn.out.early.push_back(std::move(message));
}

std::optional<Ticket> Forwarder::on_reply(Turn& turn,
                                          const Message& message,
                                          const ForwardReply& reply,
                                          Outcome&& outcome) {
  const std::optional<Ticket> ticket = pending_.find_forwarded(reply.request);
  if (!ticket) {
    return std::nullopt;
  }
  const auto* refused = std::get_if<Refused>(&outcome);
  if (refused != nullptr && refused->code == ErrorCode::not_leader) {
    // The request had no effect, so it can be sent again. If the sender is still the known leader,
    // the request waits for the next heartbeat or leader change.
    pending_.set_phase(*ticket, phase::Queued{});
    return raft_.leader() != message.from ? ticket : std::nullopt;
  }
  if (message.term == raft_.term()) {
    raft_.learn_commit(turn, reply.applied);
  }
  // A member does not receive the entry that removes it.
  const auto* removal = std::get_if<RemoveRequest>(&pending_.at(*ticket).request);
  if (reply.applied <= state_.index() || (removal != nullptr && removal->id == self_)) {
    responder_.respond(turn, *ticket, std::move(outcome));
  } else {
    pending_.set_phase(
        *ticket, phase::Applying{reply.applied, std::make_shared<Outcome>(std::move(outcome))});
  }
  return std::nullopt;
}

void Forwarder::release_responses(Turn& turn, bool keeping_up) {
  const Index up_to = keeping_up ? state_.index() : Index{~std::uint64_t{0}};
  while (const std::optional<Ticket> ticket = pending_.find_applying(up_to)) {
    const auto& held = std::get<phase::Applying>(pending_.at(*ticket).phase);
    responder_.respond(turn, *ticket, std::move(*held.outcome));
  }
}

void Forwarder::on_disconnected(Turn& turn, const NodeId& peer) {
  for (const Ticket ticket : pending_.in_phase<phase::Forwarded>()) {
    if (std::get<phase::Forwarded>(pending_.at(ticket).phase).leader != peer) {
      continue;
    }
    if (is_retryable(pending_.at(ticket).request)) {
      pending_.retry(ticket);
    } else {
      responder_.respond(
          turn,
          ticket,
          Unknown{"the connection to the leader was lost during the request; it may or may not "
                  "have been applied"});
    }
  }
}

void Forwarder::on_leader_changed() {
  for (const Ticket ticket : pending_.in_phase<phase::Forwarded>()) {
    if (is_retryable(pending_.at(ticket).request)) {
      pending_.retry(ticket);
    }
  }
}

bool Forwarder::accept(const Message& message, DirectoryId directory) {
  const bool is_tracked = message.term > untracked_term_;
  return is_tracked && deduplicator_.accept(message.from, directory, message.id);
}

}  // namespace graftd
