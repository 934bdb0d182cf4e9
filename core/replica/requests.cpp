#include "core/overloaded.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <utility>

namespace graftd {

namespace {

bool is_local_read(const Request& request) {
  const auto* get = std::get_if<GetRequest>(&request);
  const auto* list = std::get_if<ListRequest>(&request);
  const auto* leases = std::get_if<LeasesRequest>(&request);
  return (get != nullptr && get->level == ReadLevel::local) ||
         (list != nullptr && list->level == ReadLevel::local) ||
         (leases != nullptr && leases->level == ReadLevel::local);
}

// On the disk of the leader.
bool needs_room(const Request& request) {
  return !changes_nothing(request) && !std::holds_alternative<TransferRequest>(request);
}

}  // namespace

void Replica::State::on_client_request(Turn& turn, ClientRequest asked) {
  if (const auto* status = std::get_if<StatusRequest>(&asked.request)) {
    StatusReport report = status_report(turn.now.mono);
    report.entry = raft.log().position_at(status->entry);
    answer_client(turn, asked.id, std::move(report));
    return;
  }
  if (const auto* members = std::get_if<MembersRequest>(&asked.request);
      members != nullptr && members->level == ReadLevel::local) {
    answer_client(turn, asked.id, members_report(turn.now.mono));
    return;
  }
  if (std::optional<Refused> refusal = refusal_of(asked.request)) {
    answer_client(turn, asked.id, std::move(*refusal));
    return;
  }
  WaitingRequest request{.id = asked.id,
                         .origin = std::nullopt,
                         .request = std::move(asked.request),
                         .asked = turn.now.mono,
                         .deadline = asked.deadline,
                         .op = std::move(asked.trace),
                         .phase = phase::Queued{},
                         .guard = std::move(asked.guard)};
  if (recorder.full() && request.op.empty()) {
    request.op =
        recorder.mid_of(identity.node, {identity.incarnation, asked.id.value}).insert(0, "op.");
  }
  record_ask(turn, request);
  const bool local = is_local_read(request.request);
  const bool watches_keys = std::holds_alternative<WatchRequest>(request.request);
  const Ticket ticket = waiting.add(std::move(request));
  if (watches_keys) {
    watch(turn, ticket);
  } else if (local) {
    answer_from_state(turn, ticket);
  } else {
    dispatch(turn, ticket);
  }
}

// "Surely not carried out" may be said only by one who knows. The same message may have been taken
// before, by this server when it led this term: then only silence is honest. A server that was
// already running when the term began remembers what it took in it (catalogue K1, K3).
void Replica::State::on_forward(Turn& turn,
                                const Message& message,
                                DirectoryId directory,
                                Duration timeout,
                                GuardedRequest&& forward) {
  const bool remembered = message.term > recovered_term;
  if (!remembered || !forwarded.take(message.from, directory, message.id)) {
    return;
  }
  WaitingRequest request{.id = {},
                         .origin = Origin{message.from, message.id},
                         .request = std::move(forward.request),
                         .asked = turn.now.mono,
                         .deadline = turn.now.mono + timeout,
                         .op = recorder.full() ? recorder.mid_of(message.from, message.id) : "",
                         .phase = phase::Queued{},
                         .guard = std::move(forward.guard)};
  std::optional<Refused> refusal = refusal_of(request.request);
  const Ticket ticket = waiting.add(std::move(request));
  if (refusal) {
    answer(turn, ticket, std::move(*refusal));
  } else {
    dispatch(turn, ticket);
  }
}

void Replica::State::on_forward_reply(Turn& turn,
                                      const Message& message,
                                      const ForwardReply& reply,
                                      Outcome&& outcome) {
  const std::optional<Ticket> ticket = waiting.forwarded_with(reply.request);
  if (!ticket) {
    return;
  }
  const auto* refused = std::get_if<Refused>(&outcome);
  if (refused != nullptr && refused->code == ErrorCode::not_leader) {
    // Surely not carried out, so it may be asked again: of the leader that is known by now, unless
    // that is who refused; then of whoever is heard leading next.
    waiting.move_to(*ticket, phase::Queued{});
    if (raft.leader() != message.from) {
      dispatch(turn, *ticket);
    }
    return;
  }
  if (message.term == raft.term()) {
    raft.learn_commit(turn, reply.applied);
  }
  // A member does not receive the entry that removes it.
  const auto* removal = std::get_if<RemoveRequest>(&waiting.at(*ticket).request);
  if (reply.applied <= applied || (removal != nullptr && removal->id == identity.node)) {
    return answer(turn, *ticket, std::move(outcome));
  }
  waiting.move_to(*ticket,
                  phase::Applying{reply.applied, std::make_shared<Outcome>(std::move(outcome))});
}

// Without a leader, or during a snapshot transfer, catching up may take longer than a client waits.
// The outcome is true all the same.
void Replica::State::answer_applied(Turn& turn) {
  const bool keeps_up = leader_status == LeaderContact::present && !incoming;
  while (const auto ticket =
             waiting.applying_up_to(keeps_up ? applied : Index{~std::uint64_t{0}})) {
    answer(turn, *ticket, std::move(*std::get<phase::Applying>(waiting.at(*ticket).phase).outcome));
  }
}

void Replica::State::dispatch(Turn& turn, Ticket ticket) {
  const Standing now = standing();
  if (now.leads) {
    if (!now.transferring) {
      lead(turn, ticket);
    }
    return;
  }
  if (waiting.at(ticket).origin) {
    answer(turn, ticket, Refused{ErrorCode::not_leader, "this server is not the leader"});
    return;
  }
  if (now.leader) {
    forward(turn, ticket, *now.leader);
  }
}

void Replica::State::forward(Turn& turn, Ticket ticket, const NodeId& leader) {
  const WaitingRequest& request = waiting.at(ticket);
  Message message =
      raft.make_message(turn,
                        leader,
                        ForwardRequest{request.deadline - turn.now.mono,
                                       encode_request(request.request, request.guard)});
  raft.record_send(turn, message);
  waiting.move_to(ticket, phase::Forwarded{leader, message.id});
  turn.out.early.push_back(std::move(message));
}

// answer() ends the request: nothing of it is used after that.
void Replica::State::lead(Turn& turn, Ticket ticket) {
  if (raft.disk_space() != DiskSpace::enough && needs_room(waiting.at(ticket).request)) {
    answer(turn,
           ticket,
           Refused{ErrorCode::read_only_disk,
                   "the disk of the leader " + identity.node.text +
                       " is full, and no other server could take over; free some space there"});
    return;
  }
  // Membership changes have no other check. Reads and writes are checked again when they take
  // effect.
  if (const auto& guard = waiting.at(ticket).guard; guard && values.is_stale(*guard)) {
    return answer(turn, ticket, stale_auth_refusal());
  }
  const auto read = [&] {
    waiting.move_to(ticket, phase::Reading{raft.request_read(turn, waiting.at(ticket).op)});
    answer_confirmed_reads(turn);
  };
  std::visit(
      overloaded{
          [&](const GetRequest&) { read(); },
          [&](const ListRequest&) { read(); },
          [&](const RenewRequest&) { read(); },
          [&](const LeasesRequest&) { read(); },
          [&](const WatchRequest&) { watch(turn, ticket); },
          [&](const TransactionRequest& it) { propose_transaction(turn, ticket, it); },
          [&](const CompactRequest& it) { propose(turn, ticket, CompactHistory{it.to}); },
          [&](const PutRequest&) { propose_write(turn, ticket); },
          [&](const DeleteRequest&) { propose_write(turn, ticket); },
          [&](const JoinRequest&) { waiting.move_to(ticket, phase::Changing{}); },
          [&](const RemoveRequest&) { waiting.move_to(ticket, phase::Changing{}); },
          [&](const PromoteRequest&) { waiting.move_to(ticket, phase::Changing{}); },
          [&](const TransferRequest& transfer) {
            if (transfer.to == identity.node) {
              answer(turn, ticket, Applied{raft.commit()});
            } else if (raft.transfer_to(turn, transfer.to)) {
              waiting.move_to(ticket, phase::HandingOver{});
            } else {
              answer(turn,
                     ticket,
                     Refused{ErrorCode::conflict,
                             "no other reachable voter can take over leadership"});
            }
          },
          [&](const MembersRequest&) { answer(turn, ticket, members_report(turn.now.mono)); },
          [&](const StatusRequest&) { answer(turn, ticket, status_report(turn.now.mono)); },
      },
      waiting.at(ticket).request);
}

void Replica::State::propose_write(Turn& turn, Ticket ticket) {
  std::optional<SessionKey> session = session_of(waiting.at(ticket).request);
  std::variant<Put, Delete> write = waiting.hand_out_write(ticket);
  if (!session) {
    std::visit([&](auto& it) { propose(turn, ticket, std::move(it)); }, write);
    return;
  }
  InSession once{.key = *std::move(session), .stamp = stamp_at(turn.now), .write = {}};
  std::visit([&](auto& it) { once.write = std::move(it); }, write);
  propose(turn, ticket, std::move(once));
}

SessionStamp Replica::State::stamp_at(const Moment& now) const {
  return {.time_us = session_clock.time_us(now),
          .life_us = options.session_life.count(),
          .sessions_max = options.sessions_max};
}

void Replica::State::propose(Turn& turn, Ticket ticket, const Command& command) {
  if (raft.log().bytes() >= options.log_bytes_max) {
    answer(turn,
           ticket,
           Refused{ErrorCode::busy,
                   "the Raft log has reached its size limit because snapshots do not keep up; "
                   "check the disk latency"});
    return;
  }
  if (raft.uncommitted_bytes() >= options.uncommitted_bytes_max) {
    answer(turn,
           ticket,
           Refused{ErrorCode::busy,
                   "too many uncommitted writes; check that a majority of the voters is running"});
    return;
  }
  const WaitingRequest& request = waiting.at(ticket);
  const Position position = raft.propose(turn, encode_command(command, request.guard), request.op);
  waiting.move_to(ticket, phase::Proposed{position.index, position.term});
}

std::optional<Refused> Replica::State::refusal_of_guard(const WaitingRequest& request) const {
  if (!request.guard) {
    return std::nullopt;
  }
  if (values.is_stale(*request.guard)) {
    return stale_auth_refusal();
  }
  const auto* renew = std::get_if<RenewRequest>(&request.request);
  const auto* report = std::get_if<LeasesRequest>(&request.request);
  const Lease* lease = values.leases().find(renew != nullptr    ? renew->lease
                                            : report != nullptr ? report->lease
                                                                : LeaseId{});
  if (lease != nullptr && request.guard->lease_keys &&
      !has_only_keys_in(*lease, *request.guard->lease_keys)) {
    return refusal_of_flaw(Flaw::forbidden);
  }
  return std::nullopt;
}

void Replica::State::answer_from_state(Turn& turn, Ticket ticket) {
  if (std::optional<Refused> refusal = refusal_of_guard(waiting.at(ticket))) {
    return answer(turn, ticket, *std::move(refusal));
  }
  if (const auto* renew = std::get_if<RenewRequest>(&waiting.at(ticket).request)) {
    renew_lease(turn, ticket, renew->lease);
    return;
  }
  if (const auto* leases = std::get_if<LeasesRequest>(&waiting.at(ticket).request)) {
    answer(turn, ticket, report_leases(leases->lease));
    return;
  }
  if (const auto* list = std::get_if<ListRequest>(&waiting.at(ticket).request)) {
    answer(turn, ticket, read_list(*list));
    return;
  }
  const auto& get = std::get<GetRequest>(waiting.at(ticket).request);
  const Versioned* found = values.find(get.key);
  answer(turn,
         ticket,
         found == nullptr ? Outcome(Missing{}) : Outcome(Found{found->value, found->revision}));
}

void Replica::State::answer(Turn& turn, Ticket ticket, Outcome outcome) {
  const WaitingRequest request = waiting.take(ticket);
  if (std::holds_alternative<phase::Watching>(request.phase)) {
    watches.remove(ticket);
  }
  if (const auto* refused = std::get_if<Refused>(&outcome); refused && request.may_be_done) {
    if (refused->code == ErrorCode::not_found &&
        std::holds_alternative<RemoveRequest>(request.request)) {
      outcome = Applied{raft.configuration_index()};  // the earlier attempt has removed the member
    } else {
      // Only of this attempt it is sure that it was not carried out (catalogue K3).
      outcome = Unknown{"an earlier attempt may have been applied; the last one was not: " +
                        refused->message};
    }
  }
  if (request.origin) {
    Message message =
        raft.make_message(turn,
                          request.origin->node,
                          ForwardReply{request.origin->message, applied, encode_outcome(outcome)});
    raft.record_send(turn, message);
    turn.out.early.push_back(std::move(message));
    return;
  }
  record_answer(turn, request, outcome);
  answer_client(turn, request.id, std::move(outcome));
}

void Replica::State::answer_client(Turn& turn, RequestId id, Outcome outcome) {
  turn.out.answers.push_back({.id = id,
                              .outcome = std::move(outcome),
                              .term = raft.term(),
                              .applied = applied,
                              .leader = raft.leader(),
                              .revisions = values.revisions(),
                              .cluster = cluster_hash});
}

Outcome Replica::State::outcome_at_deadline(const WaitingRequest& request) const {
  if (const auto* applying = std::get_if<phase::Applying>(&request.phase)) {
    return *applying->outcome;
  }
  const bool may_be_done = std::holds_alternative<phase::Proposed>(request.phase) ||
                           std::holds_alternative<phase::Forwarded>(request.phase) ||
                           request.may_be_done;
  if (may_be_done && !changes_nothing(request.request)) {
    return Unknown{"timed out waiting for a quorum to commit the change; it may still be applied"};
  }
  if (std::holds_alternative<phase::Changing>(request.phase)) {
    const auto* join = std::get_if<JoinRequest>(&request.request);
    if (join != nullptr && raft.configuration().contains(join->id)) {
      return Unknown{
          "server " + join->id.text +
          " is now a member, but was unreachable or did not catch up before the timeout; it counts "
          "toward the quorum once it has caught up. Remove it if it will not return"};
    }
    return Refused{ErrorCode::unavailable,
                   "the server was unreachable or did not catch up before the timeout; the quorum "
                   "is unchanged"};
  }
  if (std::holds_alternative<phase::HandingOver>(request.phase)) {
    return Refused{ErrorCode::unavailable,
                   "the leadership transfer timed out; no other server took over"};
  }
  return Refused{
      ErrorCode::no_quorum,
      stand.leads || stand.leader
          ? "timed out waiting for a quorum to confirm the leader"
          : "timed out waiting for a leader; check that a majority of the voters is running"};
}

}  // namespace graftd
