#include "viz/server/eventlog/fault_symptoms.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests which symptoms FaultSymptoms removes from the health reports.

namespace graftd::viz::eventlog {
namespace {

constexpr std::int64_t one_second = 1'000'000;

// The reports of the member "a", and the faults around it. Times are in seconds.
struct ObservedMember {
  void inject(const std::string& kind, std::int64_t from, std::int64_t delay_us = 0) {
    faults.push_back({.id = "f",
                      .kind = kind,
                      .description = "",
                      .members = {"a"},
                      .begin = {from * one_second},
                      .delay_us = delay_us});
  }

  void heal(std::int64_t at) { faults.back().end = timeline::Mark{at * one_second}; }

  health::MemberReport filtered_at(std::int64_t at) {
    health::MemberReport filtered = report;
    filtered.uptime_us = at * one_second;
    symptoms.remove_from(filtered, at * one_second, faults);
    return filtered;
  }

  // Returns the number of elections that count after one more.
  std::int64_t elect(std::int64_t at) {
    filtered_at(at - 1);
    ++report.term;
    ++report.elections;
    return filtered_at(at).elections;
  }

  health::MemberReport report{.id = "a", .term = 2, .leader = "b"};
  FaultSymptoms::Injections faults;
  FaultSymptoms symptoms;
};

}  // namespace

TEST_CASE_FIXTURE(ObservedMember, "only the elections that no fault provoked are counted") {
  CHECK(elect(10) == 1);
  inject("partition", 20);
  CHECK(elect(21) == 1);
  CHECK(elect(40) == 1);
  heal(50);
  CHECK(elect(51) == 1);
  CHECK(elect(60) == 2);
  inject("clients", 70);
  inject("delay", 70, 30'000);
  CHECK(elect(71) == 3);
  inject("kill", 80);
  CHECK(elect(81) == 3);
  CHECK(elect(100) == 4);
}

TEST_CASE_FIXTURE(ObservedMember, "a transfer during a fault hides no real election") {
  CHECK(elect(10) == 1);
  inject("partition", 20);
  symptoms.add_transfer(static_cast<std::uint64_t>(++report.term));
  CHECK(filtered_at(21).elections == 1);
}

TEST_CASE_FIXTURE(ObservedMember, "only the restarts without an injected kill are counted") {
  report.restarts = 3;
  inject("kill", 10);
  heal(11);
  inject("pause", 12);
  CHECK(filtered_at(20).restarts == 2);
  CHECK(filtered_at(20 + health::restart_window_us / one_second).restarts == 3);
}

TEST_CASE_FIXTURE(ObservedMember, "a delay does not inherit the silence of a past partition") {
  inject("partition", 10);
  heal(60);
  report.peers = {{.id = "b", .silent_us = 55 * one_second}};
  CHECK(filtered_at(65).peers.at(0).silent_us == 55 * one_second);
  inject("delay", 50, 10 * one_second);
  CHECK(filtered_at(65).peers.at(0).silent_us == 5 * one_second);
  CHECK(filtered_at(65).peers.at(0).lost);
}

TEST_CASE("a symptom that began under a fault ends with it, unless it lasts or returns") {
  struct Row {
    const char* name;
    void (*occur)(health::MemberReport&);
    bool (*is_shown)(const health::MemberReport&);
  };

  const Row rows[] = {
      {"a recurring warning",
       [](auto& report) {
         report.warnings.resize(1);
         report.warnings[0].duration_us += 10 * one_second;
       },
       [](const auto& report) { return !report.warnings.empty(); }},
      {"a failing client",
       [](auto& report) { report.failures = {{.code = "no_quorum"}}; },
       [](const auto& report) { return !report.failures.empty(); }},
      {"slow requests",
       [](auto& report) { report.slow_periods = 5; },
       [](const auto& report) { return report.slow_periods > 0; }},
      {"lost packets",
       [](auto& report) { report.peers = {{.id = "b", .lossy_seconds = 9}}; },
       [](const auto& report) { return report.peers.at(0).lossy_seconds > 0; }},
  };
  for (const Row& row : rows) {
    for (const std::string kind : {"loss", "clients"}) {
      for (const bool is_older : {false, true}) {
        INFO(std::string(row.name), " with ", kind, ", older: ", is_older);
        ObservedMember member;
        if (is_older) {
          row.occur(member.report);
          member.filtered_at(5);
        }
        member.inject(kind, 10);
        row.occur(member.report);
        CHECK(row.is_shown(member.filtered_at(20)));
        member.heal(21);
        CHECK(row.is_shown(member.filtered_at(22)) == (is_older || kind == "clients"));
        CHECK(row.is_shown(member.filtered_at(30)) == (is_older || kind == "clients"));
        row.occur(member.report);
        CHECK(row.is_shown(member.filtered_at(100)));
      }
    }
  }
}

}  // namespace graftd::viz::eventlog
