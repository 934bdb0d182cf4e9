#include "core/raft/state.hpp"
#include "core/text/number.hpp"
#include "test/simulation/simulator/search/nemesis.hpp"
#include "test/simulation/simulator/timeline/links.hpp"
#include "test/simulation/simulator/timeline/reporters.hpp"
#include "test/simulation/simulator/timeline/timeline_run.hpp"
#include "viz/server/eventlog/event_log.hpp"
#include "viz/server/ingest/ingest.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <map>
#include <set>

// Compares what vizor says about a simulated cluster with what a writer and a reader on each member
// experience. Random faults hit the cluster, the links to vizor and all clocks. GRAFTD_SEEDS sets
// the number of runs.

namespace graftd::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ObservedCluster {
 public:
  explicit ObservedCluster(const Plan& plan)
      : cluster_(plan), rng_(plan.seed), members_(cluster_.nodes.size()) {}

  // Returns how often each verdict occurred.
  std::map<viz::diagnosis::Writes, int> run() {
    Administrator administrator(cluster_);
    Nemesis nemesis(cluster_, administrator);
    LinkMonitor links(cluster_);
    cluster_.boot();
    links.start();
    nemesis.start();
    for (int step = 0; now() < cluster_.plan.duration + seconds(20); ++step) {
      cluster_.scheduler.run_until(step * milliseconds(250));
      if (now() == cluster_.plan.duration) {
        nemesis.stop();
      }
      for (std::size_t i = 0; i < members_.size(); ++i) {
        if (now() < cluster_.plan.duration) {
          disturb_observation(i);
        }
        run_member(i, step % 4 == static_cast<int>(i % 4));
      }
      log_.flush_ordered(observer_us());
      if (step % 4 == 3) {
        compare(log_.timeline(observer_us()));
      }
    }
    CHECK(log_.timeline(observer_us()).now.writes == viz::diagnosis::Writes::available);
    return verdicts_;
  }

 private:
  struct ObservedMember {
    std::string unsent;
    Duration unobserved_until{};
    Duration last_write{};
    Duration last_read{};
  };

  Duration now() const { return cluster_.scheduler.now(); }

  std::int64_t observer_us() const { return (default_wall_start + observer_skew_ + now()).count(); }

