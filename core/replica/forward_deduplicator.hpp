#pragma once

#include "core/types.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace graftd::replica {

// Remembers which forwarded requests this member has accepted, so that a message that the network
// delivers twice is executed once (catalogue K1).
//
// A sender is identified by its name and its data directory, because a wiped member numbers its
// messages from the start. Copies of its old messages may arrive after it was removed or replaced,
// so configuration changes never erase an entry.
class ForwardDeduplicator {
 public:
  // The message numbers kept per sender. Older numbers count as duplicates.
  static constexpr std::size_t window_size = 16384;
  // At this limit the least recently used sender is evicted. Its connections closed long ago.
  static constexpr std::size_t senders_max = 64;

  // Records the message and returns true, or returns false if it is or may be a duplicate.
  bool accept(const NodeId& from, StorageId storage_id, MessageId message);

 private:
  struct Sender {
    Incarnation incarnation;
    std::uint64_t floor = 0;  // Numbers up to this one count as duplicates.
    std::set<std::uint64_t> accepted;
    std::uint64_t last_used = 0;  // The value of messages_ at this sender's last message.
  };

  Sender& find_or_add_sender(const NodeId& from, StorageId storage_id);

  std::map<std::pair<NodeId, StorageId>, Sender> senders_;
  std::uint64_t message_count_ = 0;
};

}  // namespace graftd::replica
