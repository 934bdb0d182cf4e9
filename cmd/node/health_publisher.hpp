#pragma once

#include "cmd/node/cluster/local_member.hpp"
#include "cmd/node/monitoring/health_reporter.hpp"
#include "cmd/node/monitoring/largest_prefix.hpp"
#include "cmd/node/monitoring/netem.hpp"
#include "cmd/node/serving/shutdown.hpp"
#include "cmd/node/stats.hpp"
#include "cmd/node/storage/log_disk.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <vector>

namespace graftd::node {

// Keeps the node's published health report up to date: fully once a second, and in part soon after
// a change. Each report also goes to the event stream, in a `node.stat` event. Use it only on the
// loop's thread.
class HealthPublisher {
 public:
  // The components that the report describes. They must outlive this object.
  struct Sources {
    const Options& options;
    const raft::Identity& identity;
    const replica::Replica& replica;
    peers::NetworkThread& peers;
    ClientServer& client_server;
    const InFlightRequests& requests;
    StatsCollector& stats;
    const net::PauseMonitor& pauses;
    const LogDisk& log_disk;
    const LocalMember& member;
    const Shutdown& shutdown;
    std::function<Timestamps()> read_clock;
  };

  // Where the results go.
  struct Sinks {
    PublishedReport& report;
    sinks::EventStream& events;
    std::function<void(replica::Input)> step_replica;
  };

  HealthPublisher(boost::asio::io_context& loop, Sources sources, Sinks sinks);

  // Returns the history that the reports summarize, to which the node adds what it observes.
  HealthReporter& reporter() { return reporter_; }

  // Publishes a full report. Call it once a second.
  void on_tick(const kv::StatusResponse& status, Timestamps now);
  // Inspects the events that the replica releases. Requires: there is at least one.
  void on_events(const std::vector<event::Event>& events);
  void on_disk_space_change();

  // Publishes the present state shortly, together with other changes until then.
  void report_change_soon();
  // Publishes at once what report_change_soon() is still waiting with, if anything.
  void flush();

 private:
  void check_links(const std::map<NodeId, peers::LinkHealth>& links, Instant now);
  void add_settings(const kv::StatusResponse& status);
  void report_change();
  event::NodeStat with_report(event::NodeStat stat) const;
  void emit_stat(const kv::StatusResponse& status, Instant now);
  void bypass_slow_disk(event::NodeStat stat, Instant sampled_at);

  const Sources sources_;
  const Sinks sinks_;
  HealthReporter reporter_;
  NetemObserver netem_;
  LargestPrefix largest_prefix_;
  health::MemberReport report_;
  event::NodeStat stat_;  // The statistics of the latest tick.
  bool is_report_outdated_ = false;
  Instant events_sent_until_;  // The time of the latest event that the replica has released.
  boost::asio::steady_timer change_timer_;
  boost::asio::steady_timer stat_timer_;
};

}  // namespace graftd::node
