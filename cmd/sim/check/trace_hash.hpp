#pragma once

#include "core/configuration.hpp"
#include "core/entry.hpp"
#include "core/event/event.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace graftd::sim {

// One number for all that happened in a run: the same seed must give the same one, in every build
// and on every machine. Where an event was recorded (file and line) does not count.
class TraceHash {
 public:
  void add(std::uint64_t word) {
    value_ = (value_ ^ word) * 0x9e3779b97f4a7c15U;
    value_ ^= value_ >> 29;
  }

  // Several at once, for which a processor need not wait for one to begin with the next.
  template <std::size_t count>
  void add(const std::uint64_t (&words)[count]) {
    static_assert(count <= std::size(factors));
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < count; ++i) {
      sum += words[i] * factors[i];
    }
    add(sum);
  }

  void add(std::string_view text);
  void add(const event::Event& event);

  std::uint64_t value() const { return value_; }

 private:
  // Odd, and otherwise the digits of e: no small multiple of one is another.
  static constexpr std::uint64_t factors[] = {0xb7e151628aed2a6bU,
                                              0xbf7158809cf4f3c7U,
                                              0x62e7160f38b4da57U,
                                              0xa784d9045190cfefU,
                                              0x324e7738926cfbe5U,
                                              0xf4bf8d8d8c31d763U,
                                              0xda06c80abb1185ebU,
                                              0x4f7c7b5757f59585U};

  std::uint64_t value_ = 0x243f6a8885a308d3U;
};

// Strangers make terms of any size.
inline std::uint64_t entry_key(Term term, Index index) {
  return term.value * 0x9e3779b97f4a7c15U + index.value;
}

// What everybody must agree on: one entry per (index, term), one committed entry per index, one
// state per index. Throws Broken when a second value comes.
class Ledger {
 public:
  struct CommittedEntry {
    Digest log_hash;
    Term term;
    Term commit_term;  // a term in which it was committed already: leaders of later ones have it
  };

  // Log matching: with the chain, equal entries mean equal logs up to them.
  void record_entry(Index index, Term term, Digest log_hash);
  void record_commit(Index index, Term term, Digest log_hash, Term commit_term);
  void record_state_hash(Index index, Digest state_hash);

  Index commit_index() const { return {committed_.size()}; }

  const CommittedEntry& at(Index index) const { return committed_[index.value - 1]; }

  Position position_at(Index index) const { return {index, at(index).term, at(index).log_hash}; }

  // An entry that was written somewhere, by its chain.
  void store_entry(const Entry& entry) { stored_entries_.try_emplace(entry.log_hash.value, entry); }

  const Entry& stored_entry(Digest log_hash) const { return stored_entries_.at(log_hash.value); }

  // Of a state that somebody has: the members that the log says.
  void check_configuration(Index snapshot_index, Index index, const Configuration& configuration);

  // The last entry that was committed in a term before this one; 0: none.
  Index last_committed_before(Term term) const;

 private:
  std::unordered_map<std::uint64_t, std::uint64_t> log_hashes_;
  std::vector<CommittedEntry> committed_;
  std::vector<std::optional<Digest>> state_hashes_;
  std::unordered_map<std::uint64_t, Entry> stored_entries_;
  std::map<Index, Configuration> configurations_;  // committed ones
};

}  // namespace graftd::sim
