#pragma once

#include "core/event/event.hpp"

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <vector>

namespace graftd::sinks {

// Returns an estimate of the memory that `event` occupies, for enforcing the queue's size limit.
std::size_t approximate_event_bytes(const event::Event& event);

// Consecutive events that were dropped instead of exported, as an inclusive range of sequence
// numbers (event::Event::seq). `from` and `to` are meaningful only if `count` is not 0.
struct LostEvents {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
  std::uint64_t count = 0;  // Number of events dropped.

  // Returns true if at least one event was dropped.
  bool any() const { return count > 0; }

  // Extends the range by `events` dropped events, numbered `first` through `last`. Call it in
  // increasing order of sequence numbers. Does nothing if `events` is 0.
  void add(std::uint64_t first, std::uint64_t last, std::uint64_t events);
};

// A bounded queue that passes events from the event loop to the encoder thread. The producer never
// waits for space: when a limit is exceeded, the oldest events are dropped. Thread-safe, for a
// single consumer.
class Queue {
 public:
  // Creates a queue that holds at most `events_max` events and approximately `bytes_max` bytes.
  Queue(std::size_t events_max, std::size_t bytes_max)
      : events_max_(events_max), bytes_max_(bytes_max) {}

  // Appends `events` as one batch, then drops the oldest batches while a limit is exceeded. The
  // newest batch is always kept, even if it exceeds a limit by itself.
  void push(std::vector<event::Event>&& events);
  // Marks the end of the input and wakes the consumer. Queued events can still be drained.
  void close();

  // The result of drain(): everything that has been pushed since the previous call.
  struct Drained {
    std::deque<std::vector<event::Event>> batches;  // Oldest first.
    LostEvents lost;      // The dropped events, all of which precede `batches`.
    bool closed = false;  // True if close() has been called.
  };

  // Blocks until the queue has events or is closed, then removes and returns all queued events.
  Drained drain();

  // Returns the number of queued events.
  std::size_t size() const;
  // Returns the total number of events dropped since the queue was created.
  std::uint64_t lost() const;

 private:
  struct Batch {
    std::vector<event::Event> events;
    std::size_t bytes = 0;
  };

  void drop_oldest();

  std::size_t events_max_;
  std::size_t bytes_max_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Batch> batches_;
  std::size_t events_ = 0;
  std::size_t bytes_ = 0;
  LostEvents lost_;  // Dropped since the last drain().
  std::uint64_t total_lost_ = 0;
  bool closed_ = false;
};

}  // namespace graftd::sinks
