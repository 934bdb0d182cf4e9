#include "core/replica/watch_index.hpp"

namespace graftd::replica {

WatchIndex::KeyTable* WatchIndex::table_for(const kv::KeyRange& range) {
  return range == kv::single_key_range(range.from) ? &by_key_
         : range == kv::prefix_range(range.from)   ? &by_prefix_
                                                   : nullptr;
}

void WatchIndex::add(PendingId pending_id, const kv::KeyRange& range) {
  if (KeyTable* table = table_for(range)) {
    std::set<PendingId>& bucket = (*table)[range.from];
    if (table == &by_prefix_ && bucket.empty()) {
      ++prefix_lengths_[range.from.size()];
    }
    bucket.insert(pending_id);
  } else {
    other_ranges_.emplace(pending_id, range);
  }
}

void WatchIndex::remove(PendingId pending_id, const kv::KeyRange& range) {
  KeyTable* table = table_for(range);
  if (table == nullptr) {
    other_ranges_.erase(pending_id);
    return;
  }
  const auto bucket = table->find(range.from);
  bucket->second.erase(pending_id);
  if (!bucket->second.empty()) {
    return;
  }
  table->erase(bucket);
  if (table == &by_prefix_ && --prefix_lengths_.at(range.from.size()) == 0) {
    prefix_lengths_.erase(range.from.size());
  }
}

void WatchIndex::find(std::string_view key, std::set<PendingId>& matches) const {
  const auto add = [&](const KeyTable& table, std::string_view key_or_prefix) {
    if (const auto found = table.find(key_or_prefix); found != table.end()) {
      matches.insert(found->second.begin(), found->second.end());
    }
  };
  add(by_key_, key);
  for (const auto& [length, count] : prefix_lengths_) {
    if (length > key.size()) {
      break;
    }
    add(by_prefix_, key.substr(0, length));
  }
  for (const auto& [pending_id, range] : other_ranges_) {
    if (range.contains(key)) {
      matches.insert(pending_id);
    }
  }
}

}  // namespace graftd::replica
