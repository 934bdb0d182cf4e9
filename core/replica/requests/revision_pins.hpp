#pragma once

#include "core/kv/mvcc/history.hpp"
#include "core/replica/base/effects.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace graftd::replica {

// The revisions whose history this member keeps in memory for reads in progress, even if they are
// compacted meanwhile. Pins are local to the member and do not delay the compaction itself.
//
// A pin ends when its last copy is destroyed. So that a slow client cannot fill the memory, it also
// ends when its revision has been compacted for `grace_period`, or when the compacted history
// no longer fits in memory.
class RevisionPins {
 public:
  static constexpr Duration grace_period = std::chrono::minutes(2);

  // Returns a pin for `revision`. It cannot bring back history that is already freed.
  RevisionPin pin(Revision revision);

  // Removes pins that have ended, and returns the oldest pinned revision. Returns a revision that
  // no store reaches if there is none. `has_room` is AutoCompactor::has_room_for_pins().
  Revision oldest_pinned(const kv::History& history, bool has_room, Instant now);

  // Returns a pin for a backup whose history begins at `revision`. A backup may take any time, so
  // the limits above do not apply. The caller of oldest_backup_revision() bounds the memory
  // instead.
  RevisionPin pin_for_backup(Revision revision);

  // Like oldest_pinned(), for backups. A backup's pin also ends once its revision has been freed.
  Revision oldest_backup_revision(const kv::History& history);

 private:
  struct Pinned {
    std::weak_ptr<const Revision> holders{};
    std::optional<Instant> expires_at{};  // Set once the revision is compacted.
  };

  std::map<Revision, Pinned> pins_;
  std::vector<std::weak_ptr<const Revision>> backups_;
  Revision compacted_;  // The compacted revision when expiry times were last set.
};

}  // namespace graftd::replica
