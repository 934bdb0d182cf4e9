#include "net/clients/budget_memory.hpp"

#include <algorithm>

namespace graftd::net::accounting {

// The overdraft, which is memory that only the guarantee has allowed, must not cause refusals.
bool MemoryGauge::fits_small_call(std::size_t bytes) const {
  return used() + bytes <= percent_of_limit(small_percent) + overdraft();
}

std::size_t MemoryGauge::overdraft() const {
  std::size_t bytes = 0;
  for (std::size_t use = 0; use < overdrafts_.size(); ++use) {
    bytes += std::min(overdrafts_[use].load(), in_progress(static_cast<MemoryUse>(use)));
  }
  return bytes;
}

bool MemoryGauge::has_lasting_room(std::size_t percent) const {
  return ledger_.used(authenticated_sum, counter_of(MemoryUse::lasting)) <=
         percent_of_limit(percent);
}

// Closing an evicted connection can take longer than it takes to fill its memory again, so work
// that can wait does so until that memory is free.
bool MemoryGauge::is_plentiful(MemoryUse use, std::size_t bytes) const {
  const bool is_within_share =
      use == MemoryUse::response || large_input_bytes() + bytes <= large_input_max();
  return is_within_share &&
         fits(ledger_.used(evicted_sum, Resource::memory) + bytes, large_percent);
}

// Shared output counts by its references, because a cache may keep the rest of it indefinitely.
std::size_t MemoryGauge::in_progress(MemoryUse use) const {
  const std::size_t shared =
      use == MemoryUse::response ? ledger_.used(authenticated_sum, shared_counter) : 0;
  return ledger_.used(authenticated_sum, counter_of(use)) + shared;
}

// Short responses can keep the memory filled up to their line, but not beyond it. Beyond that line
// they count too, because the guarantee would otherwise admit them without end.
std::size_t MemoryGauge::ahead_of_oldest(MemoryUse use) const {
  const std::size_t bytes = in_progress(use);
  if (use != MemoryUse::response || !fits(0, large_percent)) {
    return bytes;
  }
  return bytes - std::min(bytes, ledger_.used(authenticated_sum, short_counter));
}

std::size_t MemoryGauge::large_input_bytes() const {
  return in_progress(MemoryUse::upload) + in_progress(MemoryUse::request);
}

// All connections can receive a TLS record at the same moment, which they hold until their turn.
// Evicted connections are about to release the shared output that they reference.
std::size_t MemoryGauge::tolerated_excess() const {
  constexpr std::size_t read_buffer_bytes = 40 << 10;
  const std::size_t read_buffers =
      std::min(ledger_.used(authenticated_sum, Resource::connections) * read_buffer_bytes,
               limit_ / reserve_divisor);
  return read_buffers + overdraft() + ledger_.used(evicted_sum, shared_counter);
}

}  // namespace graftd::net::accounting
