#include "core/kv/mvcc/history.hpp"

#include "core/base/ensure.hpp"
#include "core/base/to_size.hpp"
#include "core/kv/mvcc/freed_value.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace graftd::kv {

namespace {

std::uint64_t approximate_bytes(const KeyChange& change) {
  constexpr std::uint64_t overhead = sizeof(KeyChange) + 32;
  return overhead + change.key.size() + (change.old_value ? change.old_value->value.size() : 0);
}

// Frees the value that a change of the compacted revision replaced; see freed_value.hpp.
void free_old_value(KeyChange& change) {
  // A value from the same revision is also the value of an earlier event.
  if (change.old_value && change.old_value->mod_revision < change.revision &&
      !change.old_value->value.empty()) {
    replace_with_placeholder(*change.old_value);
  }
}

// The previous_revision of a change of the compacted revision after free_old_value(). Nothing
// follows that link anymore, and revision 1 has no changes.
constexpr Revision old_value_freed{1};

}  // namespace

bool History::add(KeyChange change, const Stamp& stamp) {
  ensure(change.revision > compacted_, "a new change is newer than the compacted revision");
  const bool is_first = starts_revision(change);
  if (change.deleted) {
    ++deletes_;
  } else {
    ++puts_;
  }
  ensure(insert(std::move(change), stamp), "the history contains the key's previous change");
  return is_first;
}

bool History::insert(KeyChange change, const Stamp& stamp) {
  if (change.old_value) {
    change.previous_revision = change.old_value->mod_revision;
  } else if (const auto tombstone = tombstones_.find(change.key); tombstone != tombstones_.end()) {
    change.previous_revision = tombstone->second;
  }
  change.previous_link = freed_changes_ - 1;
  change.skip_link = change.previous_link;
  if (change.previous_revision != Revision{} && change.previous_revision >= retained_ &&
      change.previous_revision < change.revision) {
    std::size_t previous_index = index_of(change.previous_revision, change.key);
    if (previous_index == changes_.size() || changes_[previous_index].key != change.key) {
      return false;
    }
    link(change, previous_index);
    while (has_repeat_change(previous_index)) {
      ++previous_index;
    }
    changes_[previous_index].next_revision = change.revision;
  }
  if (change.deleted) {
    tombstones_.insert_or_assign(change.key, change.revision);
  } else if (!tombstones_.empty()) {
    if (const auto tombstone = tombstones_.find(change.key); tombstone != tombstones_.end()) {
      tombstones_.erase(tombstone);
    }
  }
  if (starts_revision(change)) {
    stamps_.add(change.revision, stamp);
    digests_before_.push_back(digest_);
    revision_starts_.push_back(static_cast<std::uint32_t>(freed_changes_ + changes_.size()));
  }
  bytes_ += approximate_bytes(change);
  digest_ += digest_of(change);
  changes_.push_back(std::move(change));
  return true;
}

// Two consecutive skips of equal length merge into one, as the digits of a skew binary number do.
void History::link(KeyChange& change, std::size_t previous) const {
  change.previous_link = static_cast<std::uint32_t>(freed_changes_ + previous);
  change.skip_link = change.previous_link;
  change.skip_level = 1;
  const KeyChange& first = changes_[previous];
  if (follow(first.skip_link) >= size()) {
    return;
  }
  const KeyChange& second = changes_[follow(first.skip_link)];
  if (first.skip_level == second.skip_level && follow(second.skip_link) < size()) {
    change.skip_link = second.skip_link;
    change.skip_level = static_cast<std::uint8_t>(first.skip_level + 1);
  }
}

std::uint64_t History::digest_of(const KeyChange& change) {
  const Digest key = change.key.content_hash();
  const Digest replaced = change.old_value ? digest_of_version(key, *change.old_value) : key;
  return combine_digests(replaced, {2 * change.revision.value + (change.deleted ? 1U : 0U)}).value;
}

std::uint64_t History::digest_before(Revision revision) const {
  if (changes_.empty() || revision > changes_.back().revision) {
    return digest_;
  }
  return digests_before_[to_size(revision.value -
                                 std::min(revision, changes_.front().revision).value)];
}

Digest History::digest() const {
  return combine_digests({digest_ - digest_before(compacted_.next())}, {compacted_.value});
}

