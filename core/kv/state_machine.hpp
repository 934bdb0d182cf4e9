#pragma once

#include "core/entry.hpp"
#include "core/kv/command.hpp"
#include "core/kv/history.hpp"
#include "core/kv/key_map.hpp"
#include "core/kv/leases.hpp"
#include "core/kv/transaction.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace graftd {

// What became of keys; nothing: erased.
using Changes = std::map<std::string, std::optional<Versioned>, std::less<>>;

// Bytes a key takes in memory and in a message, near enough for limits.
inline std::size_t weight_of_key(std::size_t key_bytes, std::size_t value_bytes) {
  return key_bytes + value_bytes + 64;
}

inline std::size_t weight_of(std::string_view key, const Versioned& version) {
  return weight_of_key(key.size(), version.value.size());
}

inline std::size_t weight_of(std::string_view key, const std::optional<Versioned>& version) {
  return weight_of_key(key.size(), version ? version->value.size() : 0);
}

// The keys as they were when it was opened, read in order and a part at a time while writes go on.
// Opening costs nothing, and a write keeps its key's old version for a view that has yet to pass
// it; so a view takes at most as much memory as the state it shows.
class StateView {
 public:
  // `key` is about to change and is `old` now.
  void note(std::string_view key, const std::optional<Versioned>& old);

  // Whether note() would keep it: nobody should copy a version for nothing.
  bool wants(std::string_view key) const;

  // The next keys, in order: as many as fit, but at least one is passed. A part may be empty: keys
  // that came after the view was opened take their share of the limit, so that it bounds the work.
  Changes next(const KeyMap& values, std::uint64_t bytes_max);

  bool finished() const { return finished_; }

 private:
  bool is_past(std::string_view key) const { return passed_ && key <= *passed_; }

  std::optional<std::string> passed_;
  Changes kept_;
  std::uint64_t kept_bytes_ = 0;
  bool finished_ = false;
};

// The state machine: what the committed commands add up to. The same commands at the same indexes
// give the same state and the same digest on every server.
class StateMachine {
 public:
  struct Done {
    Revision revision;                   // of the store afterwards
    std::optional<Decision> decision{};  // of a transaction
    Flaw flaw = Flaw::none;              // why a transaction or a compaction had no effect
    LeaseId granted{};                   // the lease that was granted, if any
    LeaseId ended{};                     // the lease that was revoked or has expired, if any
  };

  // What an entry's payload says. Whether a write in a session is carried out at all, Sessions has
  // decided.
  Done apply(Index index, const Payload& payload);

  const Versioned* find(std::string_view key) const { return values_.find(key); }

  Revisions revisions() const { return {revision_, history_.compacted()}; }

  // Returns true if the users and roles have changed since the guard was made.
  bool is_stale(const AuthGuard& guard) const;

  // What was carried out since the last call, for the state on the disk, and the counts of all
  // puts.
  struct Unsaved {
    CarriedOutCommands commands;
    std::deque<Counts> counts;
  };

  Unsaved take_unsaved() { return std::exchange(unsaved_, {}); }

  // Listings end behind so many bytes, whatever was asked for. Those of one transaction have them
  // together: every server carries it out, and a few bytes can ask for the same megabytes 100
  // times.
  static constexpr std::uint64_t listing_bytes_max = std::uint64_t{4} << 20;

  // Of a revision that is neither compacted nor yet to come.
  Listing read(const ReadKeys& it) const;
  // Returns the events in a range from revision `from` on, ordered by revision and then by the
  // order of the operations. Stops after about 1 MiB, but never within a revision. Requires from >=
  // history().retained() and from > 0.
  KeyEvents events_of(const KeyRange& keys, Revision from, bool with_before) const;
  // What a transaction was told when it was carried out, though it was not remembered what it read
  // and erased: that is read as it was then. Nothing: it is compacted, or lay between its writes.
  std::optional<Decision> decide_again(const KeyTransaction& transaction,
                                       const FirstDecision& first) const;

  std::uint64_t size() const { return values_.size(); }

  // Of the state alone, however it came about: the sum over all keys, so that a write costs what it
  // changes. Of the history it tells how far that goes.
  Digest digest() const {
    return {digest_ + leases_.digest().value + digest_of(revisions()).value};
  }

