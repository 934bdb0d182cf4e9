#pragma once

#include "core/kv/snapshot_reader.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/base/payloads.hpp"
#include "core/replica/writes/write_throttle.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace graftd::replica {

// Returns true if `state` can be saved or sent as a snapshot now: no entry is partly applied, and
// every committed membership change is applied.
bool can_take_snapshot(const raft::Raft& raft, const AppliedState& state);

// Returns the metadata for a snapshot of `state` as it is now: its log position, configuration,
// state hash and revisions.
kv::SnapshotMetadata make_snapshot_metadata(const raft::Raft& raft, const AppliedState& state);

// Returns a line for the operator's log about a snapshot transfer to or from `peer`.
event::LogLine snapshot_log_line(std::string level,
                                 std::string message,
                                 const NodeId& peer,
                                 const std::string& error = "");

// Maintains the snapshot on this member's disk (thesis §5). It saves the applied state
// incrementally, compacts the entries that the snapshot includes, and installs snapshots that a
// leader sends. It also carries out the repairs that integrity::Monitor decides on: it writes the
// state again if the file is damaged, and accepts a snapshot although the log has its entries.
//
// All writes go to Effects::snapshot_write, and only one is in flight at a time. The last
// chunk of a received snapshot therefore never overwrites a newer save. A chunk is acknowledged
// only when it is durable, because the leader does not send it again. The chunks that arrive during
// a write share the next one.
class SnapshotManager {
 public:
  // Schedules the first periodic check for a due snapshot, counting from `now`. `self` is this
  // member's ID. `options`, `raft`, `state` and `recorder` must outlive this object.
  SnapshotManager(const NodeId& self,
                  const Options& options,
                  raft::Raft& raft,
                  AppliedState& state,
                  integrity::Monitor& integrity,
                  event::Recorder& recorder,
                  Timestamps now);

  // Adds a newly applied entry to the backlog, by its size or by its effect, whichever is larger. A
  // snapshot is due when the backlog reaches Options::snapshot_bytes_max.
  void on_applied(const Entry& entry) {
    unsaved_bytes_ +=
        std::max<std::uint64_t>(approximate_bytes(entry), state_.store().drain_unsaved_cost());
  }

  // Starts saving a snapshot if one is due, and compacts the log. Entries after `keep_log_after`,
  // if set, are kept for followers unless the log grows too large. If a snapshot from the leader
  // has replaced the store, also frees a batch of the old store's keys. Call it after every input.
  void advance(StepContext& ctx, std::optional<Index> keep_log_after);

  // Makes a save due within a second, so that no restart has to apply the entry at `index` again.
  void save_soon(Index index) { urgent_index_ = index; }

  // Returns when advance() must run next, for the periodic check whether a snapshot is due.
  Instant next_deadline() const { return next_check_; }

  // Handles a chunk of the leader's snapshot; `chunk` is the decoded payload of `request`. A chunk
  // that has overtaken others waits for them. If earlier chunks are lost or this one is corrupt,
  // the reply restarts the transfer.
  void on_snapshot_request(StepContext& ctx,
                           const raft::Message& message,
                           const raft::InstallSnapshotRequest& request,
                           ChunkPayload&& chunk);

  // Handles the completion of the snapshot write in flight. If that write completes a received
  // snapshot that replaces the applied state, `on_restored` runs after the replacement and before
  // the acknowledgment to the leader.
  void on_snapshot_written(StepContext& ctx,
                           const SnapshotWritten& written,
                           const std::function<void()>& on_restored);

  // Returns the size of the applied entries that no snapshot on disk includes yet.
  std::uint64_t backlog_bytes() const { return pacer_.saving_bytes() + unsaved_bytes_; }

  // Returns the oldest revision that a rewrite still needs, or json_safe_limit.
  Revision oldest_pinned() const {
    return rewrite_ && rewrite_->reader.has_unread_history() ? rewrite_->reader.revision_needed()
                                                             : Revision{json_safe_limit};
  }

  // Returns true while a snapshot is being received.
  bool is_receiving() const { return incoming_.has_value(); }

  // Returns the index of a completely received snapshot that is yet to replace the applied state,
  // or nullopt. No later entry may be applied meanwhile.
  std::optional<Index> replacement_index() const;

