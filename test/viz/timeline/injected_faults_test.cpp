#include "viz/timeline/injected_faults.hpp"

#include <doctest/doctest.h>

namespace graftd::viz::timeline {
namespace {

Observation injection_of(const std::string& kind, std::vector<std::string> members) {
  return {.body = Fault{.active = true, .id = kind, .kind = kind, .members = std::move(members)}};
}

}  // namespace

TEST_CASE("An announced fault explains only its own symptom, member and time") {
  using diagnosis::CauseCode;
  InjectedFaults faults;
  faults.observe(injection_of("pause", {"a"}));
  faults.observe(injection_of("delay", {}));
  const auto explained = [&](CauseCode cause, const char* member, std::int64_t from_us) {
    diagnosis::Finding finding{
        .cause = cause, .members = {member}, .episodes = {{from_us, from_us}}};
    faults.explain(finding);
    return finding;
  };
  CHECK(explained(CauseCode::peer_unreachable, "a", 0).explanation.ends_with("chaos pause."));
  CHECK(explained(CauseCode::peer_unreachable, "b", 0).explanation.empty());
  CHECK(explained(CauseCode::peer_unreachable, "a", 60'000'000).explanation.empty());
  CHECK(explained(CauseCode::network_partition, "b", 0).cause == CauseCode::slow_link);
}

TEST_CASE("A restart ends a kill and the member's own partition, but no kernel fault") {
  InjectedFaults faults;
  faults.observe(injection_of("kill", {"a"}));
  faults.observe(injection_of("isolate", {"a"}));
  Observation own = injection_of("partition", {"a"});
  own.member = "a";
  faults.observe(own);
  CHECK(faults.observe({.when = {1, 1}, .member = "b", .body = Started{}}).empty());
  const auto ends = faults.observe({.when = {1, 1}, .member = "a", .body = Started{}});
  REQUIRE(ends.size() == 2);
  CHECK(std::get<Fault>(ends[0].body).kind == "partition");
  CHECK(std::get<Fault>(ends[1].body).kind == "kill");
}

}  // namespace graftd::viz::timeline
