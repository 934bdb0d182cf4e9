#include "core/replica/applier.hpp"

#include "core/time/duration.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace graftd::replica {

namespace {

// Keeps the line of an Apply event below its limit of 16 KB.
constexpr std::size_t entries_per_apply_event_max = 256;
// An entry is logged as slow from this duration on, as in etcd. With fewer slices, the delay was
// not its own.
constexpr Duration slow_entry_duration = std::chrono::milliseconds(100);
constexpr std::uint64_t slow_entry_slices = 16;
// With this many slices, it is logged however fast the machine is.
constexpr std::uint64_t large_entry_slices = 256;

}  // namespace

Applier::Applier(const Options& options,
                 const raft::State& raft,
                 AppliedState& state,
                 const integrity::Monitor& integrity,
                 event::Recorder& recorder,
                 const PendingRequests& pending,
                 RequestTracer& tracer,
                 Proposer& proposer,
                 Lessor& lessor,
                 SnapshotManager& snapshots,
                 const SnapshotReceiver& snapshot_receiver,
                 DamageHandler& damage)
    : options_(options),
      raft_(raft),
      state_(state),
      integrity_(integrity),
      recorder_(recorder),
      pending_(pending),
      tracer_(tracer),
      proposer_(proposer),
      lessor_(lessor),
      snapshots_(snapshots),
      snapshot_receiver_(snapshot_receiver),
      damage_(damage) {}

void Applier::run_slice(StepContext& ctx) {
  sliced_commit_index_ = raft_.commit_index;
  if (!has_work()) {
    return;
  }
  kv::WorkBudget budget(options_.apply_slice_work);
  const Index last = state_.is_applying() ? state_.index().next() : last_applicable();
  const auto may_continue = [&] {
    return state_.index() < std::min(last, last_applicable()) && !budget.is_spent();
  };
  while (may_continue()) {
    event::Apply event{.first = state_.index().next(),
                       .last = {},
                       .log_hashes = {},
                       .revisions = {},
                       .state_hash = {}};
    while (may_continue() && event.log_hashes.size() < entries_per_apply_event_max) {
      const Entry& entry = raft_.log.at(state_.index().next());
      if (!damage_.verify(entry) || !apply_entry(ctx, entry, budget)) {
        break;
      }
      if (!state_.store().memory_damage().empty()) {
        return;  // The result is discarded, and the entry is applied again after the reload.
      }
      damage_.take_digest(ctx);
      event.log_hashes.push_back(entry.log_hash);
      if (recorder_.is_full_trace()) {
        event.revisions.push_back(state_.store().revisions().current);
      }
    }
    if (!event.log_hashes.empty()) {
      event.last = state_.index();
      event.state_hash = state_.state_hash();
      recorder_.record(ctx, std::move(event));
    }
  }
  if (budget.awaited_load() != nullptr) {
    damage_.load_for_entry(ctx, budget.awaited_load());
    if (!integrity_.can_be_replaced()) {
      snapshots_.save_soon(state_.index().next());
    }
  }
  state_.sync_session_clock(ctx.now.mono);
}

Index Applier::last_applicable() const {
  if (!damage_.may_apply()) {
    return state_.index();
  }
  const Index commit = raft_.commit_index;
  return std::min(commit, snapshot_receiver_.replacement_index().value_or(commit));
}

bool Applier::apply_entry(StepContext& ctx, const Entry& entry, kv::WorkBudget& budget) {
  const Revision old_revision = state_.store().revisions().current;
  const bool wants_response =
      kv::needs_decoding(entry.payload) && pending_.find_proposed(entry.index).has_value();
  const std::optional<AppliedState::Result> applied =
      state_.apply(entry, raft_.configuration().hash_key, budget, wants_response);
  if (!applied || sliced_entry_.index == entry.index) {
    time_slice(ctx, entry);
  }
  if (!applied) {
    return false;
  }
  const AppliedState::Result& result = *applied;
  lessor_.on_applied(result);
  snapshots_.on_applied(entry);
  // A duplicate in a session carries the index of its first execution, which was traced then.
  const auto* txn_response = std::get_if<kv::TxnResponse>(&result.response);
  if (txn_response != nullptr && txn_response->index == entry.index) {
    tracer_.trace_txn(ctx, entry, old_revision, *txn_response, state_.store());
  }
  proposer_.on_applied(ctx, entry, result.response);
  return true;
}

void Applier::time_slice(StepContext& ctx, const Entry& entry) {
  if (sliced_entry_.index != entry.index) {
    sliced_entry_ = {entry.index, ctx.now.mono};
  }
  const Duration took = ctx.now.mono - sliced_entry_.started_at;
  const bool is_finished = !state_.is_applying();
  ++sliced_entry_.slices;
  if (sliced_entry_.slices < slow_entry_slices) {
    return;
  }
  if (is_finished) {
    // The author pauses for as long, so that slower followers keep up.
    proposer_.shares().extend(entry.index, ctx.now.mono + took);
  }
  if (is_finished ? took < slow_entry_duration && sliced_entry_.slices < large_entry_slices
                  : took < sliced_entry_.log_after) {
    return;
  }
  sliced_entry_.log_after = 2 * took;
  event::LogLine line{.level = "warn",
                      .module = "apply",
                      .message = is_finished ? "slow log entry delayed later writes"
                                             : "slow log entry is still being applied",
                      .fields = {{"index", std::to_string(entry.index.value)},
                                 {"took", format_duration(round_duration(took))}}};
  if (const SharedAuthor author = kv::stamp_of(entry.payload).author) {
    line.fields.emplace_back("user", author->user);
    line.fields.emplace_back("client", author->is_lease_expiry ? "lease expiry" : author->address);
  }
  recorder_.record(ctx, std::move(line));
}

}  // namespace graftd::replica
