#include "core/replica/watch_index.hpp"

namespace graftd {

WatchIndex::ByName* WatchIndex::table_for(const KeyRange& keys) {
  return keys == only(keys.from)             ? &keys_
         : keys == beginning_with(keys.from) ? &prefixes_
                                             : nullptr;
}

void WatchIndex::add(Ticket ticket, const KeyRange& keys) {
  if (ByName* table = table_for(keys)) {
    std::set<Ticket>& named = (*table)[keys.from];
    if (table == &prefixes_ && named.empty()) {
      ++prefix_lengths_[keys.from.size()];
    }
    named.insert(ticket);
  } else {
    ranges_.emplace(ticket, keys);
  }
}

void WatchIndex::remove(Ticket ticket, const KeyRange& keys) {
  ByName* table = table_for(keys);
  if (table == nullptr) {
    ranges_.erase(ticket);
    return;
  }
  const auto named = table->find(keys.from);
  named->second.erase(ticket);
  if (!named->second.empty()) {
    return;
  }
  table->erase(named);
  if (table == &prefixes_ && --prefix_lengths_.at(keys.from.size()) == 0) {
    prefix_lengths_.erase(keys.from.size());
  }
}

void WatchIndex::find(std::string_view key, std::set<Ticket>& matches) const {
  const auto add = [&](const ByName& table, std::string_view name) {
    if (const auto found = table.find(name); found != table.end()) {
      matches.insert(found->second.begin(), found->second.end());
    }
  };
  add(keys_, key);
  for (const auto& [length, count] : prefix_lengths_) {
    if (length > key.size()) {
      break;
    }
    add(prefixes_, key.substr(0, length));
  }
  for (const auto& [ticket, keys] : ranges_) {
    if (keys.holds(key)) {
      matches.insert(ticket);
    }
  }
}

}  // namespace graftd
