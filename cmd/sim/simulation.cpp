#include "cmd/sim/simulation.hpp"

#include "cmd/sim/check/stream_checker.hpp"
#include "cmd/sim/clients.hpp"
#include "cmd/sim/cluster.hpp"
#include "cmd/sim/nemesis.hpp"
#include "cmd/sim/violation.hpp"

#include <string>

namespace graftd::sim {

namespace {

// Nobody holds them any more: all their time, on the slowest clock, and the entry that ends them.
constexpr Duration leases_end_within = std::chrono::seconds(8);

// A run in which less than this happened has tested nothing.
void check_enough_happened(const Plan& plan, const Counts& counts) {
  const auto at_least = [&](Mark mark, std::uint64_t number) {
    require(counts.of(mark) >= number, "a run has to do something", [&] {
      return std::string(name_of(mark)) + ": only " + std::to_string(counts.of(mark));
    });
  };
  at_least(Mark::elections, 1);
  at_least(Mark::commits, plan.serves ? 10 : 1);
  at_least(Mark::applied_answers, plan.serves ? 5 : 0);
  at_least(Mark::messages, plan.voters > 1 ? 10 : 0);
}

void check_end(const Cluster& cluster, const Clients& clients, const Recovery& recovery) {
  const std::vector<Entry> log = recovery.log();
  const Canon& canon = cluster.checker.canon();
  require(canon.last().value <= log.size(), "no committed entry is lost", [&] {
    return "entry " + std::to_string(canon.last().value);
  });
  for (Index i{1}; i <= canon.last(); i = i.next()) {
    require(log[i.value - 1].chain == canon.at(i).chain, "no committed entry is lost", [&] {
      return "entry " + std::to_string(i.value);
    });
  }
  clients.history().check(log);
}

void add_network_counts(Counts& counts, const Network::Counts& network) {
  counts.add(Mark::lost, network.lost);
  counts.add(Mark::copied, network.copied);
  counts.add(Mark::late, network.late);
  counts.add(Mark::cut_off, network.cut_off);
}

void hear_stream(StreamChecker& stream, bool only, RunResult& result) {
  stream.finish();
  if (only || result.broken.empty()) {
    result.broken = stream.violation();
  }
  result.stream_faulty = stream.faulty();
  result.stream_events = stream.checker().events();
  result.stream_table = viz::checks_table(stream.checker());
  for (const viz::check::Property& property : stream.checker().properties()) {
    result.stream_unknown += property.report.unknowns();
  }
}

}  // namespace

RunResult run(const Plan& plan, const Watch& watch) {
  Cluster cluster(plan, watch.storage ? watch.storage(plan.seed) : MakeStorage{});
  cluster.print_with(watch.print);
  Administrator administrator(cluster);
  Nemesis nemesis(cluster, administrator);
  Clients clients(
      cluster.nodes, plan.clients, cluster.desk, cluster.schedule, cluster.chance, cluster.counts);
  StreamChecker stream(plan.seed, watch.event_faults);
  EventLines lines(cluster.schedule, [&](const ToldLine& line) {
    if (watch.tell) {
      watch.tell(line);
    }
    if (watch.stream) {
      stream.take(line.source, line.text, cluster.schedule.now().count());
    }
  });
  if (watch.tell || watch.stream) {
    cluster.tell(lines, watch.stream_only);
    clients.tell(lines);
  }
  FaultLines faults(cluster.schedule, watch.tell);
  if (watch.tell) {
    cluster.tell_faults(faults);
  }
  RunResult result;
  try {
    cluster.boot();
    administrator.grow();
    nemesis.start();
    clients.start();
    cluster.schedule.run_until(plan.length);
    nemesis.stop();
    clients.stop();
    administrator.go_by_the_book();
    cluster.note("# the faults are over");
    Recovery recovery(cluster, administrator, clients);
    recovery.run();
    if (plan.clients.holders > 0) {
      cluster.schedule.run_until(cluster.schedule.now() + leases_end_within);
    }
    check_end(cluster, clients, recovery);
    check_enough_happened(plan, cluster.counts);
  } catch (const Broken& broken) {
    result.broken = broken.what();
  }
  if (watch.stream) {
    hear_stream(stream, watch.stream_only, result);
  }
  add_network_counts(cluster.counts, cluster.network.counts());
  result.hash = cluster.hash.value();
  result.counts = cluster.counts;
  result.simulated = cluster.schedule.now();
  return result;
}

std::string describe(const Plan& plan) {
  const auto ms = [](Duration time) { return std::to_string(time.count() / 1000) + " ms"; };
  return std::to_string(plan.voters) + (plan.grows ? " nodes added one at a time, " : " nodes, ") +
         std::to_string(plan.spares) + " spare nodes, election timeout " +
         ms(plan.options.election_timeout) + ", network delays up to " +
         ms(plan.network.delay_max) + ", disk writes up to " + ms(plan.pace.write_max) +
         ", at most " + std::to_string(plan.options.append_entries_max) +
         " entries per message and " + std::to_string(plan.options.inflight_messages_max) +
         " messages in flight, " + std::to_string(plan.clients.clients) + " clients using " +
         std::to_string(plan.clients.keys) + " keys";
}

namespace {

constexpr Duration look_every = std::chrono::milliseconds(50);
// With windows of one entry a server catches up slowly, but it has to move.
constexpr Duration standstill_max = std::chrono::seconds(20);
constexpr Duration agreement_max = std::chrono::minutes(30);
constexpr int election_times_max = 10;

}  // namespace

Recovery::Recovery(Cluster& cluster, Administrator& administrator, Clients& clients)
    : cluster_(cluster), administrator_(administrator), clients_(clients) {}

void Recovery::run() {
  await_leader();
  await_agreement();
}

// The leader may have compacted most of it; what was committed there is known.
std::vector<Entry> Recovery::log() const {
  const Node& leader = *cluster_.nodes[*leader_];
  std::vector<Entry> log;
  for (Index i{1}; i <= leader.disk().last_index(); i = i.next()) {
    log.push_back(cluster_.checker.canon().kept(cluster_.checker.stored_at(leader, i)->chain));
  }
  return log;
}

StatusReport Recovery::status_of(Node& node) {
  StatusReport report;
  cluster_.desk.ask(node, StatusRequest{}, look_every, [&report](const auto& outcome) {
    report = std::get<StatusReport>(*outcome);
  });
  cluster_.schedule.run_until(cluster_.schedule.now() + cluster_.plan.pace.gather_max);
  require(report.commit <= report.last && report.applied <= report.commit &&
              report.persisted <= report.last,
          "a status makes sense",
          [&] { return node.id().text; });
  return report;
}

// The one that leads in the highest term.
std::optional<std::size_t> Recovery::find_leader() {
  std::optional<std::size_t> leader;
  Term latest;
  for (std::size_t i = 0; i < cluster_.nodes.size(); ++i) {
    if (!cluster_.nodes[i]->running()) {
      continue;
    }
    const StatusReport status = status_of(*cluster_.nodes[i]);
    if (status.role == RoleName::leader && status.term > latest) {
      latest = status.term;
      leader = i;
    }
  }
  return leader;
}

void Recovery::await_leader() {
  const Duration until =
      cluster_.schedule.now() + election_times_max * election_time(cluster_.plan);
  do {
    cluster_.schedule.run_until(cluster_.schedule.now() + look_every);
    leader_ = find_leader();
    require(leader_ || cluster_.schedule.now() < until,
            "liveness: a leader within ten election timeouts",
            [] { return "nobody leads"; });
  } while (!leader_);
}

std::uint64_t Recovery::work_done() const {
  std::uint64_t sum = cluster_.checker.canon().last().value;
  for (const auto& node : cluster_.nodes) {
    sum += node->disk().last_index().value;
  }
  return sum;
}

void Recovery::await_agreement() {
  const Duration until = cluster_.schedule.now() + agreement_max;
  Duration moved = cluster_.schedule.now();
  std::uint64_t work = work_done();
  while (!agreed()) {
    cluster_.schedule.run_until(cluster_.schedule.now() + look_every);
    if (const std::uint64_t now = work_done(); now != work) {
      work = now;
      moved = cluster_.schedule.now();
    }
    require(cluster_.schedule.now() - moved < standstill_max && cluster_.schedule.now() < until,
            "liveness: a new write is committed and all members agree",
            [&] {
              return std::string(leader_ ? "there is a leader" : "nobody leads") +
                     (written_ ? ", it took a write" : ", no write was taken") +
                     (administrator_.idle() ? "" : ", a server could not join");
            });
  }
}

void Recovery::write() {
  if (!writing_ && !written_) {
    writing_ = true;
    Node& node = *cluster_.nodes[*leader_];
    clients_.put_now(node, std::chrono::seconds(5), [this](bool done) {
      written_ = done;
      writing_ = false;
    });
  }
}

bool Recovery::agreed() {
  leader_ = find_leader();
  if (!leader_) {
    return false;
  }
  write();
  const Node& leader = *cluster_.nodes[*leader_];
  return written_ && administrator_.idle() && all_as(leader, status_of(*cluster_.nodes[*leader_]));
}

bool Recovery::all_as(const Node& leader, const StatusReport& wanted) {
  if (wanted.applied != wanted.last) {
    return false;  // its state is that of an earlier entry
  }
  const Configuration configuration = leader.configuration();
  for (const auto& [id, member] : configuration.members) {
    Node& node = *cluster_.nodes[number_of(id)];
    if (!node.running()) {
      return false;
    }
    const StatusReport status = status_of(node);
    if (status.last != wanted.last || status.chain != wanted.chain ||
        status.commit != wanted.last || status.applied != status.commit ||
        status.persisted != status.last) {
      return false;
    }
    require(status.state == wanted.state, "the same log gives the same state", [&] {
      return node.id().text + " and " + leader.id().text + " after entry " +
             std::to_string(wanted.last.value);
    });
  }
  return true;
}

}  // namespace graftd::sim
