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

// Reorders observations from the order in which they were logged into the order in which their
// events began. The two can differ widely: a slow fsync, for example, is logged only when it ends.
// Where timestamps in whole seconds leave the order open, the steps of an election are put in
// causal order: campaign, votes, new leader, followers. Not thread-safe.
class ObservationSorter {
 public:
  // An observation is held back until the log time is this far past its start, in case a later line
  // reports an event that began earlier.
  static constexpr std::int64_t reorder_window_us = 30'000'000;
  // Maximum number of observations held back. Beyond this limit, the earliest is emitted at once.
  static constexpr std::size_t pending_max = 1 << 16;

  // Receives each observation in sorted order. The reference is valid only during the call.
  using ObservationCallback = std::function<void(const timeline::Observation&)>;

  // Creates a sorter that passes the sorted observations to `emit`, from add() and finish().
  explicit ObservationSorter(ObservationCallback emit) : emit_(std::move(emit)) {}

  // Buffers `observation`, and emits the buffered observations that began more than
  // reorder_window_us before `logged_us`. `logged_us` is the time at which the current line was
  // written, in microseconds since the Unix epoch, and must not decrease between calls.
  void add(timeline::Observation observation, std::int64_t logged_us);
  // Emits all buffered observations in order. Call it after the last add().
  void finish();

  // Records that a candidate began to campaign for `term` at `from_us`. Nothing in a term precedes
  // its first campaign, so an observation of `term` whose imprecise time range includes `from_us`
  // is treated as starting no earlier than that.
  void record_campaign(std::uint64_t term, std::int64_t from_us);
  // Records that a leadership transfer began at `from_us` and led to the election for `term`. This
  // refines the sort order: if an observation of `term` has an imprecise time range that includes
  // `from_us`, it is sorted as starting no earlier than the transfer.
  void record_transfer(std::uint64_t term, std::int64_t from_us);

 private:
  static constexpr std::size_t terms_max = 4096;

  struct Pending {
    timeline::Observation observation;
    int step = 0;           // The position within an election; see election_step().
    std::uint64_t seq = 0;  // The order of arrival, which breaks ties.
  };

  struct TermStart {
    std::optional<std::int64_t> campaign_us;  // The earliest campaign for the term.
    std::int64_t transfer_us = 0;  // The start of the transfer that led to the term, or 0.
  };

  TermStart& term_start(std::uint64_t term);
  static bool is_later(const Pending& left, const Pending& right);
  void emit_earliest();

  ObservationCallback emit_;
  std::vector<Pending> pending_;  // A heap with the earliest observation at the front.
  std::uint64_t last_seq_ = 0;
  std::map<std::uint64_t, TermStart> terms_;
};

}  // namespace graftd::viz::explain
