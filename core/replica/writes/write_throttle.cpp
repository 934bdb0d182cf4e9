#include "core/replica/writes/write_throttle.hpp"

#include "core/base/to_size.hpp"
#include "core/kv/response_size.hpp"

#include <algorithm>
#include <utility>

namespace graftd::replica {

namespace {

constexpr std::int64_t microseconds_per_second = 1'000'000;
// Credit accumulates for at most this long, which lets small writes pass in batches.
constexpr Duration burst_max = std::chrono::milliseconds(10);
constexpr Duration retry_delay_min = std::chrono::milliseconds(1);
// These two keep the credit from overflowing. A follower may report any rate.
constexpr Duration credit_interval_max = std::chrono::seconds(10);
constexpr std::uint64_t limited_rate_max = std::uint64_t{1} << 36;

// The weight that a user may have unapplied. An open-ended operation weighs 1 if its transaction
// looks cheap, which its estimate shows. Otherwise it is heavy.
constexpr std::size_t share_weight = 256;
constexpr std::size_t heavy_weight = 16;
constexpr std::uint64_t cheap_estimate_max = 64 << 10;
// Each of these amounts weighs 1. A smaller write weighs nothing, because applying it takes about
// as long as receiving it.
constexpr std::size_t keys_per_weight = 32;
constexpr std::size_t read_bytes_per_weight = 64 << 10;
constexpr std::size_t request_bytes_per_weight = 256 << 10;

// What both branches of a transaction may read of the store, apart from keys in ranges.
struct StoredInputs {
  std::size_t known_weight = 0;
  std::size_t value_comparisons = 0;  // Only those whose size the request does not bound.
};

void add_inputs(const kv::Txn& txn, const kv::StateMachine& store, StoredInputs& inputs) {
  for (const kv::Comparison& comparison : txn.comparisons) {
    if (comparison.target != kv::CompareTarget::value) {
      continue;
    }
    // A test for equality reads only a value that is as long as its operand.
    const bool tests_order =
        comparison.relation == kv::Relation::less || comparison.relation == kv::Relation::greater;
    if (!kv::is_one_key(comparison.range)) {
      ++inputs.value_comparisons;  // It also counts as open-ended.
    } else if (tests_order) {
      ++inputs.value_comparisons;
      ++inputs.known_weight;
    } else if (comparison.value.size() >= kv::large_value_bytes_min) {
      inputs.known_weight += 1 + comparison.value.size() / read_bytes_per_weight;
    }
  }
  for (const std::vector<kv::Operation>* branch : {&txn.then_ops, &txn.else_ops}) {
    for (const kv::Operation& operation : *branch) {
      if (const auto* nested = std::get_if<kv::NestedTxn>(&operation)) {
        add_inputs(nested->nested.front(), store, inputs);
      } else if (const auto* revoke = std::get_if<kv::RevokeLeaseOp>(&operation)) {
        const kv::Lease* lease = store.leases().find(revoke->id);
        inputs.known_weight += lease != nullptr ? lease->keys.size() / keys_per_weight : 0;
      }
    }
  }
}

}  // namespace

std::uint64_t SnapshotPacer::backlog_bytes_max(const Options& options) {
  return std::max(options.unsaved_bytes_max, 8 * options.snapshot_bytes_max);
}

void SnapshotPacer::on_save_started(Instant now, std::uint64_t bytes) {
  saving_bytes_ = bytes;
  save_started_at_ = now;
}

void SnapshotPacer::on_save_finished(Instant now) {
  save_rate_ = measure(now).value_or(save_rate_);
  saving_bytes_ = 0;
}

// A small periodic save would measure the latency of the disk, not its throughput. A save by size
// may come a little early (see SnapshotManager).
std::optional<std::uint64_t> SnapshotPacer::measure(Instant now) const {
  if (saving_bytes_ < options_.snapshot_bytes_max / 2 || now <= save_started_at_) {
    return std::nullopt;
  }
  return saving_bytes_ * std::uint64_t{microseconds_per_second} /
         static_cast<std::uint64_t>((now - save_started_at_).count());
}

// A save that takes longer than expected lowers the rate before it completes.
std::uint64_t SnapshotPacer::write_rate(Instant now, std::uint64_t unsaved_bytes) const {
  const std::uint64_t limit = backlog_bytes_max(options_);
  const std::uint64_t backlog = saving_bytes_ + unsaved_bytes;
  if (backlog < limit / 4) {
    return raft::unlimited_rate;
  }
  if (backlog >= limit) {
    return 0;
  }
  const std::uint64_t speed = std::min(save_rate_, measure(now).value_or(save_rate_));
  const std::uint64_t eighths = 32 - std::min<std::uint64_t>(64 * backlog / limit, 30);
  return std::max<std::uint64_t>(speed * eighths / 8, 1);
}

// A follower that the quorum does not need may slow writes to a quarter of the backlog limit per
// second. That spares a slightly slower follower a snapshot transfer of the whole store.
bool WriteThrottle::try_admit(Instant now, std::uint64_t bytes) {
  retry_at_.reset();
  if (raft_.uncommitted_bytes >= options_.uncommitted_bytes_max) {
    return false;
  }
  const std::uint64_t allowed =
      raft_.sustainable_write_rate(now, SnapshotPacer::backlog_bytes_max(options_) / 4);
  const Duration elapsed = std::min(now - credited_at_, credit_interval_max);
  credited_at_ = now;
  if (allowed == raft::unlimited_rate) {
    credit_ = 0;
    return true;
  }
  if (allowed == 0) {
    return false;
  }
  const auto rate = static_cast<std::int64_t>(std::min(allowed, limited_rate_max));
  credit_ = std::min(credit_ + rate * elapsed.count(), rate * burst_max.count());
  if (credit_ < 0) {
    retry_at_ =
        now + std::clamp(Duration(-credit_ / rate + 1), retry_delay_min, credit_interval_max);
    return false;
  }
  credit_ -= static_cast<std::int64_t>(bytes) * microseconds_per_second;
  return true;
}

std::size_t ApplyShares::weight_of(const kv::Request& request, const kv::StateMachine& store) {
  std::size_t weight = to_size(kv::approximate_bytes(request) / request_bytes_per_weight);
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) {
    weight += put->pairs.size() / keys_per_weight;
  }
  const auto* txn = std::get_if<kv::TxnRequest>(&request);
  if (txn == nullptr) {
    return weight;
  }
  StoredInputs inputs;
  add_inputs(txn->txn, store, inputs);
  weight += inputs.known_weight + kv::count_operations(txn->txn) / keys_per_weight;
  const std::size_t open_ended = kv::count_open_ended(txn->txn);
  if (open_ended > 0 || inputs.value_comparisons > 0) {
    const std::uint64_t estimate = kv::estimate_response_bytes(store, request);
    weight += open_ended * (estimate > cheap_estimate_max ? heavy_weight : 1);
    weight += inputs.value_comparisons * (estimate / read_bytes_per_weight);
  }
  return weight;
}

bool ApplyShares::has_room(const std::string& user) const {
  const auto total = totals_.find(user);
  return total == totals_.end() || total->second < share_weight;
}

void ApplyShares::add(Index index, const std::string& user, std::size_t weight) {
  uses_[index] = {user, weight};
  totals_[user] += weight;
}

void ApplyShares::extend(Index index, Instant time) {
  if (const auto use = uses_.find(index); use != uses_.end()) {
    use->second.extended_to = time;
  }
}

bool ApplyShares::release(Index applied, Instant now) {
  const std::size_t before = uses_.size();
  next_deadline_ = Instant::max();
  for (auto entry = uses_.begin(); entry != uses_.end() && entry->first <= applied;) {
    const Use& use = entry->second;
    if (use.extended_to > now) {
      next_deadline_ = std::min(next_deadline_, use.extended_to);
      ++entry;
      continue;
    }
    auto& user_total = totals_[use.user];
    user_total -= use.weight;
    if (user_total == 0) {
      totals_.erase(use.user);
    }
    entry = uses_.erase(entry);
  }
  return uses_.size() < before;
}

}  // namespace graftd::replica
