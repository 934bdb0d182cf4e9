#include "net/sinks/recent_events.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the buffer of events that vizor pulls.

namespace graftd::sinks {
namespace {

void add_recent(RecentEvents& recent, event::Body body, const std::string& text) {
  recent.add({.incarnation = {1000}, .body = std::move(body)}, "{" + text + "}\n");
}

}  // namespace

TEST_CASE("recent events are bounded, and neither load nor statistics evict an incident") {
  RecentEvents recent;
  add_recent(recent, event::RoleChange{}, "elected");
  for (int i = 0; i < 5000; ++i) {
    add_recent(recent, event::TimerFire{.timer = "election"}, std::string(1000, 'x'));
    add_recent(recent, event::Commit{}, "commit");
    add_recent(recent, event::ClientRequest{}, "secret");
    add_recent(recent, event::NodeStat{}, std::string(1000, 'x'));
  }
  const RecentEvents::Page all = recent.read(0, false);
  CHECK(all.lines.starts_with("{elected,\"excerpt\":true}\n{xxx"));
  CHECK(all.lines.size() <= RecentEvents::stat_bytes_max + 70'000);
  CHECK(all.lines.find("commit") == std::string::npos);
  CHECK(all.lines.find("secret") == std::string::npos);
}

TEST_CASE("a position continues the events, unless it is from another process") {
  RecentEvents recent;
  add_recent(recent, event::NodeStat{}, "a");
  const std::uint64_t position = recent.read(0, false).position;
  CHECK(recent.read(position, false).lines.empty());
  add_recent(recent, event::Vote{}, "b");
  CHECK(recent.read(position, false).lines == "{b,\"excerpt\":true}\n");
  CHECK(recent.read(999, false).lines.starts_with("{a"));
  CHECK(recent.read(5000, false).lines.starts_with("{a"));
}

TEST_CASE("reports that name keys are withheld once the node requires credentials") {
  RecentEvents recent;
  add_recent(recent, event::NodeStat{.has_names = true}, "named");
  add_recent(recent, event::Vote{}, "vote");
  CHECK(recent.read(0, true).lines.starts_with("{named"));
  CHECK(recent.read(0, false).lines.starts_with("{vote"));
}

}  // namespace graftd::sinks
