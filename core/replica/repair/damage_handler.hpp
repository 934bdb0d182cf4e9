#pragma once

#include "core/replica/repair/value_fetcher.hpp"
#include "core/replica/repair/value_supplier.hpp"

#include <optional>
#include <span>
#include <utility>

// The replica's dealings with damage. integrity::Monitor decides what a fault means for the member,
// and this folder finds faults and repairs them:
//
//   damage_handler.hpp  scrubs the memory, routes each fault, and holds back the entries
//   value_fetcher.hpp   fetches damaged values from other members
//   value_supplier.hpp  responds to their requests
//   state_rewriter.hpp  writes state.db again from memory
//
// A committed entry is never failed or skipped, because any result could differ from that of the
// other members. If it needs a missing value, it stays unapplied.

namespace graftd::replica {

class DamageHandler {
 public:
  // `damage` was found at the start. The references must outlive this object.
  DamageHandler(const Options& options,
                raft::Raft& raft,
                AppliedState& state,
                integrity::Monitor& integrity,
                event::Recorder& recorder,
                ValueFetcher& fetcher,
                ValueSupplier& supplier,
                std::optional<DamageFound> damage)
      : options_(options),
        raft_(raft),
        state_(state),
        integrity_(integrity),
        recorder_(recorder),
        fetcher_(fetcher),
        supplier_(supplier),
        unreported_damage_(std::move(damage)) {}

  // ---- Inputs ----

  void on_damage(StepContext& ctx, const DamageFound& damage);
  void on_load_failed(StepContext& ctx, const kv::SharedValueLoad& load);
  void on_loaded(StepContext& ctx, const ValuesLoaded& loaded);
  void on_state_replaced(StepContext& ctx);

  // See Replica::scrub().
  bool scrub(std::uint64_t bytes);

  // Also advances the fetcher and the monitor. Call it in every pass of the replica, and no later
  // than deadline().
  void advance(StepContext& ctx);
  Instant deadline() const;

  // ---- Applying entries ----

  // Returns false while there is damage that forbids it, or the next entry waits for values.
  bool may_apply() const {
    return state_.is_loaded() && apply_load_ == nullptr && integrity_.may_apply() &&
           !unreported_damage_ && state_.store().memory_damage().empty();
  }

  // Checks the next entry in memory, and returns true if it may be applied.
  bool verify(const Entry& entry);

  // Starts the load for which the partly applied entry waits.
  void load_for_entry(StepContext& ctx, kv::SharedValueLoad load);

  // Gives the monitor a digest if it waits for one. Call it after each applied entry.
  void take_digest(StepContext& ctx);

  // Returns true while the next entry needs a missing value.
  bool is_blocked() const { return is_blocked_; }

  // ---- Requests ----

  // Returns a load that must succeed before the leader proposes `txn`, or null. Without another
  // intact voter, an entry that needs a damaged value could block all later ones.
  kv::SharedValueLoad inputs_to_verify(const kv::Txn& txn) const;

  // Returns the error for a request that has failed because of damage. It names the keys of the
  // missing ones among `values`, so the client must be allowed to know those.
  kv::Error error_for(std::span<const kv::Value> values) const;

 private:
  void rewrite_log(StepContext& ctx);
  void on_entry_blocked(StepContext& ctx);
  void end_apply_load();
  integrity::MissingValues missing_values() const;

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  ValueFetcher& fetcher_;
  ValueSupplier& supplier_;

  std::optional<DamageFound> unreported_damage_;  // The next advance() reports it.
  std::optional<Index> scrubbed_down_to_;         // Set while the scrub is in the log.
  kv::SharedValueLoad apply_load_;  // Set while the partly applied entry waits for values.
  Instant next_apply_load_ = Instant::max();  // When it is repeated after a failure.
  bool is_blocked_ = false;
};

}  // namespace graftd::replica
