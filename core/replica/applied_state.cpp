#include "core/replica/applied_state.hpp"

#include "core/ensure.hpp"
#include "core/replica/errors.hpp"

#include <optional>
#include <string>
#include <utility>

namespace graftd::replica {

namespace {

// Returns the summary of a transaction's result that its session stores for retries.
kv::CachedResult make_cached_result(const kv::TxnResult& txn_result,
                                    Revision revision,
                                    bool changed) {
  kv::CachedResult cached{.revision = revision,
                          .succeeded = txn_result.succeeded,
                          .changed = changed,
                          .error = txn_result.error};
  for (const kv::OperationResult& result : txn_result.results) {
    if (const auto* grant = std::get_if<kv::GrantLeaseResult>(&result)) {
      cached.granted_lease = grant->id;  // A transaction grants at most one lease.
    }
  }
  return cached;
}

}  // namespace

AppliedState::AppliedState(kv::Snapshot& snapshot, Instant now)
    : store_(std::move(snapshot.state_machine)),
      sessions_(std::move(snapshot.sessions)),
      index_(snapshot.metadata.position.index) {
  ensure(state_hash() == snapshot.metadata.state_hash,
         "a recovered snapshot matches its state hash");
  sync_session_clock(now);
}

AppliedState::Result AppliedState::apply(const Entry& entry, const HashKey& hash_key) {
  index_ = entry.index;
  // A stale auth guard is rejected before the session sees the entry, so that the retry is not
  // mistaken for a duplicate.
  if (const std::optional<kv::AuthGuard> guard = kv::guard_of(entry.payload);
      guard && store_.is_stale(*guard)) {
    return {stale_auth_error()};
  }
  return kv::is_session_write(entry.payload) ? apply_session_write(entry, hash_key)
                                             : execute(entry, nullptr);
}

AppliedState::Result AppliedState::apply_session_write(const Entry& entry,
                                                       const HashKey& hash_key) {
  const std::optional<kv::Command> command = kv::decode_command(entry.payload);
  ensure(command.has_value(), "a committed entry is decodable");
  const auto& session_write = std::get<kv::SessionWrite>(*command);
  const kv::OwnerId owner = kv::guard_of(entry.payload).value_or(kv::AuthGuard{}).owner;
  const kv::Sessions::CheckResult check =
      sessions_.register_write(entry.index, session_write, hash_key, owner);
  if (const auto* duplicate = std::get_if<kv::Sessions::Duplicate>(&check)) {
    if (const kv::Txn* txn = kv::find_txn(*command)) {
      return {replay(*txn, *duplicate)};
    }
    return {kv::AppliedResponse{duplicate->index, duplicate->result.value().revision}};
  }
  if (const auto* rejected = std::get_if<kv::Sessions::Rejected>(&check)) {
    return {kv::Error{kv::ErrorCode::conflict, rejected->message}};
  }
  return execute(entry, &session_write.key);
}

AppliedState::Result AppliedState::execute(const Entry& entry, const kv::SessionKey* session) {
  const Revision old_revision = store_.revisions().current;
  kv::StateMachine::ApplyResult result = store_.apply(entry.index, entry.payload);
  if (session != nullptr) {
    sessions_.cache_result(
        *session,
        result.txn_result ? make_cached_result(
                                *result.txn_result, result.revision, result.revision > old_revision)
                          : kv::CachedResult{.revision = result.revision});
  }
  if (result.error != kv::TxnError::none) {
    return {command_error(result.error, store_.revisions())};
  }
  if (result.txn_result) {
    return {kv::TxnResponse{entry.index, result.revision, std::move(*result.txn_result)},
            result.granted_lease,
            result.revoked_lease};
  }
  return {kv::AppliedResponse{entry.index, result.revision},
          result.granted_lease,
          result.revoked_lease};
}

kv::Response AppliedState::replay(const kv::Txn& txn,
                                  const kv::Sessions::Duplicate& duplicate) const {
  const kv::CachedResult& cached = duplicate.result.value();
  if (cached.error != kv::TxnError::none) {
    return command_error(cached.error, store_.revisions());
  }
  std::optional<kv::TxnResult> txn_result = store_.replay_txn(txn, cached);
  if (!txn_result) {
    return kv::Error{kv::ErrorCode::compacted,
                     "the transaction was already applied: its comparisons " +
                         std::string(cached.succeeded ? "succeeded" : "failed") +
                         ", and the store was at revision " +
                         std::to_string(cached.revision.value) +
                         "; the results of its reads and deletes are no longer available"};
  }
  return kv::TxnResponse{duplicate.index, cached.revision, *std::move(txn_result)};
}

kv::StateMachine AppliedState::restore(Index index,
                                       kv::StateMachine store,
                                       kv::Sessions sessions,
                                       Instant now) {
  index_ = index;
  sessions_ = std::move(sessions);
  sync_session_clock(now);
  return std::exchange(store_, std::move(store));
}

void AppliedState::rebase_unsaved(const kv::StateMachine& store, const kv::Sessions& sessions) {
  sessions_.rebase_on(sessions);
  store_.leases().rebase_on(store.leases());
  store_.history().rebase_on(store.history(), store.revisions().current);
}

kv::SnapshotDelta AppliedState::drain_unsaved(kv::SnapshotMetadata metadata) {
  kv::StateMachine::Unsaved unsaved = store_.drain_unsaved();
  return {.metadata = std::move(metadata),
          .commands = std::move(unsaved.commands),
          .records = kv::drain_record_changes(store_, sessions_),
          .put_metadata = std::move(unsaved.put_metadata)};
}

}  // namespace graftd::replica
