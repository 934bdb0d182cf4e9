#include "net/service/output_encoder.hpp"

#include "net/clients/request_cost.hpp"

#include <algorithm>
#include <utility>

namespace graftd::service {

namespace {

bool sends_previous(const WatchOutput& output, const kv::WatchEvent& event) {
  return output.prev_kv && event.previous && event.revision != output.without_prev_kv;
}

EncodedEventId id_of(const WatchOutput& output, std::size_t index, EventEncoding encoding) {
  const kv::WatchEvent& event = *output.events[index];
  return {event.revision, event.order, encoding, sends_previous(output, event)};
}

kv::WatchEvent event_to_send(const WatchOutput& output, std::size_t index) {
  kv::WatchEvent event = *output.events[index];
  if (!sends_previous(output, event)) {
    event.previous.reset();
  }
  return event;
}

}  // namespace

// Shared output counts toward the budget by itself, so it takes the place of the reservation.
net::SharedOutput OutputEncoder::encode(const WatchOutput& output,
                                        std::size_t index,
                                        EventEncoder encoder) {
  const auto release = [&output](std::size_t bytes) {
    net::Charge& reservation = output.large->reservation;
    reservation.resize(reservation.amount() - std::min(bytes, reservation.amount()));
  };
  if (output.is_run(index)) {
    turn_.reset();
    std::string& run = output.large->runs[index];
    release(run.size());
    return account_->budget().share(std::move(run));
  }
  net::SharedOutput bytes = encode_event(output, index, encoder);
  if (bytes != nullptr) {
    turn_.reset();
  }
  if (bytes != nullptr && index + 1 == output.events.size()) {
    response_memory_.reset();
  }
  if (bytes != nullptr && output.large != nullptr && !output.allows_fragments) {
    release(encoded_memory(output.size_at(index), encoder.encoding));
  }
  return bytes;
}

net::SharedOutput OutputEncoder::encode_event(const WatchOutput& output,
                                              std::size_t index,
                                              EventEncoder encoder) {
  if (is_loading_ || load_error_) {
    return nullptr;
  }
  if (!loaded_events_.empty()) {
    net::SharedOutput bytes = std::move(loaded_events_.front());
    loaded_events_.pop_front();
    return bytes;
  }
  const EncodedEventId id = id_of(output, index, encoder.encoding);
  if (net::SharedOutput bytes = feed_.encoded_events().find(id)) {
    return bytes;
  }
  // Only the first event waits for memory, because a response that has begun holds some.
  if (index == 0 && output.large == nullptr && !admit_response(output)) {
    feed_.scheduler_.schedule_at(owner_,
                                 feed_.authorizer_.now() + net::ClientAccount::retry_interval);
    return nullptr;
  }
  kv::WatchEvent event = event_to_send(output, index);
  if (std::ranges::all_of(unloaded_values({&event, 1}), &kv::Value::load_if_resident)) {
    return encode_loaded(event, encoder);
  }
  is_loading_ = true;
  std::vector<std::weak_ptr<OutputEncoder>>& waiting = feed_.loading_[id];
  waiting.push_back(std::shared_ptr<OutputEncoder>(owner_.shared_from_this(), this));
  if (waiting.size() == 1) {
    load_events(output, index, encoder);
  }
  return nullptr;
}

bool OutputEncoder::admit_response(const WatchOutput& output) {
  std::size_t bytes = total_event_size(output.events, output.prev_kv);
  if (bytes <= net::small_request_bytes_max || response_memory_) {
    return true;
  }
  if (output.allows_fragments) {
    bytes = std::min(bytes, plain_response_bytes_max);
  }
  response_memory_ = account_->try_reserve(net::MemoryUse::response, bytes, turn_);
  if (response_memory_) {
    turn_.reset();
  }
  return static_cast<bool>(response_memory_);
}

net::SharedOutput OutputEncoder::encode_loaded(const kv::WatchEvent& event, EventEncoder encoder) {
  return feed_.encoded_events().get(
      {event.revision, event.order, encoder.encoding, event.previous.has_value()},
      account_->budget(),
      [&] { return encoder.encode(event); });
}

void OutputEncoder::load_events(const WatchOutput& output,
                                std::size_t first,
                                EventEncoder encoder) {
  std::vector<kv::WatchEvent> events;
  std::size_t bytes = 0;
  for (std::size_t i = first; i < output.events.size() && bytes < kv::load_batch_bytes; ++i) {
    if (output.is_run(i)) {
      continue;
    }
    bytes += held_event_overhead +
             event_size(events.emplace_back(event_to_send(output, i)), /*prev_kv=*/true);
  }
  std::vector<kv::Value> values;
  for (const kv::Value* value : unloaded_values(events)) {
    values.push_back(*value);
  }
  const auto charge = std::make_shared<net::Charge>(account_->charge(net::Resource::memory, bytes));
  auto done = [weak_feed = feed_.weak_from_this(),
               id = id_of(output, first, encoder.encoding),
               events = std::move(events),
               encoder,
               charge](const replica::ClientResponse& result) mutable {
    const std::shared_ptr<WatchFeed> feed = weak_feed.lock();
    if (feed == nullptr) {
      return;
    }
    charge->reset();  // The encoded events take its place.
    const auto waiting = feed->loading_.extract(id);
    if (const std::shared_ptr<OutputEncoder> self = waiting.mapped().front().lock()) {
      self->on_loaded(std::move(events), result.body, encoder);
    }
    for (const std::weak_ptr<OutputEncoder>& weak : waiting.mapped()) {
      if (const std::shared_ptr<OutputEncoder> waiter = weak.lock()) {
        waiter->is_loading_ = false;
        feed->scheduler_.schedule(waiter->owner_);
      }
    }
  };
  feed_.authorizer_.load_values(std::move(values), account_, std::move(done));
}

// The events are encoded as soon as they are loaded, so that no stream keeps a copy of its own.
void OutputEncoder::on_loaded(std::vector<kv::WatchEvent> events,
                              const kv::Response& response,
                              EventEncoder encoder) {
  const auto* loaded = std::get_if<kv::ValuesResponse>(&response);
  if (loaded == nullptr) {
    load_error_ = std::get<kv::Error>(response);
    return;
  }
  auto next = loaded->values.begin();
  for (kv::Value* value : unloaded_values(events)) {
    *value = *next++;
  }
  for (const kv::WatchEvent& event : events) {
    loaded_events_.push_back(encode_loaded(event, encoder));
  }
}

}  // namespace graftd::service
