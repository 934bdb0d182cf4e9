#pragma once

#include "core/integrity/monitor.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/snapshots/snapshot_disk.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

// Repairs values that are damaged on disk, one batch at a time, while the member keeps serving.
// TigerBeetle repairs its blocks in the same way.
//
// A failed read marks only the value's cell, so a search of the store finds its key and revision. A
// batch is first read from this member's disk again, because a read error may pass. All other
// members are then asked for the rest. The size and hash in this member's own index verify a reply,
// so no majority and no leader is needed. The bytes stay in memory until they are saved in a new
// place; the old place is never overwritten.
//
// A load that has met a damaged value waits here, and is then repeated. A value that no member has
// supplied is "missing": loads of it fail at once, and it is asked for again from time to time.

namespace graftd::replica {

class ValueFetcher {
 public:
  // The references must outlive this object.
  ValueFetcher(const NodeId& self,
               const Options& options,
               raft::Raft& raft,
               const AppliedState& state,
               integrity::Monitor& integrity,
               event::Recorder& recorder,
               SnapshotDisk& disk)
      : self_(self),
        options_(options),
        raft_(raft),
        state_(state),
        integrity_(integrity),
        recorder_(recorder),
        disk_(disk) {}

  // Handles the report that some value is damaged. `error` has the cause, and may be empty.
  void on_read_error(Instant now, const std::string& error);

  // Keeps a failed load until its values are restored, or one of them is missing.
  void await(StepContext& ctx, kv::SharedValueLoad load);

  // Continues the batch. Returns false if `load` belongs to another component.
  bool on_load_ended(StepContext& ctx, const kv::SharedValueLoad& load);

  void on_reply(StepContext& ctx, const NodeId& peer, const SuppliedValues& supplied);

  // Forgets the values of the old state.
  void on_state_replaced(StepContext& ctx);

  // Call it in every pass of the replica, and no later than deadline().
  void advance(StepContext& ctx);

  // Saves the restored values if the disk is free. Call it in every pass of the replica, except
  // while a received snapshot waits to replace the state.
  void save_restored(StepContext& ctx);

  Instant deadline() const;

  bool has_missing_values() const { return !missing_.empty(); }

  // Returns true if a peer may have applied the next entry, and yet cannot supply what it needs.
  bool is_left_behind() const;

  // Returns the keys of the missing ones among `values`, which are valid until the next input.
  std::vector<std::string_view> missing_keys(std::span<const kv::Value> values) const;

 private:
  struct Batch {
    std::vector<kv::DamagedValue> values{};
    bool is_retry = false;           // The values are missing.
    kv::SharedValueLoad own_read{};  // Set until this member's disk has been tried.
    std::set<NodeId> silent_peers{};
    int requests = 0;  // How often they have been asked.
    Instant deadline = Instant::max();
  };

  struct Missing {
    kv::DamagedValue damaged;
    Instant asked_at;
  };

  bool is_missing(const kv::Value& value) const { return missing_.contains(value.cell()); }

  bool has_memory() const;
  void search_soon(Instant now);
  void search(StepContext& ctx);
  void enqueue(std::vector<kv::DamagedValue> damaged, Instant now);
  void report(StepContext& ctx, std::span<const kv::DamagedValue> damaged);
  void start_batch(StepContext& ctx);
  void ask_peers(StepContext& ctx);
  void restore(StepContext& ctx, const kv::DamagedValue& damaged, const SharedBytes& bytes);
  void end_batch(StepContext& ctx);
  void release_waiting(StepContext& ctx, const std::set<const kv::ValueCell*>& lost = {});
  void release_or_keep(StepContext& ctx,
                       kv::SharedValueLoad load,
                       const std::set<const kv::ValueCell*>& lost);
  void on_saved(StepContext& ctx, std::size_t count, const SnapshotWritten& written);

  const NodeId& self_;
  const Options& options_;
  raft::Raft& raft_;
  const AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  SnapshotDisk& disk_;

  Instant next_search_ = Instant::max();
  Instant search_allowed_at_;
  std::string read_error_;  // The first cause since the store was last found intact.
  std::vector<kv::SharedValueLoad> waiting_;
  std::deque<kv::DamagedValue> queue_;
  std::optional<Batch> batch_;
  std::uint64_t batch_id_ = 0;
  std::uint64_t expired_id_ = 0;  // The latest batch that a peer has not responded to in time.
  Duration reply_timeout_ = options_.election_timeout;
  Instant next_retry_;  // Of missing values.
  std::map<const kv::ValueCell*, Missing> missing_;
  Index peers_applied_;  // The highest index in a reply.
  std::vector<kv::Value> unsaved_;
  std::uint64_t unsaved_bytes_ = 0;
  std::optional<Instant> save_failed_at_;
};

}  // namespace graftd::replica
