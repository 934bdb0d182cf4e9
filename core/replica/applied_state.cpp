#include "core/ensure.hpp"
#include "core/replica/state.hpp"

#include <algorithm>
#include <optional>
#include <utility>

// What committed entries do to the state, and what those who asked for them are told.

namespace graftd {

namespace {

// So that an event line stays below its limit of 16 KB.
constexpr std::size_t applied_in_one_event_max = 256;

FirstDecision summary_of(const Decision& decision, Revision revision, bool changed) {
  FirstDecision first{
      .revision = revision, .held = decision.held, .changed = changed, .flaw = decision.flaw};
  for (const OperationResult& result : decision.results) {
    if (const auto* granted = std::get_if<LeaseGranted>(&result)) {
      first.granted = granted->id;  // one transaction grants one
    }
  }
  return first;
}

}  // namespace

Refused Replica::State::refusal_of_flaw(Flaw flaw) const {
  switch (flaw) {
    case Flaw::lease_missing:
      return {ErrorCode::not_found, "lease not found; nothing was written"};
    case Flaw::lease_taken:
      return {ErrorCode::conflict, "a lease with this ID already exists; nothing was written"};
    case Flaw::key_missing:
      return {ErrorCode::key_missing, "key not found; nothing was written"};
    case Flaw::not_yet:
      return future_refusal({});
    case Flaw::compacted:
      return compacted_refusal({});
    case Flaw::forbidden:
      return {ErrorCode::forbidden,
              "the lease has keys that this user has no permission for; use a lease of your own"};
    case Flaw::too_many_keys:
    case Flaw::none:
      break;
  }
  return {ErrorCode::bad_request,
          "no more than " + std::to_string(erased_max) +
              " keys can be deleted at once, compared by a transaction or attached to one lease; "
              "nothing was written. Delete large ranges in batches, with a limit"};
}

Refused Replica::State::stale_auth_refusal() {
  return {
      ErrorCode::auth_changed,
      "users or roles changed while the request was in progress; it had no effect, so try again"};
}

void Replica::State::apply_committed(Turn& turn) {
  if (applied >= raft.commit()) {
    return;
  }
  while (applied < raft.commit()) {
    event::Apply event{
        .first = applied.next(), .last = {}, .chains = {}, .revisions = {}, .state = {}};
    while (applied < raft.commit() && event.chains.size() < applied_in_one_event_max) {
      const Entry& entry = raft.log().at(applied.next());
      const Revision before = values.revisions().revision;
      const Outcome outcome = carry_out(entry);
      const auto* decided = std::get_if<Decided>(&outcome);
      if (decided != nullptr && decided->index == entry.index) {  // not an earlier one
        record_decision(turn, entry, before, *decided);
      }
      applied = entry.index;
      bytes_since_snapshot += weight_of(entry);
      event.chains.push_back(entry.chain);
      if (recorder.full()) {
        event.revisions.push_back(values.revisions().revision);
      }
      answer_proposed(turn, entry, outcome);
    }
    event.last = applied;
    event.state = state_digest();
    recorder.record(turn, std::move(event));
  }
  session_clock.see(sessions.time_us(), turn.now.mono);
}

void Replica::State::answer_proposed(Turn& turn, const Entry& entry, const Outcome& outcome) {
  while (const std::optional<Ticket> ticket = waiting.proposed_at(entry.index)) {
    const WaitingRequest& request = waiting.at(*ticket);
    const auto* renewal = std::get_if<RenewRequest>(&request.request);
    // Another entry at this index is the only proof that ours is not in the log for good.
    if (std::get<phase::Proposed>(request.phase).term != entry.term) {
      answer(turn,
             *ticket,
             Refused{ErrorCode::not_leader,
                     "this server lost leadership before the write was replicated; the write was "
                     "not applied"});
    } else if (renewal != nullptr && std::holds_alternative<Applied>(outcome)) {
      answer(turn, *ticket, outcome_of_renewal(renewal->lease));
    } else {
      answer(turn, *ticket, outcome);
    }
  }
}

// A stale guard is rejected before the session sees the entry, so that the retry is not taken for a
// duplicate.
Outcome Replica::State::carry_out(const Entry& entry) {
  if (const std::optional<AuthGuard> guard = guard_of(entry.payload);
      guard && values.is_stale(*guard)) {
    return stale_auth_refusal();
  }
  return holds_session(entry.payload) ? carry_out_in_session(entry) : carry_out_fresh(entry, {});
}

// Only the first time that it comes (catalogue K1, K4).
Outcome Replica::State::carry_out_in_session(const Entry& entry) {
  const std::optional<Command> command = decode_command(entry.payload);
  ensure(command.has_value(), "a committed entry can be read");
  const auto& in_session = std::get<InSession>(*command);
  const Sessions::Verdict verdict = sessions.take(entry.index, in_session);
  if (const auto* repeated = std::get_if<Sessions::Repeated>(&verdict)) {
    const KeyTransaction* transaction = transaction_in(*command);
    return transaction == nullptr ? Applied{repeated->index, repeated->first.value().revision}
                                  : repeat(*transaction, *repeated);
  }
  if (const auto* denied = std::get_if<Sessions::Denied>(&verdict)) {
    return Refused{ErrorCode::conflict, denied->message};
  }
  return carry_out_fresh(entry, &in_session.key);
}

Outcome Replica::State::repeat(const KeyTransaction& transaction,
                               const Sessions::Repeated& repeated) const {
  const FirstDecision& first = repeated.first.value();
  if (first.flaw != Flaw::none) {
    return refusal_of_flaw(first.flaw);
  }
  std::optional<Decision> decision = values.decide_again(transaction, first);
  if (!decision) {
    return Refused{ErrorCode::compacted,
                   "the transaction was already applied: its comparisons " +
                       std::string(first.held ? "succeeded" : "failed") +
                       ", and the store was at revision " + std::to_string(first.revision.value) +
                       "; the results of its reads and deletes are no longer available"};
  }
  return Decided{repeated.index, first.revision, *std::move(decision)};
}

Outcome Replica::State::carry_out_fresh(const Entry& entry, const SessionKey* session) {
  const Revision before = values.revisions().revision;
  StateMachine::Done done = values.apply(entry.index, entry.payload);
  if (session != nullptr) {
    sessions.remember(*session,
                      done.decision
                          ? summary_of(*done.decision, done.revision, done.revision > before)
                          : FirstDecision{.revision = done.revision});
  }
  if (done.flaw != Flaw::none) {
    return refusal_of_flaw(done.flaw);
  }
  if (done.ended != LeaseId{}) {
    lessor.forget(done.ended);
  }
  if (done.granted != LeaseId{} && lessor.is_started()) {
    lessor.grant(done.granted, values.leases().find(done.granted)->time);
  }
  if (done.decision) {
    return Decided{entry.index, done.revision, std::move(*done.decision)};
  }
  return Applied{entry.index, done.revision};
}

}  // namespace graftd
