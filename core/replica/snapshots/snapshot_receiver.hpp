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
//
// The member never holds two stores. The chunks go only to the disk. After the last one, the member
// releases its store, and the disk loads the new one (kv::SnapshotLoad). Raft runs on meanwhile. If
// the load fails, the member starts again from its old files.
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

  // Continues or ends the transfer. Call it in every pass of the replica.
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

  // Returns true while the leader's reply waits for the disk.
  bool is_writing_chunks() const {
    return incoming_ &&
           (incoming_->metadata || incoming_->accepted_chunks > incoming_->durable_chunks);
  }

 private:
  // A snapshot that is being received.
  struct IncomingSnapshot {
    std::uint64_t id = 0;  // Local, because a transfer may restart while a chunk is being written.
    NodeId from;
    Term term;
    std::uint64_t transfer_id = 0;
    Instant last_message_at{};
    std::uint64_t accepted_chunks = 0;
    std::uint64_t durable_chunks = 0;
    std::uint64_t memory_bytes = 0;
    std::map<std::uint64_t, ChunkPayload> early{};  // Chunks that wait for an earlier one.
    // The accepted chunks that wait for another write to complete, merged into one.
    std::optional<kv::SnapshotChunk> queued{};
    // Only the last chunk carries the metadata, so a value also means "last chunk received".
    std::optional<kv::SnapshotMetadata> metadata{};
    Digest history_digest{};
  };

  bool needs_repair() const { return integrity_.condition() == Condition::repairing; }

  // Drops incoming_, if there is one, and logs why.
  void abandon(StepContext& ctx, const std::string& error);
  // Abandons incoming_, and asks its sender to start over.
  void reject(StepContext& ctx, const std::string& error);
  void accept_chunks_in_order(StepContext& ctx);
  void accept_chunk(StepContext& ctx, ChunkPayload&& chunk);
  void write_queued_chunks(StepContext& ctx);
  // `chunks` is the number of chunks that are durable after the write.
  void on_chunks_written(StepContext& ctx, std::uint64_t chunks, const SnapshotWritten& written);
  void release_store(StepContext& ctx);
  void load(StepContext& ctx, kv::StateMachine old_store);
  void install(StepContext& ctx, kv::Snapshot snapshot);
  void on_load_failed(StepContext& ctx, const std::string& error);

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  SnapshotDisk& disk_;
  OnReplaced on_replaced_;

  std::optional<IncomingSnapshot> incoming_;
  std::uint64_t last_incoming_id_ = 0;
};

}  // namespace graftd::replica
