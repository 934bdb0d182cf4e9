#include "core/replica/base/errors.hpp"

#include "core/kv/txn_apply.hpp"

#include <string>

namespace graftd::replica {

namespace {

std::string describe(Revision revision) {
  return revision == Revision{} ? "the requested revision"
                                : "revision " + std::to_string(revision.value);
}

}  // namespace

kv::Error compacted_error(Revision requested, const Revisions& revisions) {
  return {kv::ErrorCode::compacted,
          describe(requested) + " has been compacted (oldest available: " +
              std::to_string(revisions.compacted.value) +
              "); read the keys again and continue from the revision of that read"};
}

kv::Error future_revision_error(Revision requested, const Revisions& revisions) {
  return {kv::ErrorCode::future_revision,
          describe(requested) + " is in the future (current revision: " +
              std::to_string(revisions.current.value) + ")"};
}

kv::Error unavailable_error(ServiceState state) {
  return {kv::ErrorCode::unavailable, std::string(reason_for(state))};
}

std::string quota_advice(const kv::QuotaStatus& quota) {
  const char* cure = "history is compacted as needed, so if live data fills the store, delete keys";
  if (quota.is_strict) {
    cure = quota.is_mostly_history()
               ? "most of it is history, so compact the history"
               : "most of it is live data, so delete keys and then compact the history";
  }
  return cure + std::string(quota.is_memory_scarcer() ? ", or give the smallest member more memory"
                                                      : ", or raise the quota on every member");
}

kv::Error command_error(kv::TxnError error, const kv::StateMachine& store) {
  const Revisions revisions = store.revisions();
  switch (error) {
    case kv::TxnError::lease_not_found:
      return {kv::ErrorCode::not_found, "lease not found; nothing was written"};
    case kv::TxnError::lease_exists:
      return {kv::ErrorCode::conflict, "a lease with this ID already exists; nothing was written"};
    case kv::TxnError::key_not_found:
      return {kv::ErrorCode::key_not_found, "key not found; nothing was written"};
    case kv::TxnError::future_revision:
      return future_revision_error({}, revisions);
    case kv::TxnError::compacted:
      return compacted_error({}, revisions);
    case kv::TxnError::too_many_leases:
      return {kv::ErrorCode::conflict,
              "this user holds its share of the cluster's leases; nothing was written: revoke "
              "unused leases, or attach several keys to one lease"};
    case kv::TxnError::forbidden:
      return kv::forbidden_lease_error();
    case kv::TxnError::quota_exceeded:
      return {kv::ErrorCode::quota_exceeded,
              "the store has reached its quota (NOSPACE alarm); nothing was written: " +
                  quota_advice(store.quota().status()) +
                  (store.quota().status().is_strict ? "; then run etcdctl alarm disarm" : "")};
    case kv::TxnError::corrupt:
      return {
          kv::ErrorCode::corrupt,
          "a CORRUPT alarm is active; nothing was written: replace the member that etcdctl alarm "
          "list names (if none, see graftd client status), then run etcdctl alarm disarm"};
    case kv::TxnError::too_many_visits:
      return {
          kv::ErrorCode::bad_request,
          "the transaction examines keys more than " +
              std::to_string(kv::TxnExecution::visits_max) + " times or compares " +
              std::to_string(kv::TxnExecution::compared_bytes_max >> 20) +
              " MiB of values, which would delay all other writes; nothing was written: compare or "
              "delete fewer overlapping ranges in one transaction"};
    case kv::TxnError::too_many_copies:
      return {kv::ErrorCode::bad_request,
              "the transaction stores more than " +
                  std::to_string(kv::TxnExecution::copied_bytes_max >> 20) +
                  " MiB of values again with ignore_value; nothing was written: update fewer keys "
                  "in one transaction"};
    case kv::TxnError::auth_changed:
      return stale_auth_error();
    case kv::TxnError::none:
      break;
  }
  return {kv::ErrorCode::bad_request, "the command was rejected; nothing was written"};
}

kv::Error stale_auth_error() {
  return {
      kv::ErrorCode::auth_changed,
      "users or roles changed while the request was in progress; it had no effect, so try again"};
}

kv::Error leader_lost_error() {
  return {kv::ErrorCode::no_quorum,
          "this member has had no leader for three election timeouts and may be missing writes; "
          "continue the watch on another member"};
}

kv::Error loading_snapshot_error() {
  return {kv::ErrorCode::unavailable,
          "this member is loading a snapshot from the leader; try again, or use another member"};
}

}  // namespace graftd::replica
