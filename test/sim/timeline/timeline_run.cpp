#include "test/sim/timeline/timeline_run.hpp"

#include "test/sim/search/nemesis.hpp"
#include "test/sim/search/simulation.hpp"
#include "test/sim/timeline/ground_truth.hpp"
#include "test/sim/timeline/links.hpp"
#include "viz/json_value.hpp"
#include "viz/sim/violation.hpp"
#include "viz/timeline/timeline_builder.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace graftd::sim {

namespace {

// How often a healthy node emits a NodeStat event, which shows that it is alive.
constexpr Duration stats_interval = std::chrono::seconds(1);

// Stands in for vizor: receives the event lines of a run and builds the timeline from them.
class EventCollector {
 public:
  explicit EventCollector(const EventEmitter::LineCallback& on_event_line)
      : on_event_line_(on_event_line) {}

  void add_line(const EventLine& line);

  // Returns, for each term, the time of the first event that reported a leader of that term.
  const std::map<std::uint64_t, Duration>& election_times() const { return election_times_; }

  // Returns true if any node reported losing its connection to `server` between `from` and `to`.
  bool lost_connection_to(const std::string& server, Duration from, Duration to) const;

  viz::timeline::Timeline build_timeline() const { return builder_.build_final(); }

 private:
  void record_leader(const boost::json::object& event, Duration at);
  void record_connection_loss(const boost::json::object& event, Duration at);

  const EventEmitter::LineCallback& on_event_line_;
  viz::timeline::Builder builder_{{.members = 16, .incidents = 2000, .steps = 40}};
  std::map<std::uint64_t, Duration> election_times_;
  std::vector<std::pair<std::string, Duration>> connection_losses_;
};

// Stamps each event with the simulator's time, because vizor's event log also uses a single clock.
void EventCollector::add_line(const EventLine& line) {
  if (on_event_line_) {
    on_event_line_(line);
  }
  boost::json::monotonic_resource storage;
  std::optional<boost::json::value> value = viz::parse_json(line.text, &storage);
  require(value && value->is_object(), "an event line is JSON", [&] { return line.text; });
  boost::json::object& event = value->get_object();
  event["at"] = (default_wall_start + line.time).count();
  record_leader(event, line.time);
  record_connection_loss(event, line.time);
  if (const std::optional<viz::timeline::Observation> observation =
          viz::timeline::to_observation(viz::parse_event(event))) {
    builder_.add(*observation);
  }
}

void EventCollector::record_leader(const boost::json::object& event, Duration at) {
  const std::string_view type = viz::get_string(event, "type");
  const boost::json::object* data = viz::find_object(event, "d");
  const bool has_leader =
      data != nullptr &&
      (type == "role.change" ? viz::get_string(*data, "to") == "leader"
                             : type == "leader.seen" && !viz::get_string(*data, "leader").empty());
  if (has_leader) {
    const auto [it, is_new] = election_times_.emplace(viz::get_uint(event, "term").value_or(0), at);
    it->second = std::min(it->second, at);
  }
}

void EventCollector::record_connection_loss(const boost::json::object& event, Duration at) {
  const boost::json::object* data = viz::find_object(event, "d");
  if (data != nullptr && viz::get_string(event, "type") == "peer.conn" &&
      viz::get_string(*data, "state") == "down") {
    connection_losses_.emplace_back(viz::get_string(*data, "peer"), at);
  }
}

bool EventCollector::lost_connection_to(const std::string& server,
                                        Duration from,
                                        Duration to) const {
  return std::any_of(connection_losses_.begin(), connection_losses_.end(), [&](const auto& loss) {
    return loss.first == server && from <= loss.second && loss.second <= to;
  });
}

void emit_stats(CheckedCluster& cluster) {
  for (const std::unique_ptr<Node>& node : cluster.nodes) {
    if (node->running() && !node->paused()) {
      node->step(replica::ExternalEvent{event::NodeStat{}});
    }
  }
  cluster.scheduler.after(stats_interval, [&cluster] { emit_stats(cluster); });
}

bool is_nonempty_subset(const LeaderFaults& found, const LeaderFaults& allowed) {
  return !found.empty() &&
         std::includes(allowed.begin(), allowed.end(), found.begin(), found.end());
}

// Records in `leadership` which faults affected the previous leader before the election at time
// `at`, and which other conclusions the events would justify.
void attribute_faults(Leadership& leadership,
                      Duration at,
                      const TimelinePlan& plan,
                      const GroundTruth& truth,
                      const EventCollector& collector) {
  constexpr Duration shutdown_duration_max = std::chrono::milliseconds(1200);
  const std::size_t previous = node_index_of(NodeId{leadership.previous_leader});
  leadership.faults = truth.faults_before_failover(previous, at);
  // A leader that shuts down transfers leadership first, so a requested transfer just before a
  // shutdown cannot be distinguished from the shutdown.
  constexpr Duration short_window = std::chrono::milliseconds(200);
  if (leadership.faults.contains(LeaderFault::transfer_requested) &&
      truth.faults_between(previous, at, at + short_window).contains(LeaderFault::shutdown)) {
    leadership.faults.insert(LeaderFault::shutdown);
  }
  // A leader whose disk hangs during a shutdown exits before its stop event is emitted.
  if (leadership.faults.contains(LeaderFault::shutdown) &&
      (leadership.faults.contains(LeaderFault::slow_disk) ||
       leadership.faults.contains(LeaderFault::full_disk))) {
    leadership.faults.insert({LeaderFault::killed, LeaderFault::transfer_requested});
  }
  leadership.has_fault_event =
      plan.emits_fault_events &&
      is_nonempty_subset(leadership.faults, {LeaderFault::killed, LeaderFault::paused});
  const bool has_sparse_events =
      plan.plan.options.trace == event::TraceLevel::core && !plan.emits_fault_events;
  const bool was_paused = leadership.faults.contains(LeaderFault::paused);
  leadership.is_unobservable =
      has_sparse_events && (was_paused || leadership.faults.contains(LeaderFault::partitioned));
  // A leader that gets too few responses cannot distinguish stalled peers from a partition. With
  // sparse events, a pause that ends before the election also looks like a partition.
  const bool has_resumed = !truth.faults_between(previous, at, at).contains(LeaderFault::paused);
  if (leadership.faults.contains(LeaderFault::quorum_stalled) ||
      (has_sparse_events && was_paused && has_resumed)) {
    leadership.plausible.insert(LeaderFault::partitioned);
  }
  // A leader that is killed during a partition breaks no connection, so it looks paused.
  if (leadership.faults.contains(LeaderFault::killed) &&
      leadership.faults.contains(LeaderFault::partitioned)) {
    leadership.plausible.insert(LeaderFault::paused);
  }
  // An unreachable leader that is killed later looks as if it had been killed before the election,
  // unless the events show that a connection to it was lost only after the election.
  const std::optional<Duration> killed = truth.killed_while_unreachable(previous, at);
  if (killed &&
      !collector.lost_connection_to(leadership.previous_leader, at, *killed + short_window)) {
    leadership.plausible.insert(LeaderFault::killed);
  }
  // A paused server receives a TimeoutNow late, when the full disk that caused the transfer may
  // have space again.
  const Duration window_start = at - plan.plan.fault_duration_max;
  if (leadership.faults.empty() &&
      truth.faults_between(node_index_of(NodeId{leadership.leader}), window_start, at)
          .contains(LeaderFault::paused) &&
      truth.faults_between(previous, window_start, at).contains(LeaderFault::full_disk)) {
    leadership.plausible.insert(LeaderFault::full_disk);
  }
  // A transfer that is soon followed by a shutdown looks like the first step of that shutdown.
  if (leadership.faults.contains(LeaderFault::transfer_requested) &&
      truth.faults_between(previous, at, at + shutdown_duration_max)
          .contains(LeaderFault::shutdown)) {
    leadership.plausible.insert(LeaderFault::shutdown);
  }
}

// Returns the leaderships that any event reported, oldest first. Skips a leader that was elected
// after a later term already had one, because no server follows that leader.
std::vector<Leadership> collect_leaderships(const TimelinePlan& plan,
                                            const CheckedCluster& cluster,
                                            const GroundTruth& truth,
                                            const EventCollector& collector) {
  std::vector<std::pair<Duration, std::uint64_t>> elections;
  for (const auto& [term, at] : collector.election_times()) {
    elections.emplace_back(at, term);
  }
  std::sort(elections.begin(), elections.end());
  std::vector<Leadership> leaderships;
  for (const auto& [at, term] : elections) {
    if (!leaderships.empty() && term < leaderships.back().term) {
      continue;
    }
    Leadership leadership{.term = term,
                          .leader = cluster.checker.leaders().at(Term{term}).text,
                          .previous_leader = leaderships.empty() ? "" : leaderships.back().leader,
                          .faults = {},
                          .plausible = {}};
    if (!leaderships.empty()) {
      attribute_faults(leadership, at, plan, truth, collector);
    }
    leaderships.push_back(std::move(leadership));
  }
  return leaderships;
}

}  // namespace

