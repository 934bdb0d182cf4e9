#include "test/sim/timeline/timeline_run.hpp"

#include <array>
#include <vector>

namespace graftd::sim {

namespace {

using std::chrono::milliseconds;

// All that the story has words for.
constexpr std::array known_faults = {FaultKind::crash,
                                     FaultKind::orderly_stop,
                                     FaultKind::pause,
                                     FaultKind::isolate,
                                     FaultKind::slow_disk,
                                     FaultKind::full_disk,
                                     FaultKind::transfer,
                                     FaultKind::halves,
                                     FaultKind::crash_all,
                                     FaultKind::remove_member,
                                     FaultKind::add_member};

// Short enough that a minute has room for many elections.
ReplicaOptions draw_options(Chance& chance) {
  ReplicaOptions options;
  options.election_timeout = chance.time(milliseconds(200), milliseconds(600));
  options.heartbeat_interval = options.election_timeout / chance.number(5, 8);
  options.disk_stall_max = options.election_timeout * chance.number(1, 2);
  options.trace = chance.happens(500'000) ? Trace::full : Trace::core;
  options.seed = chance.next();
  return options;
}

ClientPlan few_clients() {
  ClientPlan clients;
  clients.clients = 2;
  clients.keys = 4;
  clients.think_max = milliseconds(200);
  clients.timeout_min = milliseconds(500);
  clients.timeout_max = milliseconds(2000);
  clients.gets = 300'000;
  clients.value_bytes_max = 20;
  return clients;
}

// By the time of the next fault, whatever an earlier one brought about is over.
void draw_times(Plan& plan, Chance& chance) {
  const Duration election = plan.options.election_timeout;
  const bool one_by_one = chance.happens(700'000);
  plan.fault_length_min = chance.happens(500'000) ? 2 * election : milliseconds(1);
  plan.fault_length_max = 6 * election;
  plan.fault_pause_min = one_by_one ? 14 * election : milliseconds(1);
  plan.fault_pause_max = (one_by_one ? 20 : 8) * election;
}

}  // namespace

StoryPlan draw_story_plan(std::uint64_t seed, Duration length) {
  static const std::vector<std::size_t> sizes{3, 3, 3, 5, 5, 4, 7};
  Chance chance(seed * 0x2b992ddfa23249d6U + 23);
  Plan plan;
  plan.seed = seed;
  plan.called = "node";
  plan.voters = chance.one_of(sizes);
  plan.options = draw_options(chance);
  plan.pace = {.write_min = Duration(50),
               .write_max = chance.time(Duration(100), milliseconds(5)),
               .state_write_max = milliseconds(10),
               .gather_max = {}};
  plan.network.delay_min = Duration(50);
  plan.network.delay_max = chance.time(Duration(100), milliseconds(3));
  plan.network.in_order = true;
  plan.link_hints = 0;  // what links tell comes from Links
  plan.clients = few_clients();
  plan.clock_rate_spread = 100;
  for (const FaultKind fault : known_faults) {
    plan.fault_weights[static_cast<std::size_t>(fault)] = 1;
  }
  draw_times(plan, chance);
  plan.length = length;
  return {.plan = plan, .faults_told = chance.happens(300'000)};
}

}  // namespace graftd::sim
