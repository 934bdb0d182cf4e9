#include "core/replica/snapshot_manager.hpp"

#include "core/ensure.hpp"
#include "core/kv/snapshot.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace graftd {

namespace {

// The number of keys of a replaced store that one step frees.
constexpr std::uint64_t keys_freed_per_step = 500;

}  // namespace

SnapshotHead make_snapshot_head(const Raft& raft, const AppliedState& state) {
  SnapshotMetadata metadata = raft.snapshot_metadata_at(state.index());
  return {.position = metadata.position,
          .configuration_index = metadata.configuration_index,
          .configuration = std::move(metadata.configuration),
          .digest = state.digest(),
          .revisions = state.store().revisions()};
}

SnapshotManager::SnapshotManager(const NodeId& self,
                                 const ReplicaOptions& options,
                                 Raft& raft,
                                 AppliedState& state,
                                 EventRecorder& recorder,
                                 Moment now)
    : self_(self),
      options_(options),
      raft_(raft),
      state_(state),
      recorder_(recorder),
      next_check_(next_check_after(now)) {}

void SnapshotManager::advance(Turn& turn, std::optional<Index> keep_log_after) {
  // A transfer ends with its leader's term, unless only the last disk write remains.
  if (incoming_ && incoming_->term < raft_.term() && !incoming_->head) {
    incoming_.reset();
  }
  if (check_save_due(turn.now) && !in_flight_) {
    save(turn);
  }
  raft_.compact(turn, keep_log_after);
  if (!replaced_stores_.empty() && replaced_stores_.back().discard_some(keys_freed_per_step)) {
    replaced_stores_.pop_back();
  }
}

void SnapshotManager::on_state_written(Turn& turn,
                                       const StateWritten& written,
                                       const std::function<void()>& on_restored) {
  ensure(in_flight_.has_value(), "only a write under way can end");
  const DiskWrite completed = *std::exchange(in_flight_, std::nullopt);
  if (const auto* saved = std::get_if<SaveWrite>(&completed)) {
    on_saved(turn, *saved, written);
  } else {
    on_chunk_written(turn, std::get<ChunkWrite>(completed), on_restored);
  }
  if (incoming_ && incoming_->queued) {
    write_chunk(turn, std::move(*std::exchange(incoming_->queued, std::nullopt)));
  }
}

// ---- Saving the applied state ----

// The members check once per interval, staggered by wall clock. A write waits for a majority of the
// disks and would be slow if all members saved at once. Clock skew only spoils the staggering.
Instant SnapshotManager::next_check_after(const Moment& now) const {
  const std::map<NodeId, Member>& members = raft_.configuration().members;
  const auto before = std::distance(members.begin(), members.lower_bound(self_));
  const Duration interval = options_.snapshot_interval;
  const Duration offset = interval * before / std::max<std::ptrdiff_t>(std::ssize(members), 1);
  const Duration since = (now.wall.time_since_epoch() - offset) % interval;
  return now.mono + (since < Duration::zero() ? -since : interval - since);
}

// The entry threshold is checked once per interval, the byte limit in every step (catalogue S16).
bool SnapshotManager::check_save_due(const Moment& now) {
  const std::uint64_t entries = state_.index().value - raft_.snapshot().index.value;
  const bool is_check_time = now.mono >= next_check_;
  if (is_check_time) {
    next_check_ = next_check_after(now);
  }
  return entries > 0 && ((is_check_time && entries >= options_.snapshot_threshold) ||
                         unsaved_bytes_ >= options_.snapshot_bytes_max);
}

void SnapshotManager::save(Turn& turn) {
  SnapshotHead head = make_snapshot_head(raft_, state_);
  unsaved_bytes_ = 0;
  recorder_.record(turn, event::SnapshotBegin{.position = head.position, .state = head.digest});
  in_flight_ = SaveWrite{head.position, head.digest};
  turn.out.state = state_.take_unsaved(std::move(head));
}

void SnapshotManager::on_saved(Turn& turn, const SaveWrite& saved, const StateWritten& written) {
  raft_.snapshot_written(saved.position);
  recorder_.record(turn,
                   event::SnapshotEnd{.position = saved.position,
                                      .state = saved.digest,
                                      .bytes = written.bytes,
                                      .us = written.took.count()});
}

// ---- Installing a snapshot from the leader ----

