#include "core/replica/forward_deduplicator.hpp"

#include <algorithm>

namespace graftd::replica {

bool ForwardDeduplicator::accept(const NodeId& from, StorageId storage_id, MessageId message) {
  Sender& sender = find_or_add_sender(from, storage_id);
  if (message.incarnation < sender.incarnation) {
    return false;
  }
  if (message.incarnation > sender.incarnation) {
    sender.incarnation = message.incarnation;
    sender.floor = 0;
    sender.accepted.clear();
  }
  if (message.number <= sender.floor || !sender.accepted.insert(message.number).second) {
    return false;
  }
  if (sender.accepted.size() > window_size) {
    sender.floor = *sender.accepted.begin();
    sender.accepted.erase(sender.accepted.begin());
  }
  return true;
}

ForwardDeduplicator::Sender& ForwardDeduplicator::find_or_add_sender(const NodeId& from,
                                                                     StorageId storage_id) {
  const auto [found, inserted] = senders_.try_emplace({from, storage_id});
  found->second.last_used = ++message_count_;
  if (senders_.size() > senders_max) {
    senders_.erase(std::ranges::min_element(
        senders_, {}, [](const auto& item) { return item.second.last_used; }));
  }
  return found->second;
}

}  // namespace graftd::replica
