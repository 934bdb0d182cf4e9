#pragma once

#include "cmd/sim/coverage.hpp"
#include "core/kv/command.hpp"
#include "core/replica/effects.hpp"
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

// What of a server survives a crash: exactly the writes that were reported done. A Write that
// breaks the rules of the store (holes, a broken chain, a vote that changes) ends the run.
class Disk {
 public:
  Disk(StorageId storage_id, replica::RecoveredState content, Incarnation incarnations = {});

  StorageId storage_id() const { return storage_id_; }

  Incarnation next_incarnation();

  // As somebody else counted; a start that was cut off may count.
  void record_incarnation(Incarnation incarnation);

  Incarnation incarnation() const { return incarnation_; }

  // That it knows, the newest first.
  const std::vector<Incarnation>& incarnations() const { return incarnations_; }

  // From now on this is what the directory was before, put back in the place of `newer`.
  void mark_rolled_back(const Disk& newer);

  // The last start that was forgotten with it; 0: none.
  Incarnation lost_incarnation() const { return lost_incarnation_; }

  // Until a configuration lets it begin anew.
  bool is_rolled_back(const Member& member) const {
    return lost_incarnation_ != Incarnation{} && member.min_incarnation <= lost_incarnation_;
  }

  // Of the others.
  const raft::PeerIncarnations& peer_incarnations() const { return peer_incarnations_; }

  void apply(const raft::LogWrite& write);
  void apply(const kv::SnapshotWrite& write);

  // As the store does it: the log counts if it goes on from the state, and not at all if not. Parts
  // of an unfinished state are forgotten.
  replica::RecoveredState recover();

  const raft::HardState& hard_state() const { return hard_state_; }

  Index last_index() const { return {base_.index.value + entries_.size()}; }

  // The log begins after it.
  const Position& base() const { return base_; }

  // Where it ends for a server that starts.
  Position last_position() const;

  const kv::SnapshotMetadata& snapshot() const { return snapshot_; }

  // Nothing when the log is shorter or compacted up to there; for 0, the empty position.
  std::optional<Position> position_at(Index index) const;

  const std::deque<Entry>& entries() const { return entries_; }

  struct ConfigurationEntry {
    Index index;
    Configuration configuration;
  };

  // The last one at or before this index; empty when there is none.
  const ConfigurationEntry& configuration_at(Index index) const;

  const ConfigurationEntry& configuration() const { return configurations_.back(); }

 private:
  bool in_log(const Position& position) const;
  void reset(const Position& base);
  void compact(const Position& to);
  void save(const kv::SnapshotDelta& delta);
  void save(const kv::SnapshotChunk& chunk);
  kv::Snapshot load_snapshot() const;

  struct StoredRecord {
    std::string bytes;
    std::optional<std::uint64_t> digest;  // known when it has been read
  };

  // All keys and records, and the sum of what those that have been read add to the digest.
  struct Content {
    std::map<std::string, kv::VersionedValue, std::less<>> values;
    std::unordered_map<std::string, StoredRecord> records;
    std::uint64_t digest = 0;

    void update_key(const std::string& key, const std::optional<kv::VersionedValue>& versioned);
    void update_record(const std::string& name, const std::optional<std::string>& bytes);
    void hash_records();
  };

  // What is there adds up to the digest in the head: the proof that no change is missing.
  bool verify_state_hash();

  void truncate(Index from);
  void append(const Entry& entry);
  void save_hard_state(const raft::HardState& hard_state);

  StorageId storage_id_;
  Incarnation incarnation_;
  std::vector<Incarnation> incarnations_;
  raft::PeerIncarnations peer_incarnations_;
  Incarnation lost_incarnation_;
  raft::HardState hard_state_;
  Position base_;
  std::deque<Entry> entries_;
  kv::SnapshotMetadata snapshot_;
  Content content_;
  std::optional<Content> incoming_;
  std::uint64_t saves_ = 0;
  std::vector<ConfigurationEntry> configurations_{{}};
};

// How an attempt to write ended.
enum class WriteResult : std::uint8_t {
  done,
  no_space,  // nothing of it is on the disk, and it may be tried again
  failed,    // the server has to stop
};

// What one server stores through, beside the model of it (Disk) that says what must be there.
class Storage {
 public:
  Storage() = default;
  Storage(const Storage&) = delete;
  Storage& operator=(const Storage&) = delete;
  virtual ~Storage() = default;

  struct OpenResult {
    Incarnation incarnation;
    replica::RecoveredState recovered;
  };

  // The start of a server, counted.
  virtual OpenResult open(const ClusterId& cluster) = 0;
  // Something flips in its files, and it is started: what it found, or nothing if it refused. Of no
  // use any more after that.
  virtual std::optional<replica::RecoveredState> open_corrupted(const ClusterId& cluster) = 0;
  virtual WriteResult write(const raft::LogWrite& write) = 0;
  virtual WriteResult write(const kv::SnapshotWrite& write) = 0;
  // The server ends, at any point of what it was writing; of these, some may be null.
  virtual void crash(const raft::LogWrite* write, const kv::SnapshotWrite* snapshot_write) = 0;
  // No room for anything, or room again.
  virtual void set_full(bool full) = 0;
  // From now on nothing fails.
  virtual void stop_faults() = 0;
};

// A directory that has not been started yet.
struct StorageSpec {
  NodeId node;
  StorageId storage_id;
  Incarnation last_incarnation;           // of the directory that was there before
  replica::RecoveredState initial_state;  // what is in it
  std::uint64_t seed = 0;
  Coverage* coverage = nullptr;
};

using StorageFactory = std::function<std::unique_ptr<Storage>(StorageSpec spec)>;

// Empty when they are the same, else where they are not.
std::string describe_difference(const replica::RecoveredState& actual,
                                const replica::RecoveredState& expected);

}  // namespace graftd::sim
