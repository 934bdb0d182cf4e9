#include "core/replica/forward_deduplicator.hpp"

#include <algorithm>

namespace graftd {

bool ForwardDeduplicator::accept(const NodeId& from, DirectoryId directory, MessageId message) {
  Sender& known = sender(from, directory);
  if (message.incarnation < known.incarnation) {
    return false;
  }
  if (message.incarnation > known.incarnation) {
    known.incarnation = message.incarnation;
    known.floor = 0;
    known.accepted.clear();
  }
  if (message.number <= known.floor || !known.accepted.insert(message.number).second) {
    return false;
  }
  if (known.accepted.size() > remembered_max) {
    known.floor = *known.accepted.begin();
    known.accepted.erase(known.accepted.begin());
  }
  return true;
}

ForwardDeduplicator::Sender& ForwardDeduplicator::sender(const NodeId& from,
                                                         DirectoryId directory) {
  const auto [found, added] = senders_.try_emplace({from, directory});
  found->second.last_used = ++messages_;
  if (senders_.size() > senders_max) {
    senders_.erase(std::ranges::min_element(
        senders_, {}, [](const auto& item) { return item.second.last_used; }));
  }
  return found->second;
}

}  // namespace graftd
