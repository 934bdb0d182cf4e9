// The stories of recorded runs of etcd against what was done to its members.
#include "test/viz/explain/fixture.hpp"
#include "test/viz/fixture.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json.hpp>
#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

using namespace graftd;
using namespace graftd::test;

namespace {

namespace json = boost::json;
using viz::story::Incident;

constexpr std::int64_t near_us = 1'000'000;

std::string text_of(const json::object& object, const char* name) {
  const json::value* value = object.if_contains(name);
  return value == nullptr ? "" : std::string(value->as_string());
}

std::int64_t time_of(const json::object& object, const char* name) {
  return object.at(name).to_number<std::int64_t>() * 1000;
}

bool holds(const std::vector<std::string>& names, const std::string& name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

bool is_beginning(const Incident& incident) {
  return incident.kind == "first-election" || incident.kind == "cluster-bootstrapped";
}

// What was done, and the kinds of incident that it may be told as.
struct Deed {
  std::string what;
  std::vector<std::string> kinds;
};

const std::vector<Deed>& deeds() {
  static const std::vector<Deed> all = {
      {"killed with SIGKILL", {"leader-stopped", "follower-unavailable", "quorum-lost"}},
      {"stopped with SIGSTOP", {"leader-paused"}},
      {"asked to add as a member", {"member-added"}},
      {"asked to remove as a member", {"member-removed"}},
      {"asked to hand over leadership", {"leader-transferred"}},
      {"each fdatasync made to take 1.6 s longer", {"leader-disk-slow"}}};
  return all;
}

const Deed* deed_of(const json::object& done) {
  const auto found = std::find_if(deeds().begin(), deeds().end(), [&](const Deed& it) {
    return it.what == text_of(done, "what");
  });
  return found == deeds().end() ? nullptr : &*found;
}

// The incident that tells of it: of this kind, about this member, at this time.
const Incident* told_of(const viz::story::Story& story,
                        const json::object& done,
                        const Deed& deed) {
  const auto found =
      std::find_if(story.incidents.begin(), story.incidents.end(), [&](const Incident& it) {
        return holds(deed.kinds, it.kind) && holds(it.members, text_of(done, "node")) &&
               std::abs(it.from.from_us - time_of(done, "at_ms")) <= near_us;
      });
  return found == story.incidents.end() ? nullptr : &*found;
}

// A member that was started again is back in some incident.
bool is_told_back(const viz::story::Story& story, const json::object& done) {
  return std::any_of(story.incidents.begin(), story.incidents.end(), [&](const Incident& it) {
    return std::any_of(it.rows.begin(), it.rows.end(), [&](const viz::story::Row& row) {
      return row.mark == viz::story::Mark::back && row.member == text_of(done, "node") &&
             std::abs(row.at.from_us - time_of(done, "at_ms")) <= near_us;
    });
  });
}

void check_deeds(const viz::story::Story& story, const json::object& truth) {
  std::size_t expected = 0;
  for (const json::value& value : truth.at("done").as_array()) {
    const json::object& done = value.as_object();
    CAPTURE(json::serialize(value));
    if (const Deed* deed = deed_of(done)) {
      ++expected;
      CHECK(told_of(story, done, *deed) != nullptr);
    } else if (text_of(done, "what") == "started again") {
      CHECK(is_told_back(story, done));
    }
  }
  const auto told = std::count_if(
      story.incidents.begin(), story.incidents.end(), [](auto& it) { return !is_beginning(it); });
  CHECK(static_cast<std::size_t>(told) == expected);
}

// Who led after the first one, and in which term.
void check_leaders(const viz::story::Story& story, const json::object& truth) {
  const json::array& leaders = truth.at("leaders").as_array();
  for (std::size_t i = 1; i < leaders.size(); ++i) {
    const json::object& leader = leaders[i].as_object();
    CHECK(std::any_of(story.incidents.begin(), story.incidents.end(), [&](const Incident& it) {
      return it.leader == text_of(leader, "leader") &&
             it.term == leader.at("term").to_number<std::uint64_t>();
    }));
  }
}

// Small writes were tried every 100 ms, and waited up to 500 ms.
void check_cost(const viz::story::Story& story, const json::object& truth) {
  std::int64_t measured_ms = 0;
  for (const json::value& gap : truth.at("no_write_succeeded").as_array()) {
    measured_ms += gap.at("ms").to_number<std::int64_t>();
  }
  std::int64_t told_ms = 0;
  for (const Incident& incident : story.incidents) {
    told_ms += incident.no_writes_us.value_or(0) / 1000;
  }
  CHECK(told_ms <= measured_ms + 500);
  CHECK(told_ms >= measured_ms - 600);
}

}  // namespace

TEST_CASE("explain tells what was done to real members of etcd, and nothing else") {
  for (const std::string& run : recorded_runs()) {
    CAPTURE(run);
    const json::value truth = parse(reference_file("etcd-logs/" + run + "/truth.json"));
    const ReadLogs logs = read_logs(recorded_logs(run));
    std::string story;
    for (const Incident& incident : logs.story.incidents) {
      story += incident.kind + ": " + to_text(incident);
    }
    CAPTURE(story);
    CHECK(logs.figures.not_understood == 0);
    CHECK(logs.broken_rules == 0);
    CHECK(logs.missing.empty());
    check_deeds(logs.story, truth.as_object());
    check_leaders(logs.story, truth.as_object());
    check_cost(logs.story, truth.as_object());
  }
}
