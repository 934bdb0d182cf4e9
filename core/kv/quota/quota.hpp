#pragma once

#include "core/base/types.hpp"
#include "core/cluster/configuration.hpp"
#include "core/kv/mvcc/value.hpp"
#include "core/kv/quota/alarms.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

// The storage quota, which bounds the size of the keys, the history and the leases, and separately
// the memory that they take on every member. The second bound does not count large values, which
// are on disk.
//
// Each limit is the smallest that a member has in the last applied configuration. The usage is the
// sum of the live data (current keys and leases) and of the changes after the compacted revision.
// Both are computed from sizes and fixed amounts, never from the allocator or from where a value
// is, so they depend only on the log. The state machine enforces both limits when it applies an
// entry:
//
//  * A write is rejected if the live data would exceed the limit. That raises the alarm, during
//    which no write may add live data.
//  * History never causes a rejection. If the usage exceeds the limit after a write, the same entry
//    compacts the oldest revisions, so the compaction cannot arrive late.
//  * The alarm clears once the live data is below 90% of the limit. The same entry compacts enough
//    history to bring the usage below 90% too.
//
// The last two rules are in Quota::enforce(), and nothing else depends on them.
//
// If any member has a Member::strict_quota_bytes, the whole cluster follows etcd's rules instead.
// The quota is then the smallest such value, and counts the encoded size of the data as etcd's
// database does. The limit on memory remains as a second bound. A put or a lease grant is rejected
// if the usage, including the history, would exceed either. The quota compacts nothing, and its
// alarm stays until an operator disarms it.

namespace graftd::kv {

// The largest quota that a member may have.
constexpr std::uint64_t quota_bytes_max = std::uint64_t{1} << 40;

// What an item counts toward the quota, in each measure.
struct Cost {
  std::uint64_t total = 0;    // The bytes that the item takes in memory and in value files.
  std::uint64_t memory = 0;   // The bytes that it takes in memory.
  std::uint64_t encoded = 0;  // The bytes that it would take in etcd's database.

  Cost operator+(const Cost& other) const {
    return {total + other.total, memory + other.memory, encoded + other.encoded};
  }

  Cost operator-(const Cost& other) const {
    return {total - other.total, memory - other.memory, encoded - other.encoded};
  }
};

// The quota and its usage after a log entry. It is identical on all members at the same index.
struct QuotaStatus {
  std::uint64_t limit_bytes = 0;    // 0 if no member has a quota.
  std::uint64_t live_bytes = 0;     // The current keys and the leases.
  std::uint64_t history_bytes = 0;  // The changes after the compacted revision.
  bool is_strict = false;  // True if etcd's rules apply, and the sizes above are encoded bytes.
  Alarms alarms{};
  // The limit on memory and its usage.
  std::uint64_t memory_limit_bytes = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_history_bytes = 0;  // The part of memory_bytes that is history.
  bool operator==(const QuotaStatus&) const = default;

  std::uint64_t used_bytes() const { return live_bytes + history_bytes; }

  // Returns the usage as a percentage of the limit, rounded down, or 0 if there is no limit.
  std::uint64_t used_percent() const {
    return limit_bytes == 0 ? 0 : used_bytes() * 100 / limit_bytes;
  }

  // Like used_percent(), for the limit on memory.
  std::uint64_t memory_percent() const {
    return memory_limit_bytes == 0 ? 0 : memory_bytes * 100 / memory_limit_bytes;
  }

  // Returns true if the limit on memory is closer than the quota. Unless the quota is strict, only
  // live data counts.
  bool is_memory_scarcer() const {
    return is_strict ? memory_percent() > used_percent()
                     : memory_limit_bytes != 0 && limit_bytes != 0 &&
                           memory_live_bytes() * 100 / memory_limit_bytes >
                               live_bytes * 100 / limit_bytes;
  }

  // Returns true if history is most of what counts toward the closer limit.
  bool is_mostly_history() const {
    return is_memory_scarcer() ? 2 * memory_history_bytes > memory_bytes
                               : history_bytes > live_bytes;
  }

