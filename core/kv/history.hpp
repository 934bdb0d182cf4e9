#pragma once

#include "core/kv/key_map.hpp"
#include "core/types.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::kv {

// What one write made of one key.
struct KeyChange {
  std::string key;
  Revision revision;
  Revision previous_revision;  // when this key changed before, as far as it is known; else 0
  Revision next_revision;      // when it changed next; 0: it is now as this change left it
  std::optional<VersionedValue> old_value;  // nothing: it was not there
  bool deleted = false;
  std::uint32_t order = 0;  // position among the changes of its revision, in operation order
  bool operator==(const KeyChange&) const = default;
};

// What the keys of a store were, back to the compacted revision. It is part of the replicated
// state: the same on every server, also after a restart or an installed snapshot.
//
// Each change holds what its key was before it. So an overwritten value moves here and is copied
// nowhere; what a key was at a revision is what the first change after that says, or else what the
// key is now; and to compact is to drop the oldest changes.
//
// Compaction has two steps. compact() moves the replicated boundary. discard_compacted() later
// frees the memory, at a time that each member chooses for itself, so that a watch or a snapshot
// transfer that is under way can finish. The changes of the compacted revision itself are kept,
// because a watch may start there.
class History {
 public:
  // Appends a change. Revisions must not decrease. Fills in `previous` and `order`.
  void add(KeyChange change);
  // Must be called after the changes of a revision were added and before any of them is looked up.
  void end_revision();

  // The oldest revision that a new read or watch may name; 0 if there was no compaction.
  Revision compacted() const { return compacted_; }

  // The oldest revision whose changes are all still in memory. Never above compacted().
  Revision retained() const { return retained_; }

  void compact(Revision to) { compacted_ = std::max(compacted_, to); }

  // Frees up to dropped_at_once_max changes that are older than both compacted() and `keep_from`.
  // Returns true if no change older than compacted() is left.
  static constexpr std::size_t discard_batch_max = 2000;
  bool discard_compacted(Revision keep_from = {json_safe_limit});
  // Discards all changes and continues after `revision`, which has no changes and is compacted.
  void restart_at(Revision revision);
  // Returns the revision of the change that follows the first `changes`, or of the last change.
  Revision revision_after(std::size_t changes) const;

  // In memory, near enough for limits.
  std::uint64_t bytes() const { return bytes_; }

  std::size_t size() const { return changes_.size(); }

  // Sorted by revision, key and order. Every revision in between has at least one change.
  const std::deque<KeyChange>& changes() const { return changes_; }

  // Returns the position in changes() of the first change at or after this revision.
  std::size_t index_of(Revision revision) const { return index_of(revision, ""); }

  // Returns the key as the change at `place` left it, or null if that change deleted it. `now` is
  // the key's current version, or null.
  const VersionedValue* value_after(std::size_t index, const VersionedValue* current) const;
  // What a key was at a revision that is not compacted; `now` is what it is. Null: not there.
  const VersionedValue* find(std::string_view key,
                             const VersionedValue* current,
                             Revision revision) const;

  // Returns the positions of one key's changes from revision `from` on, oldest first, in time that
  // does not depend on other keys. Returns nullopt if there are too many. Requires from >=
  // retained().
  std::optional<std::vector<std::size_t>> changes_of(std::string_view key,
                                                     const VersionedValue* current,
                                                     Revision from) const;

  // Keys that are gone, and when they went, as far as that is not compacted.
  const std::map<std::string, Revision, std::less<>>& tombstones() const { return tombstones_; }

  // Whatever is yet to be dropped.
  bool operator==(const History& other) const;

  // ---- for snapshots ----
  //
  // Outside it is a number of pages: changes behind each other, as bytes. They are read in the
  // order of their numbers.

  struct Page {
    std::uint64_t number = 0;
    std::string bytes;
  };

  static constexpr std::size_t page_bytes = std::size_t{16} << 10;

  // The pages since the last call, and the numbers of those that are compacted since.
  struct Unsaved {
    std::vector<Page> pages;
    std::vector<std::uint64_t> compacted;
  };

  Unsaved drain_unsaved();

  // The next changes up to this revision, as many as make a page, for a reader that has passed so
  // many. The caller must retain the changes that it has yet to read. Nothing: there are no more.
  struct Reader {
    std::uint64_t position = 0;  // of all that there ever were
    Revision up_to;
    std::uint64_t pages = 0;
  };

  Reader open_reader(Revision up_to) const {
    return {discarded_count_ + index_of(compacted_), up_to, 0};
  }

  // Returns the revision that must be retained for this reader, or nullopt if changes that it had
  // not read were discarded.
  std::optional<Revision> revision_needed_by(const Reader& reader) const;

  std::optional<Page> read_page(Reader& reader) const;

  // The state on the disk was replaced by an earlier one, which has these pages and ends there.
  void rebase_on(const History& saved, Revision latest);

  // Drops some of a history that nobody needs any more: all at once would take too long. True when
  // none are left.
  bool discard_batch(std::size_t changes);

  // A page of a history that is put together again, in any order. False: read() has not made it.
  bool load_page(std::uint64_t number, std::string_view bytes);
  // They are all there, and go from here to there: the proof that none is missing. What is older is
  // left over. False: some are missing, or do not fit.
  bool finish_loading(Revision compacted, Revision latest);

 private:
  // Where saved pages end, so that they can go when all in them is compacted.
  struct SavedPage {
    std::uint64_t number = 0;
    Revision last;
  };

  // False: it does not fit to what is there.
  bool insert(KeyChange change);
  // The first one that is not before this key at this revision; their number if all are.
  std::size_t index_of(Revision revision, std::string_view key) const;
  // The position of the first change of this key at this revision, which must exist.
  std::size_t find_change(std::string_view key, Revision revision) const;
  // Whether the change after `place` is of the same key and revision. Nested transactions allow
  // that.
  bool has_repeat_change(std::size_t index) const;
  // 0: it never changed, as far as that is known.
  Revision last_change_revision(std::string_view key, const VersionedValue* current) const;
  void close_page();

  std::deque<KeyChange> changes_;
  std::map<std::string, Revision, std::less<>> tombstones_;
  Revision compacted_;
  Revision retained_;
  std::uint32_t next_order_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t discarded_count_ = 0;  // of all that there ever were

  std::string open_page_;
  std::vector<Page> unsaved_;
  std::deque<SavedPage> pages_;  // those that are or will be saved, the oldest first
  std::uint64_t last_page_number_ = 0;
  std::map<std::uint64_t, std::vector<KeyChange>> loading_;
};

}  // namespace graftd::kv
