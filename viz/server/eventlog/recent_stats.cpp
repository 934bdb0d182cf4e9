#include "viz/server/eventlog/recent_stats.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace graftd::viz::eventlog {

void RecentStats::add(std::uint64_t number, std::string_view json) {
  entries_.push_back({number, std::string(json)});
  bytes_ += json.size();
  while (bytes_ > bytes_max) {
    bytes_ -= entries_.front().json.size();
    entries_.pop_front();
  }
}

std::string RecentStats::json_from(std::uint64_t from) const {
  std::vector<std::string_view> events;
  for (const Entry& entry : entries_) {
    if (entry.number >= from) {
      events.emplace_back(entry.json);
    }
  }
  return fmt::format("[{}]", fmt::join(events, ","));
}

}  // namespace graftd::viz::eventlog