  std::uint64_t memory_live_bytes() const { return memory_bytes - memory_history_bytes; }

  // Returns true if the live data is below 90% of both limits, so that an automatic alarm clears.
  bool can_resume() const;
};

// Returns the member with the smallest quota, which sets QuotaStatus::limit_bytes. Of several,
// returns the first by ID. Returns null if no member has a quota.
const NodeId* find_limiting_member(const Configuration& configuration);

// Tracks the usage of one StateMachine and makes its quota decisions. Not thread-safe.
class Quota {
 public:
  // The fixed amounts that are charged in addition to the bytes of keys and values. They are
  // documented in docs/operations/quota.md, and all members must use the same values.
  static constexpr std::uint64_t bytes_per_key = 160;
  static constexpr std::uint64_t bytes_per_change = 160;
  static constexpr std::uint64_t bytes_per_lease = 384;
  static constexpr std::uint64_t bytes_per_attachment = 96;
  static constexpr std::uint64_t bytes_per_tombstone = 96;
  static constexpr std::uint64_t memory_per_large_value = 96;  // Instead of its size.
  // What etcd stores beside the key and the value of a version, or for a tombstone or a lease.
  static constexpr std::uint64_t encoded_bytes_per_record = 48;

  static constexpr Cost lease_cost(std::uint64_t count) {
    return {count * bytes_per_lease, count * bytes_per_lease, count * encoded_bytes_per_record};
  }

  // Returns the live bytes of a key. A lease holds a second copy of each attached key.
  static Cost key_cost(std::size_t key_bytes, std::size_t value_bytes, LeaseId lease) {
    const std::uint64_t key =
        bytes_per_key + key_bytes + (lease == LeaseId{} ? 0 : bytes_per_attachment + key_bytes);
    return Cost{key, key, encoded_bytes_per_record + key_bytes} + value_cost(value_bytes);
  }

  // Returns the history bytes of a change. `old_value_bytes` is the size of the value that it
  // replaced, if there was one. A delete leaves a tombstone, which holds a second copy of the key.
  static Cost change_cost(std::size_t key_bytes,
                          std::optional<std::size_t> old_value_bytes,
                          bool is_delete) {
    const std::uint64_t record = encoded_bytes_per_record + key_bytes;
    const std::uint64_t key =
        bytes_per_change + key_bytes + (is_delete ? bytes_per_tombstone + key_bytes : 0);
    const std::uint64_t old_record = old_value_bytes ? record : 0;
    const std::uint64_t tombstone_record = is_delete ? record : 0;
    return Cost{key, key, old_record + tombstone_record} + value_cost(old_value_bytes.value_or(0));
  }

  // Returns the figures as of the last completed log entry.
  const QuotaStatus& status() const { return status_; }

  // Returns the revision to which the quota last forced a compaction, or 0. Not replicated: it
  // covers only the entries that this object has seen.
  Revision last_forced() const { return last_forced_; }

  // Returns the number of compactions that the quota has forced. Not replicated.
  std::uint64_t forced_compactions() const { return forced_compactions_; }

  // Returns a copy that has only status() and delete_bytes().
  Quota without_records() const {
    Quota copy;
    copy.status_ = status_;
    copy.delete_bytes_ = delete_bytes_;
    return copy;
  }

  // ---- Accounting ----

  // Adds or removes a current key. The arguments are those of key_cost().
  void add_key(std::size_t key_bytes, std::size_t value_bytes, LeaseId lease) {
    keys_ = keys_ + key_cost(key_bytes, value_bytes, lease);
    delete_bytes_ += encoded_bytes_per_record + key_bytes;
  }

  void remove_key(std::size_t key_bytes, std::size_t value_bytes, LeaseId lease) {
    keys_ = keys_ - key_cost(key_bytes, value_bytes, lease);
    delete_bytes_ -= encoded_bytes_per_record + key_bytes;
  }

  // Returns the disk space that deleting all keys would take, since a delete stores the key again.
  std::uint64_t delete_bytes() const { return delete_bytes_; }

