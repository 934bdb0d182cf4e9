#include "core/replica/repair/value_fetcher.hpp"

#include "core/base/ensure.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace graftd::replica {
namespace {

// The search blocks the replica, so it runs at most once per this time per version.
constexpr Duration search_pause = std::chrono::microseconds(2);
constexpr std::size_t waiting_loads_max = 1000;
constexpr int requests_per_batch_max = 3;
constexpr Duration reply_timeout_max = std::chrono::seconds(20);
constexpr std::uint64_t restored_bytes_max = 8 << 20;  // In memory.
constexpr Duration save_retry_delay = std::chrono::seconds(5);

bool is_unreadable(const kv::Value& value) {
  return !value.is_loaded() && value.damage() != kv::ValueCell::Damage::none;
}

bool is_readable_again(const kv::DamagedValue& damaged) { return !is_unreadable(damaged.value); }

// Returns the cells of the unreadable values of `loads`.
std::set<const kv::ValueCell*> unreadable_cells(const std::vector<kv::SharedValueLoad>& loads) {
  std::set<const kv::ValueCell*> cells;
  for (const kv::SharedValueLoad& load : loads) {
    for (const kv::Value& value : load->values) {
      if (is_unreadable(value)) {
        cells.insert(value.cell());
      }
    }
  }
  return cells;
}

}  // namespace

void ValueFetcher::advance(StepContext& ctx) {
  if (!state_.is_loaded()) {
    return;
  }
  if (ctx.now.mono >= next_search_) {
    search(ctx);
  }
  if (batch_ && ctx.now.mono >= batch_->deadline) {
    if (batch_->requests < requests_per_batch_max) {
      ask_peers(ctx);
    } else {
      expired_id_ = batch_id_;
      end_batch(ctx);
    }
  }
  if (!batch_ && !queue_.empty() && has_memory()) {
    start_batch(ctx);
  }
}

Instant ValueFetcher::deadline() const {
  if (!state_.is_loaded()) {
    return Instant::max();
  }
  return std::min(next_search_, batch_ ? batch_->deadline : Instant::max());
}

bool ValueFetcher::has_memory() const { return unsaved_bytes_ < restored_bytes_max; }

bool ValueFetcher::is_left_behind() const { return peers_applied_ > state_.index(); }

std::vector<std::string_view> ValueFetcher::missing_keys(std::span<const kv::Value> values) const {
  std::vector<std::string_view> keys;
  for (const kv::Value& value : values) {
    if (const auto found = missing_.find(value.cell()); found != missing_.end()) {
      keys.push_back(found->second.damaged.key);
    }
  }
  return keys;
}

void ValueFetcher::on_state_replaced(StepContext& ctx) {
  queue_.clear();
  batch_.reset();
  missing_.clear();
  unsaved_.clear();
  unsaved_bytes_ = 0;
  read_error_.clear();
  release_waiting(ctx, unreadable_cells(waiting_));
}

// ---- Finding the damaged values ----

void ValueFetcher::on_read_error(Instant now, const std::string& error) {
  if (read_error_.empty()) {
    read_error_ = error;
  }
  search_soon(now);
}

void ValueFetcher::search_soon(Instant now) {
  next_search_ = std::min(next_search_, std::max(search_allowed_at_, now));
}

// The search repeats while there is damage, because an operator may delete the keys.
void ValueFetcher::search(StepContext& ctx) {
  const kv::StateMachine& store = state_.store();
  std::vector<kv::DamagedValue> damaged = kv::find_damaged_values(store);
  search_allowed_at_ = ctx.now.mono + search_pause * static_cast<std::int64_t>(
                                                         store.size() + store.history().size());
  next_search_ = search_allowed_at_ + options_.election_timeout;

  std::set<const kv::ValueCell*> compacted = unreadable_cells(waiting_);
  std::map<const kv::ValueCell*, Missing> still_missing;
  for (const kv::DamagedValue& one : damaged) {
    if (one.value.damage() == kv::ValueCell::Damage::memory) {
      return integrity_.on_fault(
          ctx, integrity::Fault::memory, "key " + kv::name_key(one.key) + " was damaged in memory");
    }
    compacted.erase(one.value.cell());
    still_missing.insert(missing_.extract(one.value.cell()));
  }
  missing_ = std::move(still_missing);
  release_waiting(ctx, compacted);

  if (damaged.empty() && unsaved_.empty() && !batch_) {
    if (!read_error_.empty() && !integrity_.has(integrity::Fault::values)) {
      recorder_.record(ctx,
                       event::LogLine{"warn",
                                      "apply",
                                      "could not read a value, but no key has lost one",
                                      {{"error", read_error_}}});
    }
    integrity_.on_fault_gone(integrity::Fault::values);
    read_error_.clear();
    next_search_ = Instant::max();
    reply_timeout_ = options_.election_timeout;
  } else if (!damaged.empty()) {
    // An incident from before a restart would otherwise count as repaired.
    const bool continues_incident =
        !integrity_.has(integrity::Fault::values) && integrity_.status().incident.is_open();
    if (missing_.size() == damaged.size() || continues_incident) {
      report(ctx, damaged);
    }
  }
  enqueue(std::move(damaged), ctx.now.mono);
}

