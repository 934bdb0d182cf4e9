#pragma once

#include "core/kv/command.hpp"
#include "core/replica/base/effects.hpp"
#include "core/replica/replica.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace graftd::sim {

// An in-memory model of a node's durable state: exactly the writes that have completed. Normally
// the node recovers from this model. If a test also runs the production storage code, the
// model defines what recovery must return. A write that violates the store's contract (a gap in the
// log, a wrong log hash, a changed vote) throws InvariantViolation.
class Disk {
 public:
  // Creates a disk with the hard state and log entries of `content`, which must start at index 1;
  // its snapshot is ignored. `storage_id` identifies the simulated data directory. Each start of
  // the node gets a number, its incarnation; the first is above `last_incarnation`, which is 0 for
  // a new node.
  Disk(StorageId storage_id, replica::RecoveredState content, Incarnation last_incarnation = {});

  // Returns the ID of the simulated data directory. A wiped node gets a new one.
  StorageId storage_id() const { return storage_id_; }

  // Records a node start and returns its incarnation: the number that identifies the start, one
  // above the previous one.
  Incarnation next_incarnation();

  // Records a node start whose incarnation (start number) was chosen by the real store. The number
  // must exceed incarnation() and may skip numbers, because an interrupted start can use one up.
  void record_incarnation(Incarnation incarnation);

  // Returns the number that identifies the node's latest start. The next start gets a higher one.
  Incarnation incarnation() const { return incarnation_; }

  // Returns the numbers of the node's recent starts as recorded on this disk, newest first, and at
  // most raft::incarnation_history_max of them.
  const std::vector<Incarnation>& incarnations() const { return incarnations_; }

  // Marks this disk as an old copy that has been restored in place of `newer`. The node's next
  // start still gets a higher incarnation (start number) than any on `newer`.
  void mark_rolled_back(const Disk& newer);

  // Empties the log and records the loss, as store::log::repair() does.
  void set_log_aside(Incarnation lost, const raft::HardState& hard_state);

  // Returns the number of the node's last start before this disk was restored from an old copy, or
  // 0 if it never was. The writes of that start are lost.
  Incarnation lost_incarnation() const { return lost_incarnation_; }

  // Returns true if this disk was restored from an old copy and the cluster has not yet readmitted
  // the node. `member` is the node's entry in a cluster configuration. The node counts as
  // readmitted once `member.min_incarnation` exceeds the number of its last start before the
  // restore.
  bool is_rolled_back(const Member& member) const {
    return lost_incarnation_ != Incarnation{} && member.min_incarnation <= lost_incarnation_;
  }

  // Returns the latest start number (incarnation) that this node has persisted for each peer. It is
  // used to detect that a peer's disk was restored from an old copy.
  const raft::PeerIncarnations& peer_incarnations() const { return peer_incarnations_; }

  // Makes a log write durable. Throws InvariantViolation if the write violates the log store's
  // contract.
  void apply(const raft::LogWrite& write);
  // Makes a snapshot write durable: either the changes since the node's previous snapshot, or one
  // chunk of a snapshot from the leader. Chunks replace the stored snapshot only when the last one
  // is applied. Throws InvariantViolation if the write violates the state store's contract.
  void apply(const kv::SnapshotWrite& write);

  // Returns the state with which a node starts, following the rules of the real store: the log is
  // discarded if it does not contain the snapshot's last entry, and so are the chunks of an
  // incomplete snapshot. Throws InvariantViolation if the stored data is inconsistent.
  replica::RecoveredState recover();

  // Returns the stored snapshot. Throws InvariantViolation if it is inconsistent.
  kv::Snapshot load_snapshot() const;
  // Sets the result or the error of `load`, as the real store does. Call it before apply().
  void load_incoming(kv::SnapshotLoad& load) const;

  // Returns the Raft hard state (term and vote) that has been made durable.
  const raft::HardState& hard_state() const { return hard_state_; }

  // Returns the index of the last log entry. If the log is empty, returns the index up to which it
  // was compacted or replaced by a snapshot, or 0 if it never was.
  Index last_index() const { return {base_.index.value + entries_.size()}; }

  // Returns the most chunks that this disk has received in one snapshot transfer since the last
  // complete one. A transfer that keeps starting over does not raise this number.
  std::uint64_t most_chunks() const { return most_chunks_; }

  // Returns the position just before the first log entry; zero if the log was never compacted or
  // reset.
  const Position& base() const { return base_; }

  // Returns the index and term at which the log would end after a restart. This is normally the
  // last log entry. If the log does not contain the snapshot's last entry, recovery discards the
  // log, so the result is the snapshot's position.
  Position last_position() const;

  // Returns the metadata of the stored snapshot. Its index is 0 if there is no snapshot.
  const kv::SnapshotMetadata& snapshot() const { return snapshot_; }

