#pragma once

#include "viz/timeline/observation.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace graftd::viz::explain {

// Puts signs into the order in which things began. A line may come long after that: a slow sync is
// written down when it is over. And whoever writes whole seconds leaves the order between members
// open; then nothing comes before what led to it.
class ObservationSorter {
 public:
  // A sign waits for so long for those that began before it, and for so many of them.
  static constexpr std::int64_t reorder_window_us = 30'000'000;
  static constexpr std::size_t pending_max = 1 << 16;

  using ObservationCallback = std::function<void(const timeline::Observation&)>;

  explicit ObservationSorter(ObservationCallback emit) : emit_(std::move(emit)) {}

  // `told_us`: when the line was written. It does not fall.
  void add(timeline::Observation observation, std::int64_t logged_us);
  void finish();

  // Nothing of this term happened before somebody asked for votes in it, or was told to.
  void record_campaign(std::uint64_t term, std::int64_t from_us);
  void record_transfer(std::uint64_t term, std::int64_t from_us);

 private:
  static constexpr std::size_t terms_max = 4096;

  struct Pending {
    timeline::Observation observation;
    int step = 0;  // within an election
    std::uint64_t seq = 0;
  };

  struct TermStart {
    std::optional<std::int64_t> campaign_us;  // the first of those who do
    std::int64_t transfer_us = 0;
  };

  TermStart& term_start(std::uint64_t term);
  static bool is_later(const Pending& left, const Pending& right);
  void emit_earliest();

  ObservationCallback emit_;
  std::vector<Pending> pending_;  // a heap
  std::uint64_t last_seq_ = 0;
  std::map<std::uint64_t, TermStart> terms_;
};

}  // namespace graftd::viz::explain
