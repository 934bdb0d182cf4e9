#include "core/replica/reads/txn_result_reader.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

void TxnResultReader::advance(StepContext& ctx, std::uint64_t work, bool is_tick) {
  has_work_ = false;
  if (!pending_.any_in_phase<phase::Collecting>()) {
    return;
  }
  const std::vector<PendingId> pending_ids = pending_.in_phase<phase::Collecting>();
  for (const PendingId pending_id : pending_ids) {
    phase::Collecting::State& state =
        *std::get<phase::Collecting>(pending_.at(pending_id).phase).state;
    if (store_.revisions().current < state.revision) {
      continue;
    }
    if (state.is_started && !is_tick) {
      has_work_ = true;
      continue;
    }
    state.is_started = true;
    kv::WorkBudget budget(work / pending_ids.size() + 1);
    if (!state.reads.is_available(store_)) {
      responder_.respond(
          ctx,
          pending_id,
          kv::UnknownOutcome{"the transaction was applied, but this server installed "
                             "a snapshot that lacks the results of its reads"});
    } else if (std::optional<kv::TxnResult> result = state.reads.run(store_, budget)) {
      responder_.respond(
          ctx, pending_id, kv::TxnResponse{state.index, state.revision, *std::move(result)});
    } else {
      has_work_ = true;
    }
  }
}

// Each compaction waits for the transactions that were pending when it was applied.
Revision TxnResultReader::oldest_pinned() {
  if (const Revision compacted = store_.revisions().compacted; compacted != compacted_) {
    pins_.push_back({pending_.last_id(), std::exchange(compacted_, compacted)});
  }
  while (!pins_.empty() && pins_.front().last_request < pending_.oldest_local_txn()) {
    pins_.pop_front();
  }
  return pins_.empty() ? Revision{json_safe_limit} : pins_.front().revision;
}

}  // namespace graftd::replica