  // Returns true while received chunks wait for the disk.
  bool is_writing_chunks() const {
    return incoming_ && incoming_->loaded_chunks > incoming_->durable_chunks;
  }

 private:
  // A snapshot that is being received. It is built in memory while its chunks are written to disk.
  struct IncomingSnapshot {
    std::uint64_t id = 0;  // Local, because a transfer may restart while a chunk is being written.
    NodeId from;
    Term term;
    std::uint64_t transfer_id = 0;
    Instant last_message_at{};
    std::uint64_t loaded_chunks = 0;
    std::uint64_t durable_chunks = 0;
    kv::StateMachine store{};
    kv::Sessions sessions{};
    kv::Leases leases{};                            // Moved into `store` with the last chunk.
    std::map<std::uint64_t, ChunkPayload> early{};  // Chunks that wait for an earlier one.
    // The loaded chunks that wait for another write to complete, merged into one.
    std::optional<kv::SnapshotChunk> queued{};
    // Only the last chunk carries the metadata, so a value also means "last chunk received".
    std::optional<kv::SnapshotMetadata> metadata{};
  };

  // The kinds of write that can be in flight.
  struct DeltaWrite {
    Position position;
    Digest state_hash;
  };

  struct ChunkWrite {
    std::uint64_t incoming_id = 0;
    std::uint64_t chunks = 0;  // The number of chunks that are durable after this write.
  };

  struct RewriteChunk {};

  struct BackupWrite {};

  using DiskWrite = std::variant<DeltaWrite, ChunkWrite, RewriteChunk, BackupWrite>;

  // A copy of the applied state that is being written in place of a damaged file.
  struct Rewrite {
    kv::SnapshotReader reader;
    kv::SnapshotMetadata metadata;
    std::vector<kv::StateRecord> records;
    std::uint64_t unsaved_bytes = 0;
  };

  bool needs_repair() const { return integrity_.condition() == Condition::repairing; }

  void rewrite_next_chunk(StepContext& ctx);
  void on_rewritten(StepContext& ctx, const SnapshotWritten& written);
  void end_rewrite();
  void back_up(StepContext& ctx);

  Instant next_check_after(const Timestamps& now) const;
  // Returns true if a snapshot should be saved now. Also schedules the next periodic check.
  bool check_save_due(const Timestamps& now);
  void save(StepContext& ctx);
  void on_delta_written(StepContext& ctx, const DeltaWrite& delta, const SnapshotWritten& written);

  // Drops incoming_, if there is one, and logs why.
  void abandon(StepContext& ctx, const std::string& error);
  // Abandons incoming_, and asks its sender to start over.
  void reject(StepContext& ctx, const std::string& error);
  // Adds a chunk to incoming_. Returns false if the chunk or the completed snapshot is corrupt.
  bool load_chunk(const ChunkPayload& chunk);
  void accept_chunks_in_order(StepContext& ctx);
  void accept_chunk(StepContext& ctx, ChunkPayload&& chunk);
  void write_queued_chunks(StepContext& ctx);
  void on_chunk_written(StepContext& ctx,
                        const ChunkWrite& write,
                        const std::function<void()>& on_restored);
  void install(StepContext& ctx,
               IncomingSnapshot snapshot,
               const std::function<void()>& on_restored);
  void adopt_superseded(StepContext& ctx);
  void replace_state(StepContext& ctx, IncomingSnapshot& snapshot);

  const NodeId self_;
  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;

  SnapshotPacer pacer_{options_};
  Instant next_check_;
  std::uint64_t unsaved_bytes_ = 0;
  Revision saved_compacted_;  // The compacted revision of the latest snapshot.
  std::optional<DiskWrite> in_flight_;
  std::optional<IncomingSnapshot> incoming_;
  std::optional<Rewrite> rewrite_;
  Instant next_rewrite_;
  int failed_rewrites_ = 0;
  Index urgent_index_;
  bool has_backed_up_ = false;
  // A received snapshot that is on disk, and waits until its entries are applied from the log.
  std::optional<IncomingSnapshot> superseded_;
  bool has_partial_snapshot_ = false;  // The disk holds chunks, but not their last one.
  std::uint64_t last_incoming_id_ = 0;
  std::vector<kv::StateMachine> replaced_stores_;  // Freed a few keys per step.
};

}  // namespace graftd::replica
