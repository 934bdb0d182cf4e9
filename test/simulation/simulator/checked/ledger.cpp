#include "test/simulation/simulator/checked/ledger.hpp"

#include "core/kv/command.hpp"
#include "viz/raft/sim/violation.hpp"

#include <fmt/format.h>

#include <iterator>

namespace graftd::sim {

void Ledger::record_entry(Index index, Term term, Digest log_hash) {
  const auto [found, inserted] = log_hashes_.try_emplace(entry_key(term, index), log_hash.value);
  require(inserted || found->second == log_hash.value, "log matching", [&] {
    return fmt::format("two different entries at index {} in term {}", index.value, term.value);
  });
}

void Ledger::record_commit(Index index, Term term, Digest log_hash, Term commit_term) {
  if (index <= commit_index()) {
    require(at(index).log_hash == log_hash, "state machine safety", [&] {
      return fmt::format("entry {} was committed with term {}, and now with term {}",
                         index.value,
                         at(index).term.value,
                         term.value);
    });
    return;
  }
  require(index == commit_index().next(), "the committed log has no gap", [&] {
    return fmt::format("entry {} after {}", index.value, commit_index().value);
  });
  committed_.push_back({log_hash, term, commit_term});
  if (const auto entry = stored_entries_.find(log_hash.value);
      entry != stored_entries_.end() && is_configuration_entry(entry->second.payload)) {
    const std::optional<kv::Command> command = kv::decode_command(entry->second.payload);
    configurations_[index] = std::get<kv::ChangeConfiguration>(*command).configuration;
  }
}

void Ledger::record_state_hash(Index index, Digest state_hash) {
  if (state_hashes_.size() <= index.value) {
    state_hashes_.resize(index.value + 1);
  }
  std::optional<Digest>& known = state_hashes_[index.value];
  require(!known || known == state_hash, "the same log produces the same state", [&] {
    return fmt::format("two states after entry {}", index.value);
  });
  known = state_hash;
}

void Ledger::record_quota(Index index, const kv::QuotaStatus& quota, Revision compacted) {
  const auto known = quotas_.try_emplace(index, quota, compacted).first;
  require(known->second == std::pair(quota, compacted),
          "the same log produces the same quota usage, alarm and compactions",
          [&] { return fmt::format("after entry {}", index.value); });
}

void Ledger::check_configuration(Index snapshot_index,
                                 Index index,
                                 const Configuration& configuration) {
  const auto after = configurations_.upper_bound(snapshot_index);
  const auto known = after == configurations_.begin() ? configurations_.end() : std::prev(after);
  require(known != configurations_.end() && known->first == index && known->second == configuration,
          "a snapshot has the configuration that was committed at its index (S8)",
          [&] { return fmt::format("after entry {}", snapshot_index.value); });
}

Index Ledger::last_committed_before(Term term) const {
  Index index = commit_index();
  while (index.value > 0 && at(index).commit_term >= term) {
    index = index.prev();
  }
  return index;
}

}  // namespace graftd::sim
