#pragma once

#include "cmd/cli/logging/recurring_warnings.hpp"
#include "cmd/node/monitoring/largest_prefix.hpp"
#include "cmd/node/monitoring/request_stats.hpp"
#include "core/base/types.hpp"
#include "core/event/event.hpp"
#include "core/kv/request.hpp"
#include "core/raft/message.hpp"
#include "net/clients/activity.hpp"
#include "net/health/member_report.hpp"
#include "net/histogram.hpp"
#include "net/peers/link_faults.hpp"
#include "net/peers/stats.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// Produces the node's health report (net/health/member_report.hpp). The node only measures;
// vizor and `graftd client status` derive the findings.

namespace graftd::node {

// Keeps the recent history that a health report summarizes. Reads no clock. Not thread-safe.
class HealthReporter {
 public:
  // The current state of the node's components.
  struct Inputs {
    Timestamps now;
    const kv::StatusResponse& status;
    const kv::MembersResponse& members;
    const std::map<NodeId, peers::LinkHealth>& links;
    // All client reads and writes since the node started, with the buckets `report_bounds_us`.
    const net::Histogram& requests;
    Duration starved_time{};  // The total since the node started.
    std::optional<std::uint64_t> disk_free_bytes{};
    net::Activity::Outliers outliers{};
    std::optional<LargestPrefix::Result> largest_prefix{};
    std::vector<health::LimitUse> limits{};  // The same limits each time.
    std::vector<logging::RecurringWarnings::Warning> warnings{};
    std::vector<peers::ActiveLinkFault> faults{};
  };

  explicit HealthReporter(Instant started_at)
      : started_at_(started_at), running_since_(started_at), reported_at_(started_at) {}

  void on_log_write_started(Instant now) { writing_since_ = now; }

  // Records that the log write in progress took `elapsed` and was found complete at `now`.
  void on_log_write_finished(Duration elapsed, Instant now);

  // Records that the process resumed at `now` after not running for `length`. Call it before
  // reporting a write that the pause interrupted, so that the pause does not count as disk latency.
  void on_pause(Duration length, Instant now);

  // Inspects a received message for a leadership transfer, which does not count as an election,
  // and for the progress of a snapshot transfer.
  void on_message(const raft::Message& message);

  // Returns the report without the version, the settings, the restarts and the certificate dates.
  // Call it once per second.
  health::MemberReport report(const Inputs& inputs);

  // Brings the role, the peers and the alarms in an earlier report() up to date. Of `inputs`, it
  // uses only the time, the status, the members, the links, the largest prefix and the faults.
  void update_state(const Inputs& inputs, health::MemberReport& report);

 private:
  // The times at which the leader had committed indexes that a follower still lacks, oldest first.
  using Backlog = std::deque<std::pair<Instant, Index>>;

  // The values at one report, from which later reports derive rates.
  struct Sample {
    Instant time;
    Duration starved_time;
    std::optional<std::uint64_t> disk_free_bytes;
    std::optional<std::uint64_t> leases;  // nullopt while the member is catching up.
    std::map<NodeId, peers::LinkLosses> losses{};
    std::vector<std::int64_t> limits_used{};
    std::map<NodeId, Duration> round_trips{};
  };

  // The furthest that a joining member has come. Repeating a failed transfer is no progress.
  struct JoinProgress {
    Instant at{};
    std::uint64_t chunks = 0;
    std::optional<std::uint64_t> missing_entries{};
  };

  // Returns the sample of `age` reports ago, or the oldest one.
  const Sample& sample(std::size_t age) const {
    return samples_[std::min(age, samples_.size() - 1)];
  }

  void add_trends(const Inputs& inputs, health::MemberReport& report);
  void add_limits(const Inputs& inputs, health::MemberReport& report);
  void add_unstarted(const Inputs& inputs, health::MemberReport& report);
  void add_join_progress(const Inputs& inputs, health::MemberReport& report);
  void add_faults(const Inputs& inputs, health::MemberReport& report);
  void add_latencies(const Inputs& inputs, health::MemberReport& report);
  void add_peers(const Inputs& inputs, health::MemberReport& report);
  void add_lag(const Inputs& inputs, const kv::MemberStatus& member, health::PeerMetrics& peer);
  Duration shortest_round_trip(const NodeId& peer, Duration latest) const;
  std::int64_t count_elections(const kv::StatusResponse& status, Instant now);

  const Instant started_at_;
  Instant running_since_;
  Instant reported_at_;
  Duration pause_{};
  Instant pause_ended_at_;
  std::optional<Instant> writing_since_;
  bool is_disk_full_ = false;
  net::Histogram writes_{report_bounds_us};
  // The latencies at the previous reports, oldest first.
  std::deque<net::Histogram::Snapshot> earlier_writes_{net::Histogram::Snapshot{report_bounds_us}};
  std::deque<net::Histogram::Snapshot> earlier_requests_{
      net::Histogram::Snapshot{report_bounds_us}};
  Term leader_term_;  // The latest term in which this node knew a leader.
  Instant leader_since_;
  std::optional<Instant> leaderless_since_;
  // The faults of the latest report, each with the time at which it was last active.
  std::vector<std::pair<health::InjectedFault, Instant>> faults_;
  std::optional<JoinProgress> join_;
  std::uint64_t received_chunks_ = 0;  // Of the latest snapshot transfer.
  Index applied_index_;
  std::optional<Instant> stalled_since_;
  std::map<std::uint64_t, Instant> unstarted_since_;
  Term transfer_term_;  // The term that the latest leadership transfer started.
  std::deque<Instant> elections_;
  std::deque<Sample> samples_;               // Of the last minute, the newest first.
  std::map<std::string, Backlog> backlogs_;  // By peer ID.
};

// The latest health report as a JSON object, which the event loop passes to the threads that serve
// status requests. Thread-safe.
class PublishedReport {
 public:
  void set(health::MemberReport report);

  // Returns the report with or without its names, or an empty string before the first set().
  std::string get(bool with_names) const;

 private:
  mutable std::mutex mutex_;
  std::string with_names_;
  std::string without_names_;
};

// Appends `event` to `out` like event::append_json_line(), and adds to a `node.stat` event the
// fields of its report. If that event has the sequence number 0, it has bypassed the replica, so
// its line has no term and no hashes.
void append_event_with_report(const event::Event& event,
                              const std::string& cluster_id,
                              std::string& out);

}  // namespace graftd::node
