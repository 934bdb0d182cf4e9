#include "core/replica/writes/forward_deduplicator.hpp"

#include <algorithm>

namespace graftd::replica {

bool ForwardDeduplicator::accept(const NodeId& from, StorageId storage_id, MessageId message) {
  Sender& sender = find_or_add_sender(from, message.incarnation, storage_id);
  const auto next = std::ranges::lower_bound(sender.accepted, message.number);
  if (message.number <= sender.floor ||
      (next != sender.accepted.end() && *next == message.number)) {
    return false;
  }
  sender.accepted.insert(next, message.number);
  if (sender.accepted.size() > window_size) {
    sender.floor = sender.accepted.front();
    sender.accepted.pop_front();
  }
  return true;
}

ForwardDeduplicator::Sender& ForwardDeduplicator::find_or_add_sender(const NodeId& from,
                                                                     Incarnation incarnation,
                                                                     StorageId storage_id) {
  const auto [found, inserted] = senders_.try_emplace({from, storage_id, incarnation});
  found->second.last_used = ++message_count_;
  if (senders_.size() > senders_max) {
    senders_.erase(std::ranges::min_element(
        senders_, {}, [](const auto& item) { return item.second.last_used; }));
  }
  return found->second;
}

}  // namespace graftd::replica