  static Digest digest_of(const Revisions& revisions);

  // What a key adds to it.
  static Digest digest_of_key(std::string_view key, const Versioned& version);

  // ---- for snapshots ----

  // A key of a state that is put together again from its snapshot.
  void load(std::string_view key, Versioned versioned);
  // What became of a key after that. Without a value but with counts: put, and its value follows.
  void update(const KeyWrite& write);
  // The value of such a key, or one that has no counts.
  void update_value(std::string_view key, Revision revision, std::string_view value);
  // Its history, of which all pages are loaded, and its leases. False: some pages are missing.
  bool continue_history(const Revisions& revisions, History history, Leases leases);

  Leases& leases() { return leases_; }

  const Leases& leases() const { return leases_; }

  History& history() { return history_; }

  const History& history() const { return history_; }

  // The state as it is now, for `reader`; one view a reader. It is read while writes go on.
  void open_view(const NodeId& reader) { views_.insert_or_assign(reader, StateView{}); }

  void close_view(const NodeId& reader) { views_.erase(reader); }

  bool has_view(const NodeId& reader) const { return views_.contains(reader); }

  Changes read_view(const NodeId& reader, std::uint64_t bytes_max);

  bool view_is_read(const NodeId& reader) const { return views_.at(reader).finished(); }

  // Erases some keys of a state that nobody needs any more: all at once would take too long. True
  // when none are left.
  bool discard_some(std::uint64_t keys);

 private:
  KeyEvent event_of(std::size_t place, bool with_before) const;
  // Returns nullopt if the key has too many changes to follow one by one.
  std::optional<KeyEvents> events_of_one(const std::string& key,
                                         Revision from,
                                         bool with_before) const;
  void put(Revision at, std::string_view key, std::string_view value, LeaseId lease = {});
  bool erase(Revision at, std::string_view key);
  void set(std::string_view key, Versioned versioned);
  void keep_for_views(std::string_view key, const Versioned* old);
  bool holds(const Comparison& comparison) const;
  Done apply_decoded(Index index, std::string_view payload);
  Flaw compact(const CompactHistory& compaction);

  // Which way a transaction goes, and those inside it, each behind the one around it; and what is
  // done on that way.
  struct Course {
    std::vector<bool> held;
    std::vector<const Operation*> operations;
    std::uint64_t keys_compared = 0;
  };

  // A transaction that is carried out.
  struct Doing {
    Index index;
    Revision at;
    std::vector<bool>::const_iterator held;
    LeaseId new_lease_id;
    LeaseId granted{};
    LeaseId ended{};
    std::uint64_t bytes_listed = 0;
  };

  // Behind others, which have taken `bytes_listed`; its own are added.
  Listing read(const ReadKeys& it, std::uint64_t& bytes_listed) const;
  template <class Visit>
  void visit_now(const KeyRange& keys, Visit visit) const;
  template <class Visit>
  void visit_at(const KeyRange& keys, Revision at, Visit visit) const;
  std::uint64_t count(const ReadKeys& it) const;
  void find_course(const KeyTransaction& transaction, Course& course) const;
  Flaw flaw_in(const std::vector<const Operation*>& operations, const AuthGuard& guard) const;
  Flaw flaw_in(LeaseId tied_to, const GrantLease* granted, const AuthGuard& guard) const;
  Flaw flaw_in(const EndLease& end, const AuthGuard& guard) const;
  Done decide(Index index, const KeyTransaction& transaction, const AuthGuard& guard);
  Decision carry_out(const KeyTransaction& transaction, Doing& doing);
  OperationResult carry_out(const Operation& operation, Doing& doing);
  void change(const ChangeKey& it, const Doing& doing);
  void put_decided(std::string_view key, std::string value, LeaseId lease, Revision at);
  LeaseId free_lease(LeaseId wanted) const;
  std::uint64_t end_lease(Revision at, LeaseId id);
  std::uint64_t count(const EraseKeys& erase) const;
  std::uint64_t erase_all(Revision at, const EraseKeys& it);
  void save_later(Revision at, const Payload& payload);

  KeyMap values_;
  std::uint64_t digest_ = 0;
  Revision revision_{1};
  History history_;
  Leases leases_;
  Unsaved unsaved_;
  std::map<NodeId, StateView> views_;
};

}  // namespace graftd
