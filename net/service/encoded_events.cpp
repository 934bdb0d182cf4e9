#include "net/service/encoded_events.hpp"

namespace graftd::service {

namespace {

constexpr std::size_t newest_events_max = 4096;
constexpr std::size_t newest_event_bytes_max = 2 << 20;

}  // namespace

net::SharedOutput EncodedEvents::get(const EncodedEventId& id,
                                     net::ClientBudget& budget,
                                     const std::function<std::string()>& encode) {
  std::weak_ptr<const std::string>& entry = entries_[id];
  if (net::SharedOutput bytes = entry.lock()) {
    return bytes;
  }
  net::SharedOutput bytes = budget.share(encode());
  entry = bytes;
  while (newest_.size() >= newest_events_max || newest_bytes_ > newest_event_bytes_max) {
    newest_bytes_ -= newest_.front()->size();
    newest_.pop_front();
  }
  newest_.push_back(bytes);
  newest_bytes_ += bytes->size();
  // Pruning only when the table has doubled takes amortized constant time.
  if (entries_.size() > 2 * size_after_prune_) {
    prune();
  }
  return bytes;
}

net::SharedOutput EncodedEvents::find(const EncodedEventId& id) const {
  const auto entry = entries_.find(id);
  return entry != entries_.end() ? entry->second.lock() : nullptr;
}

void EncodedEvents::release_unused() {
  newest_.clear();
  newest_bytes_ = 0;
  prune();
}

void EncodedEvents::prune() {
  std::erase_if(entries_, [](const auto& entry) { return entry.second.expired(); });
  size_after_prune_ = entries_.size();
}

const net::SharedOutput& shared_comma() {
  static const net::SharedOutput comma = std::make_shared<const std::string>(",");
  return comma;
}

}  // namespace graftd::service
