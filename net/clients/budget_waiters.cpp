#include "net/clients/budget_waiters.hpp"

#include <algorithm>
#include <chrono>

namespace graftd::net::accounting {

namespace {

// How long a large request or response waits before it evicts a much larger user.
constexpr std::chrono::seconds eviction_delay{2};

}  // namespace

bool MemoryWaiters::take_turn(const Consumer& consumer,
                              MemoryUse use,
                              std::size_t bytes,
                              Ticket& ticket) {
  Queue& queue = queues_[static_cast<std::size_t>(use)];
  const Clock::time_point now = options_.now();
  const std::size_t ahead = queue.line.bytes_ahead(ticket.number, now);
  queue.has_waiters = !queue.line.empty();
  if (memory_.is_plentiful(use, ahead + bytes)) {
    return true;
  }
  if (ahead == 0 && memory_.ahead_of_oldest(use) <= memory_.guaranteed_bytes()) {
    memory_.set_overdraft(use, bytes);
    return true;
  }
  if (memory_.in_progress(use) + ahead + bytes <= memory_.guaranteed_bytes() ||
      may_overtake(consumer, use, bytes, ticket)) {
    return true;
  }
  if (ticket.number == 0) {
    ticket = {.number = queue.line.take_number(), .since = now};
    shortages_.record_refusal(consumer, Resource::memory);
  }
  queue.line.wait(ticket.number, bytes, now);
  queue.has_waiters = true;
  return false;
}

// Work is compared apart from the rest, so that a user with many watches does not wait for the slow
// transfers of a user without any.
bool MemoryWaiters::may_overtake(const Consumer& consumer,
                                 MemoryUse use,
                                 std::size_t bytes,
                                 const Ticket& ticket) {
  if (tree_.is_small_admin(consumer, Resource::memory, bytes)) {
    return true;
  }
  const std::size_t margin = std::max(bytes, memory_.guaranteed_bytes());
  const Competitor by_memory = tree_.find_competitor(consumer, memory_counter, margin);
  const Competitor competitor =
      std::max(by_memory, tree_.find_competitor(consumer, work_measure, margin));
  if (competitor == Competitor::none) {
    return false;
  }
  if (competitor == Competitor::same_user) {
    // More requests would take the room for the input of those that wait.
    const std::size_t requests_max = memory_.large_input_max() + memory_.guaranteed_bytes();
    return memory_.fits(bytes, waiting_percent) &&
           (use == MemoryUse::response || memory_.large_input_bytes() <= requests_max);
  }
  if (memory_.fits_small_call(bytes)) {
    return true;
  }
  const bool has_waited = ticket.number != 0 && options_.now() - ticket.since >= eviction_delay;
  return has_waited && by_memory == Competitor::other_user && evictor_.make_room(consumer, bytes);
}

void MemoryWaiters::leave(MemoryUse use, const Ticket& ticket) {
  Queue& queue = queues_[static_cast<std::size_t>(use)];
  queue.line.leave(ticket.number);
  queue.has_waiters = !queue.line.empty();
}

}  // namespace graftd::net::accounting
