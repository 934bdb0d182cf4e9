#pragma once

#include "viz/health/timeline/build.hpp"
#include "viz/health/timeline/observation_log.hpp"
#include "viz/health/timeline/timeline.hpp"
#include "viz/raft/check/checker.hpp"
#include "viz/server/eventlog/cluster_view.hpp"
#include "viz/server/eventlog/health_tracker.hpp"
#include "viz/server/eventlog/journal.hpp"
#include "viz/server/eventlog/member_clocks.hpp"
#include "viz/server/eventlog/order.hpp"
#include "viz/server/eventlog/recent_stats.hpp"
#include "viz/server/eventlog/synthetic_events.hpp"
#include "viz/server/ingest/event.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The event log is the in-memory model of vizor, graftd's cluster visualizer. Events from the nodes
// arrive over several connections, out of order, with gaps, and stamped by clocks that disagree.
// This module turns them into one numbered sequence and derives everything that the web UI and the
// HTTP API show from that sequence.
//
// viz/server/ingest parses the input and removes duplicates. EventLog then routes each event:
//
//   add() --+--> ReorderBuffer --> GapDetector --+--> timeline::ObservationLog
//           |                                    +--> ClusterView
//           |                                    +--> Journal
//           +--> HealthTracker (the verdicts and the findings)
//           +--> check::Checker (Raft safety properties; its findings are appended as events)
//
//   order.hpp             ReorderBuffer: merges the events of all nodes by hybrid logical clock
//   member_clocks.hpp     MemberClocks: dates events on vizor's clock
//   synthetic_events.hpp  events that vizor creates: gaps and findings
//   cluster_view.hpp      ClusterView: the current role and log of each node
//   health_tracker.hpp    HealthTracker: whether each node is alive, now and in the past
//   fault_tracker.hpp     FaultTracker: the injected faults
//   fault_symptoms.hpp    FaultSymptoms: removes the traces of injected faults from the reports
//   health_json.hpp       the ClusterView as JSON
//   journal.hpp           Journal: the numbered events, keyframes, search and histograms
//   recent_stats.hpp      RecentStats: the latest `node.stat` events, for charts
//   files.hpp             EventFiles: optional storage of the raw input across restarts
//
// Invariants:
//   - Events are numbered consecutively from 0, and an appended event never changes or moves. An
//     event that arrives too late for its position is appended at the end and marked late.
//   - The view receives the events in journal order.
//   - Nothing here reads a clock. Callers pass `now_us`, in microseconds since the Unix epoch, so
//     stored input can be processed again with its original arrival times.
//   - Memory is bounded: the journal evicts its oldest events, and the per-node tables have limits.
//
// The module does no network I/O and starts no threads; see viz/server/sources and viz/server.

namespace graftd::viz::eventlog {

// Orders and numbers the events that vizor receives, stores them in a Journal, and maintains the
// cluster state, the incident timeline and the safety checks that follow from them. Not
// thread-safe. Reads no clock: `now_us` is the caller's time in microseconds since the Unix epoch.
class EventLog {
 public:
  // Creates an empty log that evicts its oldest events when they exceed `limits`.
  explicit EventLog(JournalLimits limits = {});

  // Accepts events that arrived at `now_us`, in any order, and passes them to the safety checker
  // and the reorder buffer. They reach the journal and the view in a later flush_ordered() call.
  void add(std::vector<ingest::StoredEvent> events, std::int64_t now_us);
  // Accepts a member's response to a probe at `now_us`. It counts for the verdict, but is no event.
  void add_probe(health::MemberReport report, std::int64_t now_us);
  // Moves the buffered events whose order is now final into the journal, and updates the cluster
  // view and the timeline. Also appends events that report lost input and new results of the safety
  // checker. Returns true if anything was appended. Call it periodically, even when no events
  // arrive.
  bool flush_ordered(std::int64_t now_us);
  // Appends one event of a recording immediately, bypassing the reorder buffer. The caller must
  // supply the events in order. The event's arrival time is set to its own wall-clock time, or to
  // last_arrival_us() if that is later.
  void replay(ingest::StoredEvent event);
  // Marks the end of a recording. Call it after the last replay(): it completes the pending safety
  // checks, appends their findings, and makes timeline() independent of the current time.
  void finish_replay();

  // Builds the incident timeline (elections, outages, current health) as of `now_us`. After
  // finish_replay(), ignores `now_us` and returns the timeline as of the end of the recording.
  // The result has the newest `count` incidents, and the time taken depends on that number.
  timeline::Timeline timeline(std::int64_t now_us,
                              std::size_t count = timeline::incidents_max) const;

  // Returns the cluster state at `now_us`, including the health verdict from the incident timeline,
  // as the JSON object that health_json() produces for the web UI.
  std::string health_json_at(std::int64_t now_us) const;

  // Returns the members' recent metrics at `now_us`, as described at Monitor::members_json().
  boost::json::object members_json_at(std::int64_t now_us) const;

  // Returns the latest arrival time among the events in the journal, or 0 if there are none.
  std::int64_t last_arrival_us() const { return last_arrival_us_; }

  // Adds to the view's counters of input documents that were dropped before they became events:
  // duplicates, unparsable documents, and documents rejected because of the limit on nodes.
  void add_ingest_counts(std::uint64_t duplicates, std::uint64_t malformed, std::uint64_t rejected);

  // Returns the numbered events that have been appended so far.
  const Journal& journal() const { return journal_; }

  // Returns the latest `node.stat` events of all nodes.
  const RecentStats& recent_stats() const { return recent_stats_; }

  // Returns the cluster state after the last event in the journal.
  const ClusterView& view() const { return view_; }

  // Returns the checker of the Raft safety properties. add() and replay() pass it graftd's own
  // events; events made from log lines are not checked.
  const check::Checker& checker() const { return checker_; }

  // Returns the number of events that were added but have not reached the journal yet.
  std::size_t reorder_buffer_size() const { return reorder_buffer_.pending(); }

 private:
  void track_gaps(const ingest::StoredEvent& event);
  void append(ingest::StoredEvent event);
  // Appends the checker's new findings as events.
  void emit_findings(std::int64_t now_us);

  ReorderBuffer reorder_buffer_;
  GapDetector gap_detector_;
  ClusterView view_;
  check::Checker checker_;
  timeline::ObservationLog observations_;
  HealthTracker health_;
  MemberClocks clocks_;
  bool replay_finished_ = false;
  std::optional<timeline::Health> summary_;  // Of a finished recording; it counts all incidents.
  std::int64_t last_check_us_ = 0;
  std::int64_t last_judged_us_ = 0;
  std::uint64_t finding_count_ = 0;  // Also the sequence number of the latest finding event.
  Journal journal_;
  RecentStats recent_stats_;
  std::uint64_t duplicates_ = 0;
  std::uint64_t malformed_ = 0;
  std::uint64_t rejected_ = 0;
  std::int64_t last_arrival_us_ = 0;
};

// Returns the JSON that the journal stores and clients receive for `event`: the event's own object
// extended with "n" (`number`, its position in the journal), "at" (its wall-clock time in
// microseconds), "text" (its description) and, if it arrived too late to be ordered, "late":true.
std::string to_journal_json(const ingest::StoredEvent& event, std::uint64_t number);

}  // namespace graftd::viz::eventlog
