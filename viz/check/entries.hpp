#pragma once

#include "viz/check/event.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::check {

// Names an event in few bytes; Model::id_of makes the text.
struct EventRef {
  std::uint32_t node = 0;
  std::uint32_t incarnation = 0;
  std::uint64_t seq = 0;
};

enum class Tristate : std::uint8_t { no, yes, unknown };

// All entries of all logs as one tree: each names what is before it. What every node has applied is
// folded into one checkpoint, and so is the oldest part when there is too much.
class EntryTree {
 public:
  // Indexes that are kept at most.
  static constexpr std::size_t indexes_max = 65'536;
  // Of one index; further ones are not compared.
  static constexpr std::size_t forks_max = 16;

  struct Fork {
    std::uint64_t log_hash = 0;
    std::uint64_t term = 0;
    std::optional<std::uint64_t> prev_log_hash;
    EventRef ref;
  };

  // Something that all must agree on, and who said it first.
  struct AgreedHash {
    std::uint64_t hash = 0;
    EventRef ref;
  };

  // An entry of some log; its term may be 0, and what is before it unknown. Returns another entry
  // that has the same index and term: there must not be one.
  std::optional<Fork> add(EntryId entry, std::optional<std::uint64_t> prev_log_hash, EventRef ref);

  // Whether the log that ends in `tip` has `entry`, which is committed or was in such a log.
  Tristate contains(const EntryId& last_entry, const EntryId& entry) const;

  // The entry is committed, and so are those before it as far as they are known. Returns another
  // one that is committed at the index.
  std::optional<AgreedHash> record_commit(const EntryId& entry, EventRef ref);
  // The state after the entries up to an index. Returns another one that was told.
  std::optional<AgreedHash> record_state(std::uint64_t index,
                                         std::uint64_t state_hash,
                                         EventRef ref);

  // Up to here everything is the same for all.
  void compact(std::uint64_t index);

  std::uint64_t base() const { return base_; }

  std::size_t size() const { return slots_.size(); }

 private:
  struct Slot {
    std::vector<Fork> forks;
    std::optional<AgreedHash> committed;
    std::optional<AgreedHash> state_hash;
  };

  Slot* slot_at(std::uint64_t index);
  const Slot* find(std::uint64_t index) const;
  static const Fork* find(const Slot& slot, std::uint64_t log_hash);
  // Makes room for an index. False when it is folded already.
  bool extend_to(std::uint64_t index);

  std::deque<Slot> slots_;
  std::uint64_t base_ = 0;
  std::optional<std::uint64_t> base_log_hash_ = 0;  // of the empty log
  std::optional<AgreedHash> base_state_hash_;
};

}  // namespace graftd::viz::check
