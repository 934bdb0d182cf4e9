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
  Disk(DirectoryId directory, Recovered content, Incarnation starts = {});

  DirectoryId directory() const { return directory_; }

  Incarnation count_start();

  // As somebody else counted; a start that was cut off may count.
  void count_start_as(Incarnation incarnation);

  Incarnation incarnation() const { return incarnation_; }

  // That it knows, the newest first.
  const std::vector<Incarnation>& starts() const { return starts_; }

  // From now on this is what the directory was before, put back in the place of `newer`.
  void put_back_for(const Disk& newer);

  // The last start that was forgotten with it; 0: none.
  Incarnation forgotten() const { return forgotten_; }

  // Until a configuration lets it begin anew.
  bool is_forgetful(const Member& member) const {
    return forgotten_ != Incarnation{} && member.since <= forgotten_;
  }

  // Of the others.
  const KnownStarts& known_starts() const { return known_starts_; }

  void apply(const Write& write);
  void apply(const StateWrite& write);

  // As the store does it: the log counts if it goes on from the state, and not at all if not. Parts
  // of an unfinished state are forgotten.
  Recovered recover();

  const HardState& hard_state() const { return hard_state_; }

  Index last_index() const { return {base_.index.value + entries_.size()}; }

  // The log begins after it.
  const Position& base() const { return base_; }

  // Where it ends for a server that starts.
  Position end() const;

  const SnapshotHead& snapshot() const { return snapshot_; }

  // Nothing when the log is shorter or compacted up to there; for 0, the empty position.
  std::optional<Position> position_at(Index index) const;

  const std::deque<Entry>& entries() const { return entries_; }

  struct ConfigurationAt {
    Index index;
    Configuration configuration;
  };

  // The last one at or before this index; empty when there is none.
  const ConfigurationAt& configuration_at(Index index) const;

  const ConfigurationAt& configuration() const { return configurations_.back(); }

 private:
  bool in_log(const Position& position) const;
  void reset(const Position& base);
  void compact(const Position& to);
  void save(const SaveChanges& it);
  void save(const SavePart& it);
  Snapshot snapshot_to_read() const;

  struct StoredRecord {
    std::string bytes;
    std::optional<std::uint64_t> digest;  // known when it has been read
  };

  // All keys and records, and the sum of what those that have been read add to the digest.
  struct Content {
    std::map<std::string, Versioned, std::less<>> values;
    std::unordered_map<std::string, StoredRecord> records;
    std::uint64_t digest = 0;

    void change(const std::string& key, const std::optional<Versioned>& version);
    void change_record(const std::string& name, const std::optional<std::string>& bytes);
    void read_records();
  };

  // What is there adds up to the digest in the head: the proof that no change is missing.
  bool state_is_whole();

  void truncate(Index from);
  void append(const Entry& entry);
  void take(const HardState& hard_state);

  DirectoryId directory_;
  Incarnation incarnation_;
  std::vector<Incarnation> starts_;
  KnownStarts known_starts_;
  Incarnation forgotten_;
  HardState hard_state_;
  Position base_;
  std::deque<Entry> entries_;
  SnapshotHead snapshot_;
  Content content_;
  std::optional<Content> incoming_;
  std::uint64_t saves_ = 0;
  std::vector<ConfigurationAt> configurations_{{}};
};

// How an attempt to write ended.
enum class WriteEnd : std::uint8_t {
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

  struct Opened {
    Incarnation incarnation;
    Recovered recovered;
  };

  // The start of a server, counted.
  virtual Opened open(const ClusterId& cluster) = 0;
  // Something flips in its files, and it is started: what it found, or nothing if it refused. Of no
  // use any more after that.
  virtual std::optional<Recovered> open_damaged(const ClusterId& cluster) = 0;
  virtual WriteEnd write(const Write& write) = 0;
  virtual WriteEnd write(const StateWrite& write) = 0;
  // The server ends, at any point of what it was writing; of these, some may be null.
  virtual void crash(const Write* write, const StateWrite* state) = 0;
  // No room for anything, or room again.
  virtual void fill(bool full) = 0;
  // From now on nothing fails.
  virtual void calm_down() = 0;
};

// A directory that has not been started yet.
struct StorageSite {
  NodeId node;
  DirectoryId directory;
  Incarnation starts;  // of the directory that was there before
  Recovered first;     // what is in it
  std::uint64_t seed = 0;
  Counts* counts = nullptr;
};

using MakeStorage = std::function<std::unique_ptr<Storage>(StorageSite site)>;

// Empty when they are the same, else where they are not.
std::string difference(const Recovered& found, const Recovered& wanted);

}  // namespace graftd::sim
