#include "core/replica/repair/damage_handler.hpp"

#include "core/kv/read_view.hpp"

#include <algorithm>

namespace graftd::replica {
namespace {

// The bound on finding the inputs of a write; see kv::find_unloaded_inputs().
constexpr std::int64_t input_visits_max = 100'000;

constexpr const char* blocked_entry_advice =
    "start an intact member; if there is none, stop this one, and restore the file that `graftd "
    "export -salvage` writes";

using integrity::Fault;

DamageFound memory_damage(const std::string& part) {
  return {Fault::memory, part + " was damaged in memory"};
}

}  // namespace

// The log is read backward, so that new entries cannot prolong a pass.
bool DamageHandler::scrub(std::uint64_t bytes) {
  if (!state_.is_loaded()) {
    return false;
  }
  const raft::Log& log = raft_.state().log;
  if (!scrubbed_down_to_ && !state_.store().scrub(bytes)) {
    return false;
  }
  Index index = std::min(scrubbed_down_to_.value_or(log.last_index()), log.last_index());
  for (; log.contains(index) && bytes > 0; index = index.prev()) {
    const Entry& entry = log.at(index);
    bytes -= std::min<std::uint64_t>(bytes, approximate_bytes(entry));
    if (!entry.payload.is_intact() ||
        entry.log_hash !=
            next_log_hash(log.position_at(index.prev())->log_hash, entry.term, entry.payload)) {
      unreported_damage_ = memory_damage("log entry " + std::to_string(index.value));
    }
  }
  scrubbed_down_to_ = log.contains(index) ? std::optional(index) : std::nullopt;
  if (!scrubbed_down_to_ && !state_.sessions().is_intact()) {
    unreported_damage_ = memory_damage("a session");
  }
  return !scrubbed_down_to_;
}

void DamageHandler::on_damage(StepContext& ctx, const DamageFound& damage) {
  if (damage.fault == Fault::values) {
    return fetcher_.on_read_error(ctx.now.mono, damage.description);
  }
  if (damage.is_repaired && integrity_.has(damage.fault)) {
    return;  // Another file of that kind is still damaged.
  }
  if (damage.is_repaired && damage.fault == Fault::state_file && integrity_.has(Fault::values)) {
    return;  // The scrub has saved fetched values before the fetcher did.
  }
  integrity_.on_fault(ctx, damage.fault, damage.description);
  if (damage.is_repaired) {
    integrity_.on_fault_gone(damage.fault);
  } else if (damage.fault == Fault::log_file) {
    rewrite_log(ctx);
  }
}

void DamageHandler::rewrite_log(StepContext& ctx) {
  const raft::Log& log = raft_.state().log;
  for (Index index = log.last_index(); log.contains(index); index = index.prev()) {
    if (!log.at(index).payload.is_intact()) {
      return on_damage(ctx, memory_damage("log entry " + std::to_string(index.value)));
    }
  }
  raft_.rewrite_log(ctx);
  integrity_.on_fault_gone(Fault::log_file);  // The events of this step wait for the write.
}

void DamageHandler::on_load_failed(StepContext& ctx, const kv::SharedValueLoad& load) {
  fetcher_.on_read_error(ctx.now.mono, "");
  if (!fetcher_.on_load_ended(ctx, load) && !supplier_.on_load_ended(ctx, load)) {
    fetcher_.await(ctx, load);
  }
}

void DamageHandler::on_loaded(StepContext& ctx, const ValuesLoaded& loaded) {
  if (loaded.load != apply_load_) {
    fetcher_.on_load_ended(ctx, loaded.load);
    supplier_.on_load_ended(ctx, loaded.load);
  } else if (loaded.has_failed) {
    on_entry_blocked(ctx);
  } else {
    end_apply_load();
  }
}

void DamageHandler::on_state_replaced(StepContext& ctx) {
  end_apply_load();
  fetcher_.on_state_replaced(ctx);
}

integrity::MissingValues DamageHandler::missing_values() const {
  if (!fetcher_.has_missing_values()) {
    return integrity::MissingValues::none;
  }
  return is_blocked_ && fetcher_.is_left_behind() ? integrity::MissingValues::needed
                                                  : integrity::MissingValues::some;
}

void DamageHandler::advance(StepContext& ctx) {
  if (unreported_damage_) {
    on_damage(ctx, *std::exchange(unreported_damage_, std::nullopt));
  }
  if (ctx.now.mono >= next_apply_load_) {
    next_apply_load_ = Instant::max();
    ctx.out.loads.push_back(apply_load_);
  }
  fetcher_.advance(ctx);
  integrity_.set_missing_values(missing_values());
  if (const std::string& part = state_.store().memory_damage(); !part.empty()) {
    on_damage(ctx, memory_damage(part));
  }
  take_digest(ctx);
  integrity_.advance(ctx, state_.store().has_corrupt_alarm());
  take_digest(ctx);  // The leader may just have started a comparison.
  if (integrity_.condition() == Condition::reloading) {
    ctx.out.must_reload = true;
  }
}

Instant DamageHandler::deadline() const {
  return std::min({integrity_.deadline(), fetcher_.deadline(), next_apply_load_});
}

// ---- Applying entries ----

bool DamageHandler::verify(const Entry& entry) {
  if (state_.is_applying() || entry.payload.is_intact()) {
    return true;
  }
  unreported_damage_ = memory_damage("log entry " + std::to_string(entry.index.value));
  return false;
}

void DamageHandler::load_for_entry(StepContext& ctx, kv::SharedValueLoad load) {
  apply_load_ = std::move(load);
  apply_load_->is_urgent = true;
  ctx.out.loads.push_back(apply_load_);
}

void DamageHandler::end_apply_load() {
  apply_load_.reset();
  next_apply_load_ = Instant::max();
  is_blocked_ = false;
}

void DamageHandler::on_entry_blocked(StepContext& ctx) {
  is_blocked_ = true;
  next_apply_load_ = ctx.now.mono + options_.election_timeout;
  integrity_.set_missing_values(missing_values());
  if (!integrity_.may_serve()) {
    return;  // A snapshot or a reload will end it.
  }
  recorder_.record(ctx,
                   event::LogLine{"error",
                                  "apply",
                                  "cannot apply a log entry that compares a damaged value",
                                  {{"index", std::to_string(state_.index().next().value)},
                                   {"hint", blocked_entry_advice}}});
  if (raft_.state().is_leader() && !raft_.state().is_transferring()) {
    raft_.transfer_leadership(ctx, std::nullopt);
  }
}

void DamageHandler::take_digest(StepContext& ctx) {
  if (state_.is_loaded() && !state_.is_applying() && integrity_.awaits_digest(state_.index())) {
    integrity_.on_digest(ctx, state_.index(), state_.digest());
  }
}

// ---- Requests ----

kv::SharedValueLoad DamageHandler::inputs_to_verify(const kv::Txn& txn) const {
  if (integrity_.can_be_replaced() && !integrity_.has(Fault::values)) {
    return nullptr;
  }
  std::vector<kv::Value> values;
  std::int64_t visits_left = input_visits_max;
  kv::find_unloaded_inputs(state_.store(), txn, visits_left, values);
  if (std::ranges::all_of(values, &kv::Value::load_if_resident)) {
    return nullptr;
  }
  return std::make_shared<kv::ValueLoad>(
      kv::ValueLoad{.values = std::move(values), .only_verifies = true});
}

kv::Error DamageHandler::error_for(std::span<const kv::Value> values) const {
  if (!fetcher_.has_missing_values()) {
    return {kv::ErrorCode::unavailable,
            "this member could not read a value from its disk; try again"};
  }
  const std::vector<std::string_view> keys = fetcher_.missing_keys(values);
  const std::string names = keys.empty() ? "keys that its log names" : kv::name_keys(keys);
  const std::string advice(is_blocked_ ? blocked_entry_advice : damaged_values_advice);
  return {kv::ErrorCode::unavailable,
          "this member has a damaged value for " + names + "; " + advice};
}

}  // namespace graftd::replica
