#include "core/replica/read_views.hpp"

#include "core/kv/freed_value.hpp"
#include "core/replica/errors.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

kv::Error view_lost_error() {
  return {kv::ErrorCode::unavailable,
          "the revision that was being read is no longer in this member's memory, because the read "
          "took too long after a compaction or the member installed a snapshot; try again"};
}

// A read within the oldest retained revision needs the values that this revision replaced, which
// are freed once no pin protects them.
bool has_freed_values(kv::RangeRead& read, const kv::History& history) {
  return read.revision() == history.retained() &&
         std::ranges::any_of(read.result().kvs, kv::is_placeholder, &kv::KeyValue::versioned);
}

}  // namespace

void ReadViews::start(StepContext& ctx, PendingId pending_id, const HashKey& hash_key) {
  const kv::Request& request = pending_.at(pending_id).request;
  const Revisions revisions = state_.store().revisions();
  if (const auto* txn = std::get_if<kv::TxnRequest>(&request)) {
    return open(ctx,
                {pending_id,
                 kv::TxnRead(txn->txn, revisions),
                 kv::result_budget(txn->paging == kv::Paging::pinned),
                 revisions.current,
                 state_.index()});
  }
  const auto& range = std::get<kv::RangeRequest>(request);
  const kv::ReadPoint point = range.continue_at.value_or(
      kv::ReadPoint{range.revision == Revision{} ? revisions.current : range.revision});
  const Revision revision = point.revision;
  if (revision > revisions.current) {
    return responder_.respond(ctx, pending_id, future_revision_error(revision, revisions));
  }
  if (revision < revisions.compacted && !range.continue_at) {
    return responder_.respond(ctx, pending_id, compacted_error(revision, revisions));
  }
  open(ctx,
       {pending_id,
        kv::RangeRead(range.range,
                      {range.limit, point, range.mode, range.keys_only, range.counts_values}),
        kv::result_budget(range.paging == kv::Paging::pinned),
        revisions.current,
        state_.index(),
        hash_key});
}

void ReadViews::open(StepContext& ctx, View&& view) {
  if (run_slice(ctx, view)) {
    return;
  }
  if (views_.empty()) {
    next_slice_at_ = ctx.now.mono + options_.read_slice_pause;
  }
  view.pin = responder_.pins().pin(
      std::visit([](const auto& read) { return read.revision(); }, view.read));
  pending_.set_phase(view.pending_id, phase::Scanning{});
  views_.push_back(std::move(view));
}

void ReadViews::run_next_slice(StepContext& ctx) {
  while (!views_.empty() && !pending_.contains(views_.front().pending_id)) {
    views_.pop_front();  // The request has timed out.
  }
  if (views_.empty()) {
    return;
  }
  next_slice_at_ = ctx.now.mono + options_.read_slice_pause;
  if (run_slice(ctx, views_.front())) {
    views_.pop_front();
  } else {
    views_.splice(views_.end(), views_, views_.begin());
  }
}

bool ReadViews::run_slice(StepContext& ctx, View& view) {
  const kv::StateMachine& store = state_.store();
  auto* range = std::get_if<kv::RangeRead>(&view.read);
  auto* txn = std::get_if<kv::TxnRead>(&view.read);
  kv::WorkBudget work(options_.read_slice_work);
  const bool is_retained =
      (range != nullptr ? range->revision() : txn->revision()) >= store.history().retained();
  if (is_retained && !(range != nullptr ? range->advance(store, work, view.budget)
                                        : txn->advance(store, work, view.budget))) {
    return false;
  }
  if (!is_retained || (range != nullptr && has_freed_values(*range, store.history()))) {
    responder_.respond(ctx, view.pending_id, view_lost_error());
  } else if (range != nullptr) {
    const std::optional<Digest> digest = range->digest();
    responder_.respond(
        ctx,
        view.pending_id,
        kv::RangeResponse{
            std::move(range->result()),
            range->revision(),
            view.current_revision,
            digest ? export_keys_hash(view.hash_key, range->revision(), *digest) : ExportedHash{}});
  } else if (const kv::TxnError error = txn->result().error; error != kv::TxnError::none) {
    responder_.respond(ctx, view.pending_id, command_error(error, store.revisions()));
  } else {
    responder_.respond(
        ctx,
        view.pending_id,
        kv::TxnResponse{view.index, view.current_revision, std::move(txn->result())});
  }
  return true;
}

}  // namespace graftd::replica
