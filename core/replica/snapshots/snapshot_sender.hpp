#pragma once

#include "core/integrity/monitor.hpp"
#include "core/kv/snapshot_reader.hpp"
#include "core/raft/raft.hpp"
#include "core/replica/base/applied_state.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/base/options.hpp"
#include "core/replica/base/payloads.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::replica {

// Streams the leader's applied state to followers that need entries which the log no longer has
// (thesis §5.3), or a repair. The last chunk waits until integrity::Monitor vouches for the state.
//
// A transfer reads a copy-on-write view of the store, so writes continue while it runs. The
// follower acknowledges chunks when they are durable. As in TCP's slow start, the window of
// unacknowledged chunks begins at one and grows with each acknowledgment. It shrinks while chunks
// queue up on a slow link.
//
// A timeout cannot tell a lost chunk from a slow one. A chunk is therefore resent only after a
// reconnection, or if the follower has answered a later heartbeat and is not writing chunks.
//
// A large transfer can outlast the log entries that the follower needs after it. The transfer is
// then extended: it continues with the changes from the MVCC history, and ends at a later entry.
class SnapshotSender {
 public:
  // Keeps references to all arguments, which must outlive this object.
  SnapshotSender(const Options& options,
                 raft::Raft& raft,
                 AppliedState& state,
                 integrity::Monitor& integrity,
                 event::Recorder& recorder)
      : options_(options), raft_(raft), state_(state), integrity_(integrity), recorder_(recorder) {}

  // Starts a transfer to each follower that needs one, ends those that are no longer needed, and
  // sends at most one chunk of each. Call it in every pass of the replica. `may_start` is false
  // while the store is about to be replaced.
  void advance(StepContext& ctx, bool may_start);
  // Sends the chunk that waits for this load, if there is one.
  void on_loaded(StepContext& ctx, const ValuesLoaded& loaded);

  // Returns true if advance() would send a chunk now.
  bool has_work() const;

  // Handles a follower's reply to snapshot chunks. Moves the window, or ends the transfer if the
  // follower has installed the snapshot or lost its chunks. Ignores replies to other transfers.
  void on_snapshot_reply(StepContext& ctx,
                         const raft::Message& message,
                         const raft::InstallSnapshotReply& reply);

  // Handles the notice that `peer` is still receiving or writing, by waiting longer for its reply.
  void on_write_in_progress(const NodeId& peer, Instant now);

  // Handles a new connection from `peer`, which may have restarted: ends a backoff, and resends one
  // chunk. The others travel on this server's own connection and may still arrive.
  void on_connected(const NodeId& peer);

  // Returns the index after which the log must be kept, or nullopt if no follower needs it. It is
  // kept for a follower that has just received a snapshot, until that has caught up or has been
  // silent for ten seconds. It is also kept for any follower, present or not, that lags by at most
  // ten times Options::trailing_logs.
  std::optional<Index> log_needed_after(Instant now);

  // Returns the oldest revision of the MVCC history that a snapshot transfer may yet read, or
  // json_safe_limit (higher than any revision) if there is none. The caller must keep that history
  // in memory: a snapshot must carry the history that the leader had at its index, or members would
  // disagree on what is compacted. A follower is not counted if it has stopped replying, or if it
  // needs compacted history of more than both a quarter of the quota and
  // Options::follower_log_bytes_max(). Its transfer then restarts if the history is freed.
  Revision oldest_pinned(Instant now) const;

 private:
  struct SentChunk {
    raft::InstallSnapshotRequest request;
    Instant sent_at;
    bool may_be_lost = false;  // If so, it is resent once it is the first unacknowledged chunk.
  };

  // A snapshot that is being sent to one follower.
  struct Transfer {
    std::uint64_t id = 0;
    NodeId peer;
    kv::SnapshotReader reader;
    kv::SnapshotMetadata metadata{};
    Digest history_digest{};
    Instant targeted_at{};  // When `metadata` was taken.
    bool awaits_confirmation = false;
    // The sessions and leases, encoded along with `metadata` because they have no old versions.
    std::vector<kv::StateRecord> records{};
    std::size_t records_sent = 0;
    // The number of times that the transfer may still be extended; 0 once it sends its records.
    int extensions_left = 0;
    std::uint64_t acknowledged = 0;          // The number of durable chunks.
    std::deque<SentChunk> unacknowledged{};  // The chunks after those.
    std::size_t window = 1;                  // The limit of `unacknowledged`.
    Instant waiting_since{};
    std::uint64_t check_round = 0;  // The heartbeat round that follows overdue chunks, or 0.
    std::uint64_t sent_bytes = 0;
    kv::SharedValueLoad load{};  // Set while the values of `next` are being loaded.
    ChunkPayload next{};

    bool must_resend() const;
    bool can_send() const;
    void on_progress(Instant now);
  };

  // Delays the transfers to a follower after consecutive failures.
  struct Backoff {
    Instant until{};
    Duration next_delay{};
  };

  void start(StepContext& ctx, const NodeId& peer);
  // These end the transfer to `peer`.
  void succeed(StepContext& ctx, NodeId peer);
  void fail(StepContext& ctx, NodeId peer, const std::string& error);
  void close(StepContext& ctx, const NodeId& peer, event::LogLine line);
  void detect_loss(StepContext& ctx, const NodeId& peer, Transfer& transfer);
  void set_target(Transfer& transfer, Instant now);
  bool is_vouched_for(const Transfer& transfer, Instant now);
  bool needs_extension(const Transfer& transfer) const;
  ChunkPayload next_chunk(Transfer& transfer, Instant now);
  void prepare_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer);
  void send_new_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer);
  void send_chunk(StepContext& ctx, const NodeId& peer, Transfer& transfer, SentChunk& chunk);

  const Options& options_;
  raft::Raft& raft_;
  AppliedState& state_;
  integrity::Monitor& integrity_;
  event::Recorder& recorder_;
  std::map<NodeId, Transfer> transfers_;
  std::map<NodeId, Backoff> backoffs_;
  std::uint64_t last_transfer_id_ = 0;
  std::set<NodeId> catching_up_;  // Have installed a snapshot and are receiving the log after it.
};

}  // namespace graftd::replica
