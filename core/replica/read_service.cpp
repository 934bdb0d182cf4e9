#include "core/replica/read_service.hpp"

#include "core/ensure.hpp"
#include "core/replica/errors.hpp"

#include <utility>
#include <variant>

namespace graftd {

void ReadService::serve(Turn& turn, Ticket ticket) {
  const PendingRequest& pending = pending_.at(ticket);
  if (std::optional<Refused> error = check_guard(pending)) {
    responder_.respond(turn, ticket, *std::move(error));
  } else if (const auto* renew = std::get_if<RenewRequest>(&pending.request)) {
    renew_lease(turn, ticket, renew->lease);
  } else if (const auto* leases = std::get_if<LeasesRequest>(&pending.request)) {
    responder_.respond(turn, ticket, lessor_.report(leases->lease));
  } else if (const auto* list = std::get_if<ListRequest>(&pending.request)) {
    responder_.respond(turn, ticket, read_range(*list));
  } else {
    responder_.respond(turn, ticket, read_key(std::get<GetRequest>(pending.request)));
  }
}

void ReadService::start_linearizable(Turn& turn, Ticket ticket) {
  pending_.set_phase(ticket,
                     phase::Reading{raft_.request_read(turn, pending_.at(ticket).trace_id)});
  serve_confirmed(turn);
}

void ReadService::serve_confirmed(Turn& turn) {
  for (const Raft::ConfirmedRead& read : raft_.take_confirmed_reads()) {
    ensure(state_.index() >= read.index, "a leader has applied what it has committed");
    if (const std::optional<Ticket> ticket = pending_.find_read(read.id)) {
      serve(turn, *ticket);
    }
  }
}

std::optional<Refused> ReadService::check_guard(const PendingRequest& request) const {
  if (!request.guard) {
    return std::nullopt;
  }
  if (state_.store().is_stale(*request.guard)) {
    return stale_auth_error();
  }
  const auto* renew = std::get_if<RenewRequest>(&request.request);
  const auto* report = std::get_if<LeasesRequest>(&request.request);
  const Lease* lease = state_.store().leases().find(renew != nullptr    ? renew->lease
                                                    : report != nullptr ? report->lease
                                                                        : LeaseId{});
  if (lease != nullptr && request.guard->lease_keys &&
      !has_only_keys_in(*lease, *request.guard->lease_keys)) {
    return command_error(Flaw::forbidden, state_.store().revisions());
  }
  return std::nullopt;
}

Outcome ReadService::read_range(const ListRequest& list) const {
  const Revisions now = state_.store().revisions();
  if (list.at > now.revision) {
    return future_revision_error(list.at, now);
  }
  if (list.at != Revision{} && list.at < now.compacted) {
    return compacted_error(list.at, now);
  }
  return Listed{.listing = state_.store().read({list.keys, list.keys_max, list.at, list.extent}),
                .revision = list.at == Revision{} ? now.revision : list.at,
                .current = now.revision};
}

Outcome ReadService::read_key(const GetRequest& get) const {
  const Versioned* found = state_.store().find(get.key);
  return found == nullptr ? Outcome(Missing{}) : Outcome(Found{found->value, found->revision});
}

void ReadService::renew_lease(Turn& turn, Ticket ticket, LeaseId id) {
  std::variant<Outcome, LeaseCheckpoint> result = lessor_.renew(id);
  if (auto* outcome = std::get_if<Outcome>(&result)) {
    responder_.respond(turn, ticket, std::move(*outcome));
  } else if (raft_.transferring()) {
    pending_.set_phase(ticket, phase::Queued{});
  } else {
    proposer_.propose(turn, ticket, std::get<LeaseCheckpoint>(std::move(result)));
    lessor_.suspend(id);
  }
}

}  // namespace graftd
