#include "net/clients/activity.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <string>

// Tests the tables of clients and prefixes, and what an Activity reports as outliers.

namespace graftd::net {
namespace {

using namespace std::chrono_literals;

SharedClientName agent_named(const std::string& agent) {
  return std::make_shared<ClientName>("", "10.0.0.1", agent);
}

struct TickingActivity {
  TickingActivity() { activity.on_tick(now, false); }

  void add(int count, Duration disk, bool is_write = true, std::uint64_t bytes = 100) {
    RequestRecord record{.client = agent_named("app"),
                         .key = "/a/b/c",
                         .is_write = is_write,
                         .requests = 1,
                         .response_bytes = bytes};
    record.stages[Stage::disk] = disk;
    for (int i = 0; i < count; ++i) {
      activity.add(record);
    }
  }

  void end_period(bool is_disturbed = false) {
    activity.on_tick(now + 1s, is_disturbed);
    activity.on_tick(now += Activity::period_length, false);
  }

  Instant now;
  Activity activity{{}};
};

}  // namespace

TEST_CASE("requests are counted under the first two segments of their key") {
  CHECK(activity_prefix("/registry/pods/default/a") == "/registry/pods/");
  CHECK(activity_prefix("/inventory/item-1") == "/inventory/");
  CHECK(activity_prefix("bench-17") == "bench-");
  CHECK(activity_prefix("7") == "7");
  CHECK(activity_prefix(std::string(1, '\0')).empty());
  CHECK(activity_prefix(std::string(9999, 'x')).size() == 64);
}

TEST_CASE("a flood of names neither grows the tables nor hides a heavy client that starts late") {
  LoadTables tables;
  const SharedClientName heavy = agent_named("heavy");
  for (int i = 0; i < 100'000; ++i) {
    const std::string name = std::to_string(i);
    tables.add(agent_named(name), "/" + name + "/", {.requests = 1});
    if (i >= 50'000 && i % 20 == 0) {
      tables.add(heavy, "/hot/key", {.requests = 1});
    }
  }
  const std::vector<LoadTable::Entry> clients = tables.clients.heaviest();
  CHECK(clients.size() <= 2 * LoadTable::kept);
  CHECK(clients.front().client == heavy);
  CHECK(clients.front().load.requests > 2400);
  CHECK(clients.front().main_prefix() == "/hot/");
  CHECK(tables.prefixes.heaviest().front().name == "/hot/");
}

TEST_CASE("a client that spreads its requests has no main prefix") {
  LoadTables tables;
  for (int i = 0; i < 1001; ++i) {
    tables.add(agent_named("app"), "/" + std::to_string(i % 10) + "/", {.requests = 1});
  }
  CHECK_FALSE(tables.clients.heaviest().front().main_prefix().has_value());
}

TEST_CASE_FIXTURE(TickingActivity, "activity is forgotten after a minute") {
  add(5, 1ms);
  for (int i = 0; i < 15; ++i) {
    end_period();
  }
  CHECK(activity.summarize().tables.clients.heaviest().at(0).load.requests == 5);
  end_period();
  CHECK(activity.summarize().tables.clients.heaviest().empty());
}

TEST_CASE_FIXTURE(TickingActivity, "slow writes stand out beside many fast reads, until they end") {
  for (int i = 0; i < 3; ++i) {
    add(10, 200ms);
    add(10'000, 1ms, false);
    end_period();
  }
  CHECK(activity.outliers().delayed_periods == 3);
  CHECK(activity.outliers().delays.stages.longest() == "disk");
  end_period();
  end_period();
  CHECK(activity.outliers().delayed_periods == 0);
}

TEST_CASE_FIXTURE(TickingActivity, "a short stall, an election or a large response is no delay") {
  add(1000, 1ms);
  add(10, 900ms);
  end_period();
  CHECK(activity.outliers().delayed_periods == 0);
  add(10, 900ms);
  end_period(true);
  CHECK(activity.outliers().delayed_periods == 0);
  add(10, 900ms, false, 30 << 20);
  end_period();
  CHECK(activity.outliers().delayed_periods == 0);
}

TEST_CASE_FIXTURE(TickingActivity, "a client is busy only if its large requests go on") {
  for (int period = 1; period <= 3; ++period) {
    add(10, 1ms, false, 30 << 20);
    end_period();
    CHECK((activity.outliers().busiest.load.work > 1s) == (period == 3));
  }
  end_period();  // A pause between two lists changes nothing.
  CHECK(activity.outliers().busiest.main_prefix() == "/a/b/");
  end_period();
  CHECK(activity.outliers().busiest.load.work == 0s);
}

}  // namespace graftd::net