  // Adds the change_cost() of a change to the history. Requires: `revision` is that of the previous
  // change or the next one, except after clear_history().
  void add_change(Revision revision, Cost cost) {
    if (revision > newest_) {
      newest_ = revision;
      totals_before_.push_back(total_);
    }
    total_ = total_ + cost;
  }

  // Stops charging for the changes up to and including the revision `compacted`.
  void on_compacted(Revision compacted);
  // Removes all changes, after the revision has jumped.
  void clear_history();
  // Frees the records of the revisions before `retained`, which must not exceed the compacted
  // revision. Each member may call it at any time; the usage does not change.
  void discard_before(Revision retained);

  // Returns the cost of the compacted changes, from the revision `from` on, that discard_before()
  // has not been called for. Not replicated.
  Cost pinned(Revision from = {}) const {
    const Cost before = total_before(from);
    return before.total < total_before_compacted_.total ? total_before_compacted_ - before : Cost{};
  }

  // Returns the memory of the keys and changes so far, while a snapshot is being loaded.
  std::uint64_t loaded_memory_bytes() const { return keys_.memory + total_.memory; }

  // ---- Decisions ----

  // Takes the limit and the rules from `configuration`. Raises the alarm if the live data exceeds
  // the new limit.
  void set_limit(const Configuration& configuration);

  // Returns the alarms, with write access for SetAlarm and for loading a snapshot.
  Alarms& alarms() { return status_.alarms; }

  // Returns the history bytes of a put if they can cause its rejection, and otherwise 0.
  Cost history_growth(std::size_t key_bytes, std::optional<std::size_t> old_value_bytes) const {
    return status_.is_strict ? change_cost(key_bytes, old_value_bytes, /*is_delete=*/false)
                             : Cost{};
  }

  // Returns true if a put or a lease grant is allowed that adds up to `growth` in live data and
  // history_growth().
  bool allows(Cost growth) const;

  // Raises the alarm after a write was rejected, unless it is active.
  void raise_alarm();

  // Updates status() after a log entry or after loading a snapshot.
  void update_status(std::size_t lease_count);

  // Clears the alarm if that is due, and returns the revision to which the history must be
  // compacted, if any. Call it after update_status() for every entry that was not rejected.
  std::optional<Revision> enforce(const Revisions& revisions) {
    const Cost held = live() + held_history();
    const bool fits =
        held.total <= status_.limit_bytes && held.memory <= status_.memory_limit_bytes;
    return status_.is_strict || (fits && !status_.alarms.has_automatic()) ? std::nullopt
                                                                          : reclaim(revisions);
  }

 private:
  using Measure = std::uint64_t Cost::*;

  static Cost value_cost(std::uint64_t bytes) {
    return {bytes, bytes < large_value_bytes_min ? bytes : memory_per_large_value, bytes};
  }

  Cost live() const { return keys_ + lease_cost(lease_count_); }

  // Also counts the changes of the compacted revision. They stay in memory for watches that start
  // there, and can be large after a range delete.
  Cost held_history() const { return total_ - total_before_compacted_; }

  std::optional<Revision> reclaim(const Revisions& revisions);
  // Returns the revision to which `limit` requires a compaction, or 0.
  Revision compaction_for(Measure measure, std::uint64_t limit, bool clears_alarm) const;

  Revision oldest() const { return {newest_.value + 1 - totals_before_.size()}; }

  Cost total_before(Revision revision) const;

  QuotaStatus status_;
  std::uint64_t limiting_member_id_ = 0;  // The etcd ID of the member that sets the limit.
  Cost keys_;
  std::uint64_t delete_bytes_ = 0;
  std::size_t lease_count_ = 0;

  // The history is accounted as a running total, so a compaction needs no pass over the changes.
  // Only differences between totals are the same on all members.
  Cost total_;
  std::deque<Cost> totals_before_;  // One item per revision, up to newest_.
  Revision newest_;
  Cost total_before_compacted_;
  Cost total_through_compacted_;

  Revision last_forced_;
  std::uint64_t forced_compactions_ = 0;
};

}  // namespace graftd::kv
