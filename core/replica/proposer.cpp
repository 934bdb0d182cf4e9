#include "core/replica/proposer.hpp"

#include "core/replica/lessor.hpp"
#include "core/replica/request_traits.hpp"

#include <optional>
#include <utility>

namespace graftd {

void Proposer::propose(Turn& turn, Ticket ticket, const Command& command) {
  if (raft_.log().bytes() >= options_.log_bytes_max) {
    responder_.respond(
        turn,
        ticket,
        Refused{ErrorCode::busy,
                "the Raft log has reached its size limit because snapshots do not keep up; "
                "check the disk latency"});
    return;
  }
  if (raft_.uncommitted_bytes() >= options_.uncommitted_bytes_max) {
    responder_.respond(
        turn,
        ticket,
        Refused{ErrorCode::busy,
                "too many uncommitted writes; check that a majority of the voters is running"});
    return;
  }
  const PendingRequest& request = pending_.at(ticket);
  const Position position =
      raft_.propose(turn, encode_command(command, request.guard), request.trace_id);
  pending_.set_phase(ticket, phase::Proposed{position.index, position.term});
}

void Proposer::propose_write(Turn& turn, Ticket ticket) {
  std::optional<SessionKey> session = session_of(pending_.at(ticket).request);
  if (const auto* txn = std::get_if<TransactionRequest>(&pending_.at(ticket).request)) {
    if (session) {
      propose(
          turn, ticket, InSession{*std::move(session), session_stamp(turn.now), txn->transaction});
    } else {
      propose(turn, ticket, txn->transaction);
    }
    return;
  }
  std::variant<Put, Delete> write = pending_.take_write(ticket);
  if (!session) {
    std::visit([&](auto& it) { propose(turn, ticket, std::move(it)); }, write);
    return;
  }
  InSession in_session{.key = *std::move(session), .stamp = session_stamp(turn.now), .write = {}};
  std::visit([&](auto& it) { in_session.write = std::move(it); }, write);
  propose(turn, ticket, std::move(in_session));
}

SessionStamp Proposer::session_stamp(const Moment& now) const {
  return {.time_us = state_.session_time_us(now),
          .life_us = options_.session_life.count(),
          .sessions_max = options_.sessions_max};
}

void Proposer::on_applied(Turn& turn, const Entry& entry, const Outcome& outcome) {
  while (const std::optional<Ticket> ticket = pending_.find_proposed(entry.index)) {
    const PendingRequest& request = pending_.at(*ticket);
    const auto* renewal = std::get_if<RenewRequest>(&request.request);
    // Only another committed entry at this index proves that a proposal is lost (catalogue C11).
    if (std::get<phase::Proposed>(request.phase).term != entry.term) {
      responder_.respond(
          turn,
          *ticket,
          Refused{ErrorCode::not_leader,
                  "this server lost leadership before the write was replicated; the write was "
                  "not applied"});
    } else if (renewal != nullptr && std::holds_alternative<Applied>(outcome)) {
      responder_.respond(turn, *ticket, renewal_outcome(state_.store().leases(), renewal->lease));
    } else {
      responder_.respond(turn, *ticket, outcome);
    }
  }
}

bool Proposer::abandon(Turn& turn, Ticket ticket) {
  const PendingRequest& request = pending_.at(ticket);
  if (!request.origin && is_retryable(request.request)) {
    pending_.retry(ticket);
    return true;
  }
  responder_.respond(
      turn,
      ticket,
      Unknown{"this server installed a snapshot while the request was pending; it may or "
              "may not have been applied"});
  return false;
}

}  // namespace graftd
