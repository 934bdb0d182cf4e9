#pragma once

#include "net/clients/client_budget.hpp"
#include "net/service/encoded_events.hpp"
#include "net/service/watch_cursor.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

// The outputs that a watch delivers to its stream. watch_feed.hpp has the overview.

namespace graftd::service {

// A response up to this size is never assembled for its size alone. It fits a value of the default
// maximum size with its previous value.
inline constexpr std::size_t plain_response_bytes_max = 4 << 20;
// The memory of an event without its key and values.
inline constexpr std::size_t held_event_overhead = 256;

// The encoded runs and the reserved memory of an output with a large revision.
struct LargeOutput {
  std::vector<std::string> runs;  // One for each event; see RevisionAssembler::take().
  net::Charge reservation;        // For the bytes that OutputEncoder::encode() has yet to return.
};

// The next output of one watch: events, a progress report (no events), or the error that ended it.
struct WatchOutput {
  std::int64_t id = 0;
  std::vector<SharedEvent> events{};  // Complete revisions, in order.
  Revision revision{};                // The watch has now delivered all events up to this revision.
  bool prev_kv = false;               // From the watch's options.
  bool allows_fragments = false;
  Revision without_prev_kv{};
  bool is_before_start = false;  // The store has not reached the watch's start revision.
  // `compacted`, a denial, or an error of the member. The watch stays in the set until it is
  // removed, but has no further output.
  std::optional<kv::Error> error{};
  std::shared_ptr<LargeOutput> large{};

  // Returns true if events[index] stands for a run of events, which are already encoded.
  bool is_run(std::size_t index) const { return large != nullptr && !large->runs[index].empty(); }

  // Returns the approximate size of what OutputEncoder::encode() will return for `index`.
  std::size_t size_at(std::size_t index) const {
    return event_size(*events[index], prev_kv) + (is_run(index) ? large->runs[index].size() : 0);
  }
};

// How a stream encodes an event, whose values are loaded and include only what is to be sent.
struct EventEncoder {
  EventEncoding encoding;
  std::string (*encode)(const kv::WatchEvent& event);
};

bool is_json(EventEncoding encoding);

// Estimates the memory of an encoded event whose event_size() is `size`.
std::size_t encoded_memory(std::size_t size, EventEncoding encoding);

// Returns the sum of the event_size() of `events`.
std::size_t total_event_size(const std::vector<SharedEvent>& events, bool prev_kv);

// Returns the current and previous values of `events` that are not in memory.
std::vector<kv::Value*> unloaded_values(std::span<kv::WatchEvent> events);

}  // namespace graftd::service