  // Returns the position (index and term) of the entry at `index`, or nullopt if the disk does not
  // know it. The disk knows the entries in the log, the entry just before the log, and the last
  // entry of the snapshot. Index 0 of an uncompacted log gives the zero position.
  std::optional<Position> position_at(Index index) const;

  // Returns the stored log entries in index order, without the compacted ones. The first has the
  // index base().index + 1.
  const std::deque<Entry>& entries() const { return entries_; }

  // A cluster configuration with the index of the log entry that introduced it.
  struct ConfigurationEntry {
    Index index;
    Configuration configuration;
  };

  // Returns the latest stored cluster configuration at or before log index `index`. If there is
  // none, the result is empty. However, if a snapshot has replaced the log, an earlier `index`
  // gives the snapshot's configuration.
  const ConfigurationEntry& configuration_at(Index index) const;

  // Returns the latest stored configuration, committed or not. The result is empty if there is
  // none.
  const ConfigurationEntry& configuration() const { return configurations_.back(); }

  // Forgets the vote, as a store would that never wrote it. Only the lessons do this.
  void lose_vote() { hard_state_.vote.reset(); }

  // Forgets LogWrite::commit, which a store need not keep.
  void lose_commit_index() { commit_ = {}; }

  // Forgets the snapshot, as a store does that replays its complete log instead of a damaged one.
  void lose_snapshot() {
    snapshot_ = {};
    content_ = {};
  }

 private:
  // Returns true if `position` is base() or matches a stored entry.
  bool in_log(const Position& position) const;
  void reset(const Position& base);
  void compact(const Position& to);
  void save(const kv::SnapshotDelta& delta);
  void save(const kv::SnapshotChunk& chunk);
  void save(const kv::SharedSnapshotLoad& load);
  void install_incoming(const kv::SnapshotMetadata& metadata);

  void save(const kv::RestoredValues&) {}  // The model has no places of values.

  struct StoredRecord {
    std::string bytes;
    std::optional<std::uint64_t> digest;  // Computed lazily by hash_records().
  };

  // The keys and records of a snapshot. `digest` is the sum of the digests of all keys and of the
  // records that have been hashed so far.
  struct Content {
    std::map<std::string, kv::VersionedValue, std::less<>> values;  // The current keys.
    std::map<std::string, kv::VersionedValue, std::less<>> base;    // The keys before `changes`.
    std::deque<kv::KeyVersion> changes;                             // The MVCC history.
    std::unordered_map<std::string, StoredRecord> records;
    std::uint64_t digest = 0;

    void update_key(const std::string& key, const std::optional<kv::VersionedValue>& versioned);
    void add_change(const kv::KeyVersion& change);
    // Moves the changes before revision `compacted` into `base`.
    void compact(Revision compacted);
    void update_record(const std::string& name, const std::optional<std::string>& bytes);
    void hash_records();
  };

  // Returns true if the stored content hashes to the state hash in the snapshot metadata, which
  // shows that no change is missing.
  bool verify_state_hash();

  void truncate(Index from);
  void append(const Entry& entry);
  void save_hard_state(const raft::HardState& hard_state);

  StorageId storage_id_;
  Incarnation incarnation_;
  std::vector<Incarnation> incarnations_;
  raft::PeerIncarnations peer_incarnations_;
  std::string integrity_record_;
  Index commit_;
  Incarnation lost_incarnation_;
  Incarnation damaged_incarnation_;
  raft::HardState hard_state_;
  Position base_;
  std::deque<Entry> entries_;
  kv::SnapshotMetadata snapshot_;
  Content content_;
  std::optional<Content> incoming_;  // The chunks of a snapshot that is still being received.
  std::uint64_t chunks_in_transfer_ = 0;
  std::uint64_t most_chunks_ = 0;
  std::uint64_t saves_ = 0;
  std::vector<ConfigurationEntry> configurations_{{}};
};

// The place of a large value on a Disk. After its eviction, only a value of an odd size is cached.
class SimulatedCell final : public kv::ValueCell {
 public:
  explicit SimulatedCell(SharedBytes bytes)
      : ValueCell(bytes.size(), bytes.content_hash()), bytes_(std::move(bytes)) {}

  static std::unique_ptr<ValueCell> make(SharedBytes bytes) {
    return std::make_unique<SimulatedCell>(std::move(bytes));
  }

  SharedBytes read(Reach reach) override;
  void restore(SharedBytes bytes) override;
  std::unique_ptr<ValueCell> clone() const override;

  Damage damage() const override { return has_failed_ ? Damage::disk : Damage::none; }

  bool is_evicted = false;
  bool is_damaged = false;  // Makes reads fail.

 private:
  SharedBytes bytes_;
  bool has_failed_ = false;
};

// Moves the large values of a completed write out of memory, as the real store does.
void evict_values(const kv::SnapshotWrite& write);

}  // namespace graftd::sim
