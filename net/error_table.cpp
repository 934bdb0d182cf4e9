#include "net/error_table.hpp"

#include "core/json_writer.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <iterator>
#include <numeric>
#include <utility>

namespace graftd::net {

namespace {

constexpr std::size_t error_text_bytes_max = 256;
constexpr int persistent_periods_min = 4;

std::pair<std::size_t, std::uint64_t> importance_of(const ErrorTable::Entry& entry) {
  return {entry.failing_periods.count(), entry.count()};
}

}  // namespace

std::uint64_t ErrorTable::Entry::count() const { return std::reduce(counts.begin(), counts.end()); }

bool ErrorTable::Entry::is_persistent() const {
  const unsigned long ages = failing_periods.to_ulong();
  const int failing = std::popcount(ages);
  if (failing < persistent_periods_min) {
    return false;
  }
  const int newest = std::countr_zero(ages);
  const int oldest = static_cast<int>(std::bit_width(ages)) - 1;
  const int mean_interval = (oldest - newest) / (failing - 1);
  return newest <= mean_interval + 1;
}

void ErrorTable::add(const SharedClientName& client,
                     std::string_view request,
                     const ClientError& error) {
  ++totals_[error.code];
  std::vector<Entry>& entries = by_address_[client->address];
  const auto known = std::ranges::find_if(entries, [&](const Entry& entry) {
    return entry.error.code == error.code && entry.client->id == client->id;
  });
  const bool is_new = known == entries.end();
  Entry& entry = is_new ? entries.emplace_back(Entry{.client = client}) : *known;
  entry.error.code = error.code;
  entry.error.message = truncate_utf8(error.message, error_text_bytes_max);
  entry.request = truncate_utf8(request, error_text_bytes_max);
  ++entry.counts.front();
  if (is_new) {
    evict_if_overfull();
  }
}

void ErrorTable::evict_if_overfull() {
  std::size_t size = 0;
  for (const auto& [address, entries] : by_address_) {
    size += entries.size();
  }
  if (size <= entries_max) {
    return;
  }
  const auto victim = std::ranges::min_element(by_address_, {}, [](const auto& address) {
    return std::pair(-std::ssize(address.second), importance_of(address.second.front()));
  });
  victim->second.erase(std::ranges::min_element(victim->second, {}, importance_of));
  if (victim->second.empty()) {
    by_address_.erase(victim);
  }
}

void ErrorTable::end_period(bool is_disturbed) {
  for (auto& [address, entries] : by_address_) {
    for (Entry& entry : entries) {
      entry.failing_periods[0] = entry.counts.front() > 0 && !is_disturbed;
      entry.failing_periods <<= 1;
      std::shift_right(entry.counts.begin(), entry.counts.end(), 1);
      entry.counts.front() = 0;
    }
    std::erase_if(entries, [](const Entry& entry) { return entry.count() == 0; });
    entries.shrink_to_fit();
  }
  std::erase_if(by_address_, [](const auto& address) { return address.second.empty(); });
}

std::vector<ErrorTable::Entry> ErrorTable::entries() const {
  std::vector<Entry> all;
  for (const auto& [address, entries] : by_address_) {
    all.insert(all.end(), entries.begin(), entries.end());
  }
  std::ranges::stable_sort(all, std::greater(), importance_of);
  return all;
}

}  // namespace graftd::net
