#pragma once

#include "core/base/to_size.hpp"
#include "core/cluster/entry.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace graftd::raft {

// This server's in-memory copy of the replicated log: the entries after base(), the last position
// that was compacted. The log checks indexes, terms and cumulative hashes, and treats payloads as
// opaque. It does no I/O, and only Raft modifies it.
class Log {
 public:
  // Creates a log that holds `entries`. Requires: they follow `base` without a gap and have valid
  // cumulative hashes, which the storage layer checks when it reads them.
  Log(Position base, std::vector<Entry> entries);

  // Returns the index of the last entry, or that of base() if the log is empty.
  Index last_index() const { return last_position().index; }

  // Returns the term of the last entry, or that of base() if the log is empty.
  Term last_term() const { return last_position().term; }

  // Returns the position of the last entry, or base() if the log is empty.
  Position last_position() const;

  // Returns the position just before the first entry; all zeros if the log was never compacted.
  Position base() const { return base_; }

  // Returns true if the log holds the entry at `index`. False for the index of base().
  bool contains(Index index) const { return index > base_.index && index <= last_index(); }

  // Returns the index, term and cumulative hash at `index`, which may be that of an entry or of
  // base(). Returns nullopt for any other index.
  std::optional<Position> position_at(Index index) const;
  // Returns the term at `index`, which may be that of an entry or of base(). Returns nullopt for
  // any other index.
  std::optional<Term> term_at(Index index) const;
  // Returns the entry at `index`. Requires: contains(index).
  const Entry& at(Index index) const;

  // Returns the last entry at or before `index` whose term is at most `term`, or base() if there is
  // none. It is the latest point at which this log can agree with a log that has `term` at `index`,
  // and serves as the conflict hint of a rejected AppendEntries (thesis §3.5).
  Position last_possible_match(Index index, Term term) const;

  // Appends `entry` and returns the stored copy. Requires: it has the next index, a term of at
  // least last_term(), and a cumulative hash that continues the log.
  const Entry& append(Entry entry);
  // Removes the entry at `from` and all later ones. Requires: `from` is after base().
  void truncate(Index from);
  // Removes the oldest entries, up to and including `to` but no more than `entries_max`, and
  // advances base(). Requires: `to` <= last_index(), and a snapshot includes those entries.
  void compact(Index to, std::uint64_t entries_max);
  // Removes all entries, so that the log begins after `base`, the last position of a snapshot.
  void reset(Position base);

  // Returns consecutive entries starting at `first`, as many as fit both limits. The first entry is
  // returned even if it exceeds `bytes_max`. The result is empty if the log does not contain
  // `first`.
  std::vector<Entry> slice(Index first, std::uint64_t entries_max, std::uint64_t bytes_max) const;

  // Returns the index up to which the log must be compacted so that, of the entries up to `index`,
  // at most `entries_max` entries and `bytes_max` bytes remain. Never less than the index of
  // base().
  Index compaction_limit(Index index, std::uint64_t entries_max, std::uint64_t bytes_max) const;

  // Returns the approximate total size of all entries.
  std::uint64_t bytes() const { return bytes_; }

 private:
  std::size_t offset_of(Index index) const { return to_size(index.value - base_.index.value - 1); }

  Position base_;
  std::deque<Entry> entries_;
  std::uint64_t bytes_ = 0;
};

}  // namespace graftd::raft