// The values that a load waits for come first, and the missing ones take turns at the end.
void ValueFetcher::enqueue(std::vector<kv::DamagedValue> damaged, Instant now) {
  const std::set<const kv::ValueCell*> awaited = unreadable_cells(waiting_);
  std::vector<kv::DamagedValue> retries;
  queue_.clear();
  for (kv::DamagedValue& one : damaged) {
    if (is_missing(one.value)) {
      retries.push_back(std::move(one));
    } else if (awaited.contains(one.value.cell())) {
      queue_.push_front(std::move(one));
    } else {
      queue_.push_back(std::move(one));
    }
  }
  if (!queue_.empty() && batch_ && batch_->is_retry && batch_->own_read == nullptr) {
    batch_.reset();
  }
  if (now >= next_retry_) {
    std::ranges::stable_sort(retries, {}, [&](const kv::DamagedValue& one) {
      return missing_.at(one.value.cell()).asked_at;
    });
    std::ranges::move(retries, std::back_inserter(queue_));
  }
}

void ValueFetcher::report(StepContext& ctx, std::span<const kv::DamagedValue> damaged) {
  std::vector<std::string_view> keys;
  for (const kv::DamagedValue& one : damaged) {
    keys.push_back(one.key);
  }
  const std::string cause = read_error_.empty() ? "" : " (" + read_error_ + ")";
  integrity_.on_fault(ctx,
                      integrity::Fault::values,
                      "the disk has a damaged value for " + kv::name_keys(keys) + cause);
}

// ---- The loads that wait ----

void ValueFetcher::await(StepContext& ctx, kv::SharedValueLoad load) {
  if (waiting_.size() >= waiting_loads_max && !load->is_urgent) {
    ctx.out.abandoned_loads.push_back(std::move(load));
  } else {
    release_or_keep(ctx, std::move(load), {});
  }
}

// `lost` has further cells that will not be restored.
void ValueFetcher::release_waiting(StepContext& ctx, const std::set<const kv::ValueCell*>& lost) {
  for (kv::SharedValueLoad& load : std::exchange(waiting_, {})) {
    release_or_keep(ctx, std::move(load), lost);
  }
}

void ValueFetcher::release_or_keep(StepContext& ctx,
                                   kv::SharedValueLoad load,
                                   const std::set<const kv::ValueCell*>& lost) {
  const bool is_stalled =
      !has_memory() && (save_failed_at_ || integrity_.has(integrity::Fault::state_file));
  const auto is_hopeless = [&](const kv::Value& value) {
    return is_unreadable(value) &&
           (is_stalled || is_missing(value) || lost.contains(value.cell()) ||
            value.damage() == kv::ValueCell::Damage::memory);
  };
  if (std::ranges::any_of(load->values, is_hopeless)) {
    ctx.out.abandoned_loads.push_back(std::move(load));
  } else if (std::ranges::any_of(load->values, is_unreadable)) {
    waiting_.push_back(std::move(load));
  } else {
    ctx.out.loads.push_back(std::move(load));
  }
}

// ---- One batch ----

void ValueFetcher::start_batch(StepContext& ctx) {
  Batch batch{.is_retry = true, .own_read = std::make_shared<kv::ValueLoad>()};
  std::size_t bytes = 0;
  while (!queue_.empty() && bytes < kv::load_batch_bytes &&
         batch.values.size() < WantedValues::count_max) {
    kv::DamagedValue next = std::move(queue_.front());
    queue_.pop_front();
    const bool must_rest =
        is_missing(next.value) && (ctx.now.mono < next_retry_ || !batch.is_retry);
    if (is_readable_again(next) || must_rest) {
      continue;
    }
    batch.is_retry = is_missing(next.value);
    bytes += next.key.size() + next.value.size();
    batch.own_read->values.push_back(next.value);
    batch.values.push_back(std::move(next));
  }
  if (!batch.values.empty()) {
    ctx.out.loads.push_back(batch.own_read);
    batch_ = std::move(batch);
    ++batch_id_;
  }
}

