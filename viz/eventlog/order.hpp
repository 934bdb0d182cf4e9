#pragma once

#include "viz/ingest/event.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace graftd::viz::eventlog {

// Puts the events of all nodes into one order: by hybrid clock, then node, then number, which never
// contradicts what caused what. An event is settled when every live node has reported something
// later, or when it has waited long enough.
//
// A node whose clock is ahead of the slowest one's waits longer, by that much, up to a second: so
// the events of a partitioned node stand where they belong. A clock that is further ahead moves
// nobody else's settled point.
class ReorderBuffer {
 public:
  static constexpr std::int64_t hold_us = 50'000;
  static constexpr std::int64_t skew_us_max = 1'000'000;
  // A node that reported nothing for so long is not waited for. Healthy ones report once a second.
  static constexpr std::int64_t liveness_timeout_us = 1'500'000;
  // Beyond, the oldest ones are settled at once.
  static constexpr std::size_t pending_max = 65536;
  // Nodes beyond are forgotten, the one that was silent longest first.
  static constexpr std::size_t nodes_max = 128;

  void add(ingest::StoredEvent event, std::int64_t now_us);
  // Adds what is settled to `out`. An event whose place has been passed comes first, marked late.
  void drain_ordered(std::int64_t now_us, std::vector<ingest::StoredEvent>& out);

  std::size_t pending() const { return pending_.size() + late_.size(); }

 private:
  // A point on the hybrid clock.
  struct HlcTime {
    std::int64_t time_ns = 0;
    std::uint32_t counter = 0;
    auto operator<=>(const HlcTime&) const = default;
  };

  // The last one keeps the order of arrival among equals.
  using Key = std::tuple<std::int64_t, std::uint32_t, std::string, std::uint64_t, std::uint64_t>;

  struct NodeClock {
    HlcTime latest;
    std::int64_t last_seen_us = 0;
    // How far its clock is ahead of vizor's, at least: the most of the last seconds.
    std::int64_t offset_us = 0;
    std::int64_t previous_offset_us = 0;
    std::int64_t window_start_us = 0;
  };

  static HlcTime hlc_of(const ingest::StoredEvent& event) {
    return {event.time_ns, event.hlc_counter};
  }

  void update_node_clock(const ingest::StoredEvent& event, std::int64_t now_us);
  void evict_stalest_node();
  bool is_live(const NodeClock& node, std::int64_t now_us) const;
  std::int64_t min_clock_offset_us(std::int64_t now_us) const;
  std::int64_t skew_us(const std::string& node, std::int64_t min_offset_us) const;
  // What every live node has passed.
  HlcTime watermark(std::int64_t now_us, std::int64_t min_offset_us) const;
  void clamp_released(std::int64_t now_us);
  // How far the places are settled when those that waited long enough leave.
  HlcTime release_limit(std::int64_t now_us, std::int64_t min_offset_us, std::size_t& excess) const;

  std::map<Key, ingest::StoredEvent> pending_;
  std::vector<ingest::StoredEvent> late_;
  std::map<std::string, NodeClock> nodes_;
  HlcTime released_;
  std::uint64_t arrival_count_ = 0;
};

}  // namespace graftd::viz::eventlog
