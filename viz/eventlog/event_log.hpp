#pragma once

#include "viz/check/checker.hpp"
#include "viz/eventlog/cluster_view.hpp"
#include "viz/eventlog/journal.hpp"
#include "viz/eventlog/order.hpp"
#include "viz/eventlog/synthetic_events.hpp"
#include "viz/ingest/event.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::viz::eventlog {

// Everything vizor knows: events come in as they arrive and leave in order, numbered, with the
// state of the cluster that they add up to. One thread; the time is told.
class EventLog {
 public:
  explicit EventLog(JournalLimits limits = {});

  void add(std::vector<ingest::StoredEvent> events, std::int64_t now_us);
  // Numbers what has settled. Returns whether there was anything.
  bool flush_ordered(std::int64_t now_us);
  // The same for a recorded run: the events come in their order, and at their own time.
  void replay(ingest::StoredEvent event);
  void finish_replay();

  // As it is told at `now_us`; of a recorded run as of its end.
  timeline::Timeline timeline(std::int64_t now_us) const;

  // The state in the words of the story, as pages get it.
  std::string health_json_at(std::int64_t now_us) const;

  // When the last event arrived.
  std::int64_t last_arrival_us() const { return last_arrival_us_; }

  void add_ingest_counts(std::uint64_t duplicates, std::uint64_t malformed, std::uint64_t rejected);

  const Journal& journal() const { return journal_; }

  const ClusterView& view() const { return view_; }

  const check::Checker& checker() const { return checker_; }

  std::size_t reorder_buffer_size() const { return reorder_buffer_.pending(); }

 private:
  void append(ingest::StoredEvent event);
  void update_timeline(ingest::StoredEvent& event);
  void add_violation_to_timeline(const ingest::StoredEvent& event);
  void emit_findings(std::int64_t now_us);

  ReorderBuffer reorder_buffer_;
  GapDetector gap_detector_;
  ClusterView view_;
  check::Checker checker_;
  timeline::Builder timeline_builder_;
  bool replay_finished_ = false;
  std::int64_t last_check_us_ = 0;
  std::uint64_t finding_count_ = 0;
  Journal journal_;
  std::uint64_t duplicates_ = 0;
  std::uint64_t malformed_ = 0;
  std::uint64_t rejected_ = 0;
  std::int64_t last_arrival_us_ = 0;
};

// The event as readers get it: its own object and what vizor adds.
std::string to_journal_json(const ingest::StoredEvent& event, std::uint64_t number);

}  // namespace graftd::viz::eventlog