bool ValueFetcher::on_load_ended(StepContext& ctx, const kv::SharedValueLoad& load) {
  if (!batch_ || batch_->own_read != load) {
    return false;
  }
  batch_->own_read.reset();
  std::erase_if(batch_->values, is_readable_again);
  if (!batch_->values.empty()) {
    if (!integrity_.has(integrity::Fault::values)) {
      report(ctx, batch_->values);
    }
    for (const auto& [peer, member] : raft_.state().configuration().members) {
      if (peer != self_) {
        batch_->silent_peers.insert(peer);
      }
    }
  }
  if (batch_->silent_peers.empty()) {
    end_batch(ctx);
  } else {
    ask_peers(ctx);
  }
  return true;
}

void ValueFetcher::ask_peers(StepContext& ctx) {
  WantedValues wanted{batch_id_};
  for (const kv::DamagedValue& damaged : batch_->values) {
    wanted.names.push_back(damaged.name());
  }
  const raft::ValueRequest request{encode_values(wanted)};
  for (const NodeId& peer : batch_->silent_peers) {
    raft_.send_message(ctx, peer, request);
  }
  ++batch_->requests;
  batch_->deadline = ctx.now.mono + reply_timeout_;
}

void ValueFetcher::on_reply(StepContext& ctx, const NodeId& peer, const SuppliedValues& supplied) {
  if (expired_id_ != 0 && supplied.id <= expired_id_) {  // The peer or its link is slow.
    expired_id_ = 0;
    reply_timeout_ = std::min(2 * reply_timeout_, reply_timeout_max);
  }
  if (!batch_ || supplied.id != batch_id_ || !batch_->silent_peers.contains(peer)) {
    return;
  }
  batch_->silent_peers.erase(peer);
  peers_applied_ = std::max(peers_applied_, supplied.applied);
  for (std::size_t i = 0; i < std::min(batch_->values.size(), supplied.values.size()); ++i) {
    const kv::DamagedValue& damaged = batch_->values[i];
    if (is_unreadable(damaged.value) && damaged.name().matches(supplied.values[i])) {
      restore(ctx, damaged, supplied.values[i]);
    }
  }
  if (batch_->silent_peers.empty() || std::ranges::all_of(batch_->values, is_readable_again)) {
    end_batch(ctx);
  } else {
    release_waiting(ctx);
  }
}

void ValueFetcher::restore(StepContext& ctx,
                           const kv::DamagedValue& damaged,
                           const SharedBytes& bytes) {
  damaged.value.cell()->restore(bytes);
  missing_.erase(damaged.value.cell());
  unsaved_.push_back(damaged.value);
  unsaved_bytes_ += bytes.size();
  if (!damaged.value.is_large()) {
    integrity_.on_fault(ctx,
                        integrity::Fault::state_file,
                        "state.db has a damaged value for key " + kv::name_key(damaged.key));
  }
}

void ValueFetcher::end_batch(StepContext& ctx) {
  for (const kv::DamagedValue& damaged : batch_->values) {
    if (is_unreadable(damaged.value)) {
      missing_.insert_or_assign(damaged.value.cell(), Missing{damaged, ctx.now.mono});
      next_retry_ = ctx.now.mono + options_.election_timeout;
    }
  }
  batch_.reset();
  release_waiting(ctx);
}

// ---- Saving the restored values ----

// A damaged state.db must be written again before it can record a new place.
void ValueFetcher::save_restored(StepContext& ctx) {
  if (unsaved_.empty() || disk_.is_busy() || integrity_.has(integrity::Fault::state_file) ||
      integrity_.has(integrity::Fault::memory)) {
    return;
  }
  if (save_failed_at_ && ctx.now.mono < *save_failed_at_ + save_retry_delay) {
    return;
  }
  disk_.write(ctx,
              kv::RestoredValues{unsaved_},
              [this, count = unsaved_.size()](StepContext& later, const SnapshotWritten& written) {
                on_saved(later, count, written);
              });
}

void ValueFetcher::on_saved(StepContext& ctx, std::size_t count, const SnapshotWritten& written) {
  if (written.lacks_space && !save_failed_at_) {
    recorder_.record(
        ctx,
        event::LogLine{"warn", "apply", "the disk has no room for repaired values; retrying", {}});
  }
  if (written.lacks_space || written.has_failed) {
    save_failed_at_ = ctx.now.mono;
    return;
  }
  save_failed_at_.reset();
  ensure(count <= unsaved_.size(), "no snapshot replaces the state while values are being saved");
  for (const kv::Value& value : std::span(unsaved_).first(count)) {
    unsaved_bytes_ -= value.size();
  }
  unsaved_.erase(unsaved_.begin(), unsaved_.begin() + static_cast<std::ptrdiff_t>(count));
  search_soon(ctx.now.mono);  // That may close the incident.
}

}  // namespace graftd::replica
