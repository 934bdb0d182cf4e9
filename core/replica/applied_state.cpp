#include "core/replica/applied_state.hpp"

#include "core/ensure.hpp"
#include "core/replica/errors.hpp"

#include <optional>
#include <string>
#include <utility>

namespace graftd {

namespace {

FirstDecision first_decision_of(const Decision& decision, Revision revision, bool changed) {
  FirstDecision first{
      .revision = revision, .held = decision.held, .changed = changed, .flaw = decision.flaw};
  for (const OperationResult& result : decision.results) {
    if (const auto* granted = std::get_if<LeaseGranted>(&result)) {
      first.granted = granted->id;  // A transaction grants at most one lease.
    }
  }
  return first;
}

}  // namespace

AppliedState::AppliedState(Snapshot& snapshot, Instant now)
    : store_(std::move(snapshot.values)),
      sessions_(std::move(snapshot.sessions)),
      index_(snapshot.head.position.index) {
  ensure(digest() == snapshot.head.digest, "a recovered snapshot matches its digest");
  sync_session_clock(now);
}

AppliedState::Result AppliedState::apply(const Entry& entry) {
  index_ = entry.index;
  // A stale guard is rejected before the session sees the entry, so that the retry is not taken for
  // a duplicate.
  if (const std::optional<AuthGuard> guard = guard_of(entry.payload);
      guard && store_.is_stale(*guard)) {
    return {stale_auth_error()};
  }
  return holds_session(entry.payload) ? apply_in_session(entry) : execute(entry, nullptr);
}

AppliedState::Result AppliedState::apply_in_session(const Entry& entry) {
  const std::optional<Command> command = decode_command(entry.payload);
  ensure(command.has_value(), "a committed entry can be read");
  const auto& in_session = std::get<InSession>(*command);
  const Sessions::Verdict verdict = sessions_.take(entry.index, in_session);
  if (const auto* repeated = std::get_if<Sessions::Repeated>(&verdict)) {
    if (const KeyTransaction* transaction = transaction_in(*command)) {
      return {replay(*transaction, *repeated)};
    }
    return {Applied{repeated->index, repeated->first.value().revision}};
  }
  if (const auto* denied = std::get_if<Sessions::Denied>(&verdict)) {
    return {Refused{ErrorCode::conflict, denied->message}};
  }
  return execute(entry, &in_session.key);
}

AppliedState::Result AppliedState::execute(const Entry& entry, const SessionKey* session) {
  const Revision before = store_.revisions().revision;
  StateMachine::Done done = store_.apply(entry.index, entry.payload);
  if (session != nullptr) {
    sessions_.remember(
        *session,
        done.decision ? first_decision_of(*done.decision, done.revision, done.revision > before)
                      : FirstDecision{.revision = done.revision});
  }
  if (done.flaw != Flaw::none) {
    return {command_error(done.flaw, store_.revisions())};
  }
  if (done.decision) {
    return {
        Decided{entry.index, done.revision, std::move(*done.decision)}, done.granted, done.ended};
  }
  return {Applied{entry.index, done.revision}, done.granted, done.ended};
}

Outcome AppliedState::replay(const KeyTransaction& transaction,
                             const Sessions::Repeated& repeated) const {
  const FirstDecision& first = repeated.first.value();
  if (first.flaw != Flaw::none) {
    return command_error(first.flaw, store_.revisions());
  }
  std::optional<Decision> decision = store_.decide_again(transaction, first);
  if (!decision) {
    return Refused{ErrorCode::compacted,
                   "the transaction was already applied: its comparisons " +
                       std::string(first.held ? "succeeded" : "failed") +
                       ", and the store was at revision " + std::to_string(first.revision.value) +
                       "; the results of its reads and deletes are no longer available"};
  }
  return Decided{repeated.index, first.revision, *std::move(decision)};
}

StateMachine AppliedState::restore(Index index,
                                   StateMachine store,
                                   Sessions sessions,
                                   Instant now) {
  index_ = index;
  sessions_ = std::move(sessions);
  sync_session_clock(now);
  return std::exchange(store_, std::move(store));
}

void AppliedState::rebase_unsaved(const StateMachine& store, const Sessions& sessions) {
  sessions_.go_on_from(sessions);
  store_.leases().go_on_from(store.leases());
  store_.history().go_on_from(store.history(), store.revisions().revision);
}

SaveChanges AppliedState::take_unsaved(SnapshotHead head) {
  StateMachine::Unsaved unsaved = store_.take_unsaved();
  return {.head = std::move(head),
          .writes = std::move(unsaved.commands),
          .records = take_record_changes(store_, sessions_),
          .counts = std::move(unsaved.counts)};
}

}  // namespace graftd