  void disturb_observation(std::size_t i) {
    if (rng_.chance(5'000)) {
      members_[i].unobserved_until = now() + rng_.duration(seconds(1), seconds(15));
    }
    if (rng_.chance(1'000)) {
      const Duration jump = rng_.pick(skews_);
      cluster_.nodes[i]->jump_wall(jump);
      cluster_.scheduler.after(seconds(8),
                               [this, i, jump] { cluster_.nodes[i]->jump_wall(-jump); });
    }
  }

  void run_member(std::size_t i, bool is_report_due) {
    Node& node = *cluster_.nodes[i];
    ObservedMember& member = members_[i];
    reporters_.poll(i, is_report_due);
    if (node.running() && !node.paused()) {
      use(node, member);
    }
    if (now() >= member.unobserved_until) {
      auto events =
          ingester_.ingest_body(std::exchange(member.unsent, {}), "", "", observer_us()).events;
      for (viz::ingest::StoredEvent& event : events) {
        event.is_direct = true;
      }
      log_.add(std::move(events), observer_us());
    } else if (!node.running()) {
      member.unsent.clear();
    }
  }

  void use(Node& node, ObservedMember& member) {
    const Term term = node.replica().raft().term();
    cluster_.requests.submit(node,
                             kv::PutRequest{{{"key", "value"}}},
                             seconds(1),
                             [this, &node, &member, term, sent = now()](const auto& response) {
                               if (now() - sent <= seconds(1) && response &&
                                   std::holds_alternative<kv::AppliedResponse>(*response)) {
                                 writes_.insert(member.last_write = now());
                                 // The election after a crash can take less time than this.
                                 if (now() - sent < milliseconds(50) && node.running() &&
                                     node.replica().raft().term() == term) {
                                   prompt_writes_.insert(sent);
                                 }
                               }
                             });
    if (node.running()) {
      cluster_.requests.submit(node,
                               kv::GetRequest{"key"},
                               seconds(1),
                               [this, &member, sent = now()](const auto& response) {
                                 if (now() - sent <= seconds(1) && response &&
                                     !std::holds_alternative<kv::Error>(*response)) {
                                   member.last_read = now();
                                 }
                               });
    }
  }

  // Returns the longest time without a prompt write since `from`.
  Duration longest_gap(Duration from) const {
    Duration longest{};
    for (auto write = prompt_writes_.lower_bound(from); write != prompt_writes_.end(); ++write) {
      longest = std::max(longest, *write - std::exchange(from, *write));
    }
    return std::max(longest, now() - from);
  }

  void compare(const viz::timeline::Timeline& timeline) {
    const viz::timeline::Health& health = timeline.now;
    INFO(now().count(),
         " us: ",
         to_text(health.title.front()),
         " ",
         to_text(health.title.back()),
         " ",
         to_text(health.details));
    ++verdicts_[health.writes.value_or(viz::diagnosis::Writes::unknown)];
    // A report describes the present for 3 s. An outage that has only just begun must instead delay
    // the writes that were sent at that moment.
    REQUIRE_FALSE(prompt_writes_.contains(fresh_outage_at_));
    if (health.writes == viz::diagnosis::Writes::unavailable &&
        longest_gap(now() - seconds(4)) <= milliseconds(300)) {
      fresh_outage_at_ = now();
    }
    if (health.writes == viz::diagnosis::Writes::available) {
      REQUIRE(now() - *writes_.rbegin() < seconds(15));
    }
    for (std::size_t i = 0; i < cluster_.plan.voters && health.level == viz::diagnosis::Level::ok;
         ++i) {
      REQUIRE(now() - std::min(members_[i].last_write, members_[i].last_read) < seconds(15));
    }
    for (const viz::diagnosis::Finding& finding : timeline.findings) {
      if (finding.ongoing && finding.cause == viz::diagnosis::CauseCode::quorum_lost) {
        REQUIRE(health.level == viz::diagnosis::Level::bad);
      }
    }
    for (const viz::timeline::Incident& incident : timeline.incidents) {
      if (!incident.outage || !incident.outage->to_us) {
        continue;
      }
      const Duration from = now() - Duration(observer_us() - incident.outage->from_us);
      const Duration to = now() - Duration(observer_us() - *incident.outage->to_us);
      const auto write = writes_.lower_bound(from + seconds(5));
      INFO("from ", from.count(), ": ", describe(incident));
      REQUIRE((write == writes_.end() || *write >= to - seconds(5)));
    }
  }

  CheckedCluster cluster_;
  Rng rng_;
  const std::vector<Duration> skews_ = {
      {}, seconds(12), seconds(-12), seconds(3600), seconds(-3600)};
  const Duration observer_skew_ = rng_.pick(skews_);
  std::vector<ObservedMember> members_;
  Reporters reporters_{
      cluster_, [this](std::size_t i, const std::string& lines) { members_[i].unsent += lines; }};
  viz::ingest::Ingester ingester_;
  viz::eventlog::EventLog log_;
  std::set<Duration> prompt_writes_;  // When those that waited for no election were sent.
  Duration fresh_outage_at_{-1};
  std::set<Duration> writes_{Duration{}};
  std::map<viz::diagnosis::Writes, int> verdicts_;
};

}  // namespace

TEST_CASE("the verdict and the timeline agree with what clients experience") {
  const char* count = std::getenv("GRAFTD_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t seeds = parse_number<std::uint64_t>(count != nullptr ? count : "30").value();
  std::map<viz::diagnosis::Writes, int> verdicts;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    CAPTURE(seed);
    Plan plan = random_fault_plan(seed, seconds(120));
    plan.options.trace = event::TraceLevel::core;
    plan.fault_weights[static_cast<std::size_t>(FaultKind::remove_member)] = 0;
    plan.fault_duration_max = seconds(25);
    plan.fault_interval_max = seconds(25);
    for (const auto& [writes, samples] : ObservedCluster(plan).run()) {
      verdicts[writes] += samples;
    }
  }
  CHECK(verdicts[viz::diagnosis::Writes::unavailable] > 0);
  CHECK(verdicts[viz::diagnosis::Writes::available] > verdicts[viz::diagnosis::Writes::unknown]);
}

}  // namespace graftd::sim
