#pragma once

#include "core/replica/base/payloads.hpp"
#include "core/replica/snapshots/snapshot_manager.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::replica {

// Installs the snapshots that a leader sends (thesis §5.3). If integrity::Monitor asks for a
// repair, it accepts one although the log has its entries.
//
// A chunk is acknowledged only when it is durable, because the leader does not send it again. The
// chunks that arrive during a write share the next one.
class SnapshotReceiver {
 public:
  // Runs after a snapshot has replaced the applied state, and before its acknowledgment.
  using OnReplaced = std::function<void(StepContext& ctx)>;

  // The references must outlive this object.
  SnapshotReceiver(const Options& options,
                   raft::Raft& raft,
                   AppliedState& state,
                   integrity::Monitor& integrity,
                   event::Recorder& recorder,
                   SnapshotDisk& disk,
                   OnReplaced on_replaced)
      : options_(options),
        raft_(raft),
        state_(state),
        integrity_(integrity),
        recorder_(recorder),
        disk_(disk),
        on_replaced_(std::move(on_replaced)) {}

  // Continues or ends the transfer, and frees a batch of a replaced store's keys. Call it after
  // every input.
  void advance(StepContext& ctx);

  // Handles a chunk of the leader's snapshot; `chunk` is the decoded payload of `request`. A chunk
  // that has overtaken others waits for them. If earlier chunks are lost or this one is corrupt,
  // the reply restarts the transfer.
  void on_snapshot_request(StepContext& ctx,
                           const raft::Message& message,
                           const raft::InstallSnapshotRequest& request,
                           ChunkPayload&& chunk);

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

  bool needs_repair() const { return integrity_.condition() == Condition::repairing; }

  // Drops incoming_, if there is one, and logs why.
  void abandon(StepContext& ctx, const std::string& error);
  // Abandons incoming_, and asks its sender to start over.
  void reject(StepContext& ctx, const std::string& error);
  // Adds a chunk to incoming_. Returns false if the chunk or the completed snapshot is corrupt.
  bool load_chunk(const ChunkPayload& chunk);
  void accept_chunks_in_order(StepContext& ctx);
  void accept_chunk(StepContext& ctx, ChunkPayload&& chunk);
  void write_queued_chunks(StepContext& ctx);
  void back_up(StepContext& ctx);
  // `chunks` is the number of chunks that are durable after the write.
  void on_chunks_written(StepContext& ctx, std::uint64_t chunks, const SnapshotWritten& written);
  void install(StepContext& ctx, IncomingSnapshot snapshot);
  void adopt_superseded(StepContext& ctx);
  void replace_state(StepContext& ctx, IncomingSnapshot& snapshot);

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  SnapshotDisk& disk_;
  OnReplaced on_replaced_;

  std::optional<IncomingSnapshot> incoming_;
  // A received snapshot that is on disk, and waits until its entries are applied from the log.
  std::optional<IncomingSnapshot> superseded_;
  std::uint64_t last_incoming_id_ = 0;
  bool has_backed_up_ = false;                     // The present state needs no further backup.
  std::vector<kv::StateMachine> replaced_stores_;  // Freed a few keys per step.
};

}  // namespace graftd::replica