void History::end_revision() {
  const auto end = changes_.end();
  auto begin = end;
  while (begin != changes_.begin() && std::prev(begin)->revision == changes_.back().revision) {
    --begin;
  }
  const auto precedes = [](const KeyChange& a, const KeyChange& b) {
    return std::tie(a.key, a.order) < std::tie(b.key, b.order);
  };
  if (!std::is_sorted(begin, end, precedes)) {
    std::sort(begin, end, precedes);
  }
}

std::size_t History::index_of(Revision revision, std::string_view key) const {
  if (changes_.empty() || revision > changes_.back().revision) {
    return changes_.size();
  }
  if (revision < changes_.front().revision) {
    return 0;
  }
  const std::size_t offset = to_size(revision.value - changes_.front().revision.value);
  const std::size_t low = offset == 0 ? 0 : revision_starts_[offset] - freed_changes_;
  const std::size_t high = offset + 1 == revision_starts_.size()
                               ? changes_.size()
                               : revision_starts_[offset + 1] - freed_changes_;
  const auto begin = changes_.begin();
  const auto index =
      std::lower_bound(begin + static_cast<std::ptrdiff_t>(low),
                       begin + static_cast<std::ptrdiff_t>(high),
                       std::pair(revision, key),
                       [](const KeyChange& change, const auto& target) {
                         return std::pair(change.revision, std::string_view(change.key)) < target;
                       });
  return static_cast<std::size_t>(index - begin);
}

std::pair<std::size_t, std::size_t> History::changes_in(
    Revision revision, std::string_view from, const std::optional<std::string>& to) const {
  const std::size_t begin = index_of(revision, from);
  return {begin, std::max(begin, to ? index_of(revision, *to) : index_of(revision.next()))};
}

void History::free_oldest_change() {
  const Revision revision = changes_.front().revision;
  changes_.pop_front();
  ++freed_changes_;
  if (changes_.empty() || changes_.front().revision != revision) {
    revision_starts_.pop_front();
    digests_before_.pop_front();
    stamps_.discard_before(revision.next());
  }
}

bool History::discard_compacted(Revision keep_from) {
  retained_ = std::max(retained_, std::min(compacted_, keep_from));
  std::size_t budget = discard_batch_max;
  for (; budget > 0 && !changes_.empty() && changes_.front().revision < retained_; --budget) {
    const KeyChange& oldest = changes_.front();
    if (oldest.deleted) {
      const auto tombstone = tombstones_.find(oldest.key);
      if (tombstone != tombstones_.end() && tombstone->second < retained_) {
        tombstones_.erase(tombstone);
      }
    }
    if (oldest.old_value) {
      ++freed_versions_;
    }
    if (oldest.deleted) {
      ++freed_versions_;
    }
    bytes_ -= approximate_bytes(oldest);
    free_oldest_change();
  }
  if (keep_from > compacted_ && !changes_.empty() && changes_.front().revision == compacted_) {
    auto change = std::ranges::partition_point(changes_, [this](const KeyChange& candidate) {
      return candidate.revision == compacted_ && candidate.previous_revision == old_value_freed;
    });
    for (; budget > 0 && change != changes_.end() && change->revision == compacted_;
         --budget, ++change) {
      bytes_ -= approximate_bytes(*change);
      free_old_value(*change);
      change->previous_revision = old_value_freed;
      bytes_ += approximate_bytes(*change);
    }
  }
  return changes_.empty() || changes_.front().revision >= compacted_;
}

void History::relocate(std::size_t first, std::size_t count) {
  for (std::size_t index = first; index < std::min(first + count, changes_.size()); ++index) {
    KeyChange& change = changes_[index];
    change.key.relocate();
    if (change.old_value) {
      change.old_value->value.relocate();
    }
  }
}

void History::restart_at(Revision revision) {
  compacted_ = revision;
  retained_ = revision;
  changes_.clear();
  revision_starts_.clear();
  digests_before_.clear();
  stamps_ = {};
  tombstones_.clear();
  bytes_ = 0;
}

