#include "viz/raft/check/entries.hpp"

#include "core/base/to_size.hpp"

#include <algorithm>

namespace graftd::viz::check {

std::optional<EntryTree::Fork> EntryTree::add(EntryId entry,
                                              std::optional<std::uint64_t> prev_log_hash,
                                              EventRef ref) {
  Slot* slot = entry.index == 0 ? nullptr : slot_at(entry.index);
  if (slot == nullptr) {
    return std::nullopt;
  }
  std::optional<Fork> conflict;
  for (Fork& fork : slot->forks) {
    if (fork.log_hash == entry.log_hash) {
      if (fork.term == 0) {
        fork.term = entry.term;
      }
      if (!fork.prev_log_hash) {
        fork.prev_log_hash = prev_log_hash;
      }
      return std::nullopt;
    }
    if (entry.term != 0 && fork.term == entry.term) {
      conflict = fork;
    }
  }
  if (slot->forks.size() < forks_max) {
    slot->forks.push_back({entry.log_hash, entry.term, prev_log_hash, ref});
  }
  return conflict;
}

Tristate EntryTree::contains(const EntryId& last_entry, const EntryId& entry) const {
  if (entry.index == 0) {
    return Tristate::yes;
  }
  if (last_entry.index < entry.index) {
    return Tristate::no;
  }
  std::uint64_t log_hash = last_entry.log_hash;
  for (std::uint64_t index = last_entry.index; index > entry.index; --index) {
    if (index == base_) {
      return base_log_hash_ == log_hash ? Tristate::yes : Tristate::unknown;
    }
    const Slot* slot = find(index);
    if (slot == nullptr) {
      return Tristate::unknown;
    }
    // This log has a committed entry here, so all of its earlier entries are the committed ones.
    if (slot->committed && slot->committed->hash == log_hash) {
      if (const Slot* target = find(entry.index); target != nullptr && target->committed) {
        return target->committed->hash == entry.log_hash ? Tristate::yes : Tristate::no;
      }
    }
    const Fork* fork = find(*slot, log_hash);
    if (fork == nullptr || !fork->prev_log_hash) {
      return Tristate::unknown;
    }
    log_hash = *fork->prev_log_hash;
  }
  return log_hash == entry.log_hash ? Tristate::yes : Tristate::no;
}

std::optional<EntryTree::AgreedHash> EntryTree::record_commit(const EntryId& entry, EventRef ref) {
  if (entry.index == base_ && base_log_hash_ && *base_log_hash_ != entry.log_hash) {
    return AgreedHash{*base_log_hash_, {}};
  }
  Slot* slot = entry.index == 0 ? nullptr : slot_at(entry.index);
  if (slot == nullptr) {
    return std::nullopt;
  }
  if (slot->committed) {
    return slot->committed->hash == entry.log_hash ? std::nullopt : slot->committed;
  }
  std::uint64_t log_hash = entry.log_hash;
  for (std::uint64_t index = entry.index; index > base_; --index) {
    Slot& current = slots_[to_size(index - base_ - 1)];
    if (current.committed) {
      return current.committed->hash == log_hash ? std::nullopt : current.committed;
    }
    current.committed = AgreedHash{log_hash, ref};
    const Fork* fork = find(current, log_hash);
    if (fork == nullptr || !fork->prev_log_hash) {
      return std::nullopt;
    }
    log_hash = *fork->prev_log_hash;
  }
  return std::nullopt;
}

std::optional<EntryTree::AgreedHash> EntryTree::record_state(std::uint64_t index,
                                                             std::uint64_t state_hash,
                                                             EventRef ref) {
  if (index == 0 || index < base_) {
    return std::nullopt;
  }
  Slot* slot = index == base_ ? nullptr : slot_at(index);
  std::optional<AgreedHash>* agreed = index == base_ ? &base_state_hash_ : &slot->state_hash;
  if (!*agreed) {
    *agreed = AgreedHash{state_hash, ref};
  }
  return (*agreed)->hash == state_hash ? std::nullopt : *agreed;
}

void EntryTree::compact(std::uint64_t index) {
  while (base_ < index && !slots_.empty()) {
    const Slot& first = slots_.front();
    base_log_hash_.reset();
    if (first.committed) {
      base_log_hash_ = first.committed->hash;
    }
    base_state_hash_ = first.state_hash;
    slots_.pop_front();
    ++base_;
  }
}

EntryTree::Slot* EntryTree::slot_at(std::uint64_t index) {
  return extend_to(index) ? &slots_[to_size(index - base_ - 1)] : nullptr;
}

const EntryTree::Slot* EntryTree::find(std::uint64_t index) const {
  return index <= base_ || index - base_ > slots_.size() ? nullptr
                                                         : &slots_[to_size(index - base_ - 1)];
}

const EntryTree::Fork* EntryTree::find(const Slot& slot, std::uint64_t log_hash) {
  const auto fork = std::find_if(slot.forks.begin(), slot.forks.end(), [&](const Fork& candidate) {
    return candidate.log_hash == log_hash;
  });
  return fork == slot.forks.end() ? nullptr : &*fork;
}

bool EntryTree::extend_to(std::uint64_t index) {
  if (index <= base_) {
    return false;
  }
  if (index - base_ > slots_.size() + indexes_max) {
    // The recording begins in the middle of a long log, or a snapshot jumped far ahead.
    slots_.clear();
    base_ = index - 1;
    base_log_hash_.reset();
    base_state_hash_.reset();
  }
  while (index - base_ > slots_.size()) {
    slots_.emplace_back();
  }
  if (slots_.size() > indexes_max) {
    compact(base_ + slots_.size() - indexes_max);
  }
  return true;
}

}  // namespace graftd::viz::check
