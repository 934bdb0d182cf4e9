#include "net/sinks/queue.hpp"

#include "core/base/overloaded.hpp"

#include <utility>

namespace graftd::sinks {

namespace {

// Allowance for the heap memory of a short string or a small list.
constexpr std::size_t text_bytes = 64;

std::size_t body_bytes(const event::LogAppend& body) {
  std::size_t bytes = 0;
  for (const event::EntrySummary& entry : body.entries) {
    bytes += sizeof(entry) + entry.key.size() + entry.value.size() + entry.op_id.size();
  }
  return bytes;
}

std::size_t body_bytes(const event::LogLine& body) {
  std::size_t bytes = body.message.size();
  for (const auto& [name, value] : body.fields) {
    bytes += name.size() + value.size() + text_bytes;
  }
  return bytes;
}

}  // namespace

std::size_t approximate_event_bytes(const event::Event& event) {
  return sizeof(event::Event) + text_bytes +
         std::visit(
             Overloaded{
                 [](const event::LogAppend& body) { return body_bytes(body); },
                 [](const event::LogLine& body) { return body_bytes(body); },
                 [](const event::NodeStat& body) { return body.report.size(); },
                 [](const event::Apply& body) { return body.log_hashes.size() * sizeof(Digest); },
                 [](const event::ClientRequest& body) {
                   return body.client.name.size() + body.key.size() + body.range_end.size() +
                          body.value.size();
                 },
                 [](const event::ClientResponse& body) {
                   return body.error.size() + body.value.size();
                 },
                 [](const event::ConfigurationChange& body) {
                   return body.configuration.members.size() * sizeof(Member) * 2;
                 },
                 [](const auto&) { return std::size_t{0}; },
             },
             event.body);
}

void LostEvents::add(std::uint64_t first, std::uint64_t last, std::uint64_t events) {
  if (events == 0) {
    return;
  }
  if (from == 0) {
    from = first;
  }
  if (last != 0) {
    to = last;
  }
  count += events;
}

void Queue::push(std::vector<event::Event>&& events) {
  if (events.empty()) {
    return;
  }
  Batch batch{.events = std::move(events), .bytes = 0};
  for (const event::Event& event : batch.events) {
    batch.bytes += approximate_event_bytes(event);
  }
  const std::scoped_lock lock(mutex_);
  events_ += batch.events.size();
  bytes_ += batch.bytes;
  batches_.push_back(std::move(batch));
  while ((events_ > events_max_ || bytes_ > bytes_max_) && batches_.size() > 1) {
    drop_oldest();
  }
  changed_.notify_one();
}

void Queue::drop_oldest() {
  const Batch& batch = batches_.front();
  lost_.add(batch.events.front().seq, batch.events.back().seq, batch.events.size());
  total_lost_ += batch.events.size();
  events_ -= batch.events.size();
  bytes_ -= batch.bytes;
  batches_.pop_front();
}

void Queue::close() {
  const std::scoped_lock lock(mutex_);
  closed_ = true;
  changed_.notify_one();
}

Queue::Drained Queue::drain() {
  Drained drained;
  std::deque<Batch> batches;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return closed_ || !batches_.empty(); });
    batches.swap(batches_);
    events_ = 0;
    bytes_ = 0;
    drained.lost = std::exchange(lost_, {});
    drained.closed = closed_;
  }
  for (Batch& batch : batches) {
    drained.batches.push_back(std::move(batch.events));
  }
  return drained;
}

std::size_t Queue::size() const {
  const std::scoped_lock lock(mutex_);
  return events_;
}

std::uint64_t Queue::lost() const {
  const std::scoped_lock lock(mutex_);
  return total_lost_;
}

}  // namespace graftd::sinks