TimelineRun run_timeline(const TimelinePlan& plan, const TimelineRunOptions& run_options) {
  CheckedCluster cluster(plan.plan);
  cluster.set_trace_printer(run_options.on_trace_line);
  Administrator administrator(cluster);
  Nemesis nemesis(cluster, administrator);
  Clients clients(cluster.nodes,
                  plan.plan.clients,
                  cluster.requests,
                  cluster.scheduler,
                  cluster.rng,
                  cluster.coverage);
  LinkMonitor links(cluster);
  GroundTruth truth(cluster, administrator);
  EventCollector collector(run_options.on_event_line);
  EventEmitter lines(cluster.scheduler, [&](const EventLine& line) { collector.add_line(line); });
  // The end event of a fault can be created in advance, so each event is delivered at its own time.
  FaultEmitter faults(cluster.scheduler, [&](const EventLine& line) {
    cluster.scheduler.at(line.time, [&collector, line] { collector.add_line(line); });
  });
  cluster.set_event_emitter(lines);
  clients.set_emitter(lines);
  if (plan.emits_fault_events) {
    cluster.set_fault_emitter(faults);
  }
  TimelineRun run;
  try {
    cluster.boot();
    links.start();
    truth.start();
    emit_stats(cluster);
    nemesis.start();
    clients.start();
    cluster.scheduler.run_until(plan.plan.duration);
    nemesis.stop();
    clients.stop();
    administrator.join_through_members();
    LivenessCheck(cluster, administrator, clients).run();
  } catch (const InvariantViolation& violation) {
    run.violation = violation.what();
  }
  run.timeline = collector.build_timeline();
  run.leaderships = collect_leaderships(plan, cluster, truth, collector);
  return run;
}

}  // namespace graftd::sim