void SnapshotManager::on_install_request(Turn& turn,
                                         const Message& message,
                                         const InstallRequest& request,
                                         SnapshotChunk&& chunk) {
  if (message.term != raft_.term()) {
    return;  // Raft has already replied.
  }
  if (raft_.contradicts(request.position)) {
    raft_.refuse(turn, message, "its state ends with another entry than is committed there");
    return;
  }
  if (incoming_ && incoming_->head) {
    return;  // A complete snapshot is being written and must not be interrupted (catalogue S14).
  }
  if (raft_.makes_superfluous(turn, request.position)) {
    incoming_.reset();
    raft_.answer_install(
        turn, message.from, {.transfer = request.transfer, .match = request.position.index});
    return;
  }
  if (incoming_ && incoming_->term == message.term && incoming_->transfer > request.transfer &&
      turn.now.mono - incoming_->last_message < options_.election_timeout) {
    // A late chunk of an earlier transfer. The timeout covers a later transfer that was forged.
    return;
  }
  if (!incoming_ || incoming_->term != message.term || incoming_->transfer != request.transfer) {
    if (request.part > 0) {
      raft_.answer_install(turn, message.from, {.transfer = request.transfer, .part = 0});
      return;
    }
    incoming_ = Incoming{.id = ++last_incoming_id_,
                         .from = message.from,
                         .term = message.term,
                         .transfer = request.transfer,
                         .position = request.position};
  }
  incoming_->last_message = turn.now.mono;
  if (request.part > incoming_->durable_chunks) {
    // This member restarted, and then received a late copy of the first chunk (catalogue S10).
    incoming_.reset();
    raft_.answer_install(turn, message.from, {.transfer = request.transfer, .part = 0});
  } else if (request.part < incoming_->durable_chunks) {
    raft_.answer_install(
        turn, message.from, {.transfer = request.transfer, .part = incoming_->durable_chunks});
  } else if (!incoming_->has_unwritten_chunk) {
    accept_chunk(turn, std::move(chunk));
  }
}

bool SnapshotManager::load_chunk(const SnapshotChunk& chunk) {
  Incoming& snapshot = *incoming_;
  bool valid = true;
  for (const Record& record : chunk.records) {
    valid =
        load_record(
            {snapshot.sessions, snapshot.history, snapshot.leases}, record.name, record.bytes) &&
        valid;
  }
  for (const Cell& cell : chunk.cells) {
    snapshot.store.load(cell.key, cell.versioned);
  }
  if (!valid || !chunk.head) {
    return valid;
  }
  return snapshot.store.continue_history(
             chunk.head->revisions, std::move(snapshot.history), std::move(snapshot.leases)) &&
         state_digest(snapshot.store, snapshot.sessions) == chunk.head->digest;
}

void SnapshotManager::accept_chunk(Turn& turn, SnapshotChunk&& chunk) {
  if (!load_chunk(chunk)) {
    recorder_.record(
        turn,
        event::LogLine{.level = "error",
                       .module = "snap",
                       .message = "received snapshot failed verification; requesting it again",
                       .details = {{"from", incoming_->from.text}}});
    raft_.answer_install(turn, incoming_->from, {.transfer = incoming_->transfer, .part = 0});
    incoming_.reset();
    return;
  }
  incoming_->head = chunk.head;
  incoming_->has_unwritten_chunk = true;
  SavePart part{.first = incoming_->durable_chunks == 0,
                .records = std::move(chunk.records),
                .cells = std::move(chunk.cells),
                .head = std::move(chunk.head)};
  if (in_flight_) {
    incoming_->queued = std::move(part);
  } else {
    write_chunk(turn, std::move(part));
  }
}

void SnapshotManager::write_chunk(Turn& turn, SavePart part) {
  in_flight_ = ChunkWrite{incoming_->id};
  turn.out.state = std::move(part);
}

void SnapshotManager::on_chunk_written(Turn& turn,
                                       const ChunkWrite& chunk,
                                       const std::function<void()>& on_restored) {
  if (!incoming_ || incoming_->id != chunk.incoming_id) {
    return;  // The chunk belongs to an abandoned transfer.
  }
  incoming_->has_unwritten_chunk = false;
  ++incoming_->durable_chunks;
  if (incoming_->head) {
    install(turn, std::move(*std::exchange(incoming_, std::nullopt)), on_restored);
  } else {
    raft_.answer_install(turn,
                         incoming_->from,
                         {.transfer = incoming_->transfer, .part = incoming_->durable_chunks});
  }
}

// The snapshot is durable. If the log has caught up with it in the meantime, the applied state
// stays: its unsaved changes include everything after this snapshot (catalogue S3, S4).
void SnapshotManager::install(Turn& turn,
                              Incoming snapshot,
                              const std::function<void()>& on_restored) {
  const SnapshotHead& head = *snapshot.head;
  if (raft_.makes_superfluous(turn, head.position)) {
    raft_.snapshot_written(head.position);
    state_.rebase_unsaved(snapshot.store, snapshot.sessions);
  } else {
    raft_.take_installed(turn, metadata_of(head), head.digest, snapshot.from);
    replaced_stores_.push_back(state_.restore(head.position.index,
                                              std::move(snapshot.store),
                                              std::move(snapshot.sessions),
                                              turn.now.mono));
    unsaved_bytes_ = 0;
    on_restored();
  }
  raft_.answer_install(
      turn, snapshot.from, {.transfer = snapshot.transfer, .match = head.position.index});
}

}  // namespace graftd