bool History::operator==(const History& other) const {
  const auto begin = [](const History& history) {
    return history.changes_.begin() +
           static_cast<std::ptrdiff_t>(history.index_of(history.compacted_));
  };
  const auto is_same = [&](KeyChange a, KeyChange b) {
    if (a.revision == compacted_) {
      free_old_value(a);
      free_old_value(b);
    }
    if (a.revision == compacted_ ||
        std::max(a.previous_revision, b.previous_revision) < compacted_) {
      a.previous_revision = b.previous_revision;
    }
    a.previous_link = b.previous_link;
    a.skip_link = b.skip_link;
    a.skip_level = b.skip_level;
    return a == b && stamps_.of(a.revision) == other.stamps_.of(b.revision);
  };
  return compacted_ == other.compacted_ &&
         std::equal(begin(*this), changes_.end(), begin(other), other.changes_.end(), is_same);
}

std::size_t History::find_change(std::string_view key, Revision revision) const {
  const std::size_t index = index_of(revision, key);
  ensure(
      index < changes_.size() && changes_[index].revision == revision && changes_[index].key == key,
      "the history has every change since its oldest revision");
  return index;
}

bool History::has_repeat_change(std::size_t index) const {
  return index + 1 < changes_.size() && changes_[index + 1].revision == changes_[index].revision &&
         changes_[index + 1].key == changes_[index].key;
}

const VersionedValue* History::value_after(std::size_t index, const VersionedValue* current) const {
  const KeyChange& change = changes_[index];
  if (change.deleted) {
    return nullptr;
  }
  const bool repeated = has_repeat_change(index);
  if (!repeated && change.next_revision == Revision{}) {
    return current;
  }
  const KeyChange& next =
      changes_[repeated ? index + 1 : find_change(change.key, change.next_revision)];
  return next.old_value ? &*next.old_value : nullptr;
}

Revision History::last_change_revision(std::string_view key, const VersionedValue* current) const {
  if (current != nullptr) {
    return current->mod_revision;
  }
  const auto tombstone = tombstones_.find(key);
  return tombstone == tombstones_.end() ? Revision{} : tombstone->second;
}

std::size_t History::first_change_since(std::string_view key, Revision from, Revision later) const {
  const std::size_t begin = index_of(from);
  std::size_t index = std::min(index_of(later, key), size() - 1);  // The key may be damaged.
  while (changes_[index].previous_revision >= from) {
    const KeyChange& change = changes_[index];
    std::size_t earlier = follow(change.skip_link);
    if (earlier < begin || earlier >= index) {
      earlier = follow(change.previous_link);
    }
    ensure(earlier < index, "a change is linked to the retained one before it");
    index = earlier;
  }
  return index;
}

const VersionedValue* History::find(std::string_view key,
                                    const VersionedValue* current,
                                    Revision revision) const {
  ensure(revision >= retained_, "a read does not go back before the retained history");
  const Revision last = last_change_revision(key, current);
  if (last <= revision) {
    return current;
  }
  const KeyChange& change = changes_[first_change_since(key, revision.next(), last)];
  ensure(change.key == key, "the links of a key lead to its own changes");
  return change.old_value ? &*change.old_value : nullptr;
}

bool History::load(KeyChange change, const Stamp& stamp) {
  if (changes_.empty()) {
    retained_ = change.revision;
  } else if (change.revision == changes_.back().revision.next()) {
    end_revision();
  } else if (change.revision != changes_.back().revision) {
    return false;
  }
  return change.revision > Revision{1} && insert(std::move(change), stamp);
}

bool History::finish_loading(Revision compacted, Revision latest) {
  end_revision();
  compacted_ = compacted;
  // Neither of these revisions needs to have changes.
  const Revision start = std::max(compacted, Revision{1});
  if (changes_.empty()) {
    retained_ = compacted;
    return start == latest;
  }
  retained_ = std::min(retained_, compacted);
  // No hash covers the replaced values, and reads follow their revisions backward.
  for (std::size_t i = index_of(compacted.next()); i < changes_.size(); ++i) {
    if (changes_[i].previous_revision >= changes_[i].revision &&
        (i == 0 || !has_repeat_change(i - 1))) {
      return false;
    }
  }
  return start <= latest && changes_.front().revision <= start.next() &&
         changes_.back().revision == latest;
}

}  // namespace graftd::kv
