#include "core/replica/requests/revision_pins.hpp"

#include <algorithm>

namespace graftd::replica {

RevisionPin RevisionPins::pin(Revision revision) {
  Pinned& pinned = pins_[revision];
  RevisionPin holder = pinned.holders.lock();
  if (holder == nullptr) {
    holder = std::make_shared<const Revision>(revision);
    pinned.holders = holder;
  }
  return holder;
}

// Only the oldest pin matters, so a later one that has ended is removed when it becomes the oldest.
Revision RevisionPins::oldest_pinned(const kv::History& history, bool has_room, Instant now) {
  for (; !pins_.empty(); pins_.erase(pins_.begin())) {
    const auto& [revision, oldest] = *pins_.begin();
    if (revision < history.compacted() &&
        (!oldest.expires_at || compacted_ != history.compacted())) {
      compacted_ = history.compacted();
      for (auto it = pins_.begin(); it != pins_.end() && it->first < compacted_; ++it) {
        it->second.expires_at = it->second.expires_at.value_or(now + grace_period);
      }
    }
    const bool has_expired = oldest.expires_at && (now >= *oldest.expires_at || !has_room);
    if (!oldest.holders.expired() && !has_expired) {
      return revision;
    }
  }
  return {json_safe_limit};
}

RevisionPin RevisionPins::pin_for_backup(Revision revision) {
  RevisionPin holder = std::make_shared<const Revision>(revision);
  backups_.emplace_back(holder);
  return holder;
}

Revision RevisionPins::oldest_backup_revision(const kv::History& history) {
  Revision oldest{json_safe_limit};
  for (auto it = backups_.begin(); it != backups_.end();) {
    if (const RevisionPin holder = it->lock(); holder != nullptr && *holder >= history.retained()) {
      oldest = std::min(oldest, *holder);
      ++it;
    } else {
      it = backups_.erase(it);
    }
  }
  return oldest;
}

}  // namespace graftd::replica
