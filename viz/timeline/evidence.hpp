#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// Queries over the observations of an incident, used by the rules in cause.cpp. Returned pointers
// point into the records of the incident.

namespace graftd::viz::timeline {

// The input of root-cause analysis: an incident, the member to diagnose, and the time window to
// examine. Times are in microseconds since the Unix epoch.
struct CauseInput {
  const RawIncident& raw;
  const std::string& member;
  const Cluster& cluster;
  const ActivityTracker& activity;
  std::int64_t from_us = 0;  // The start of the incident.
  // When another leader took over or the incident ended; far in the future if neither has happened.
  std::int64_t until_us = 0;
};

// Returns the first observation of the incident that has a body of type `Body` and satisfies
// `matches(observation, body)`, or null if there is none.
template <class Body, class Predicate>
const Observation* find_first(const CauseInput& input, Predicate matches) {
  for (const ObservationRecord& record : input.raw.records) {
    const auto* body = std::get_if<Body>(&record.obs.body);
    if (body != nullptr && matches(record.obs, *body)) {
      return &record.obs;
    }
  }
  return nullptr;
}

// Returns the first observation that `input.member` reported in the incident with a body of type
// `Body` that satisfies `matches(observation, body)`, or null if there is none.
template <class Body, class Predicate>
const Observation* find_first_by_member(const CauseInput& input, Predicate matches) {
  return find_first<Body>(input, [&](const Observation& obs, const Body& body) {
    return obs.member == input.member && matches(obs, body);
  });
}

// Returns the observation that begins the first Fault (such as an injected kill or partition) that
// targets `input.member`, began by `input.until_us` and satisfies `matches(fault)`. Returns null if
// there is none.
template <class Predicate>
const Observation* find_fault(const CauseInput& input, Predicate matches) {
  return find_first<Fault>(input, [&](const Observation& obs, const Fault& fault) {
    const bool is_target =
        std::find(fault.members.begin(), fault.members.end(), input.member) != fault.members.end();
    return fault.active && matches(fault) && is_target && obs.when.from_us <= input.until_us;
  });
}

// Returns the Exited observation of `member` at the very start of the incident `raw` if that exit
// was not logged but inferred from its appearance in another cluster; otherwise returns null. The
// true start of such an outage is unknown. An empty `member` matches any member.
const Observation* find_unlogged_exit(const RawIncident& raw, std::string_view member = {});
// Returns the Observation::evidence of one report from each peer that lost its connection to
// `input.member` by `input.until_us`, other than by a timeout. Such losses suggest that the
// member's process exited, which all its peers notice at once.
std::vector<std::string> lost_connection_evidence(const CauseInput& input);
// Returns the first start of the process of `input.member` since the incident began, or null if
// there is none.
const Observation* find_restart(const CauseInput& input);
// Returns true if the process of `input.member`, the old leader, exited only after another leader
// had taken over, so that the exit did not cause the failover. The evidence is that a peer's
// connection to it broke after the takeover and before its restart.
bool exited_after_failover(const CauseInput& input);
// Returns a peer's report that `input.member` answered a vote request during the incident, or null
// if there is none. The reply proves that the member was running, even if a stalled disk held back
// its own events.
const Observation* find_vote_reply(const CauseInput& input);
// Returns true if an apparent loss of quorum is disproved by an election: a member other than
// `input.member` became leader while the supposedly needed voters (RawIncident::missing) were all
// still down. This happens when the cluster has more voters than were reported, as it briefly does
// after a member joins.
bool was_elected_without_missing(const CauseInput& input);
// Returns the observation in which `input.member` stepped down as leader because it could not reach
// a quorum, or null if there is none.
const Observation* find_step_down(const CauseInput& input);
// Returns true if the incident holds an observation from `input.member` strictly between `from_us`
// and `to_us`. Routine events, which only prove that a member is running, are not stored in
// incidents and so do not count.
bool was_active_between(const CauseInput& input, std::int64_t from_us, std::int64_t to_us);
// Returns true if, by its own reports in the incident, `member` had a fault of `kind` at `at_us`. A
// restart clears the fault. Unless `detail` is empty, it must equal Fault::detail.
bool had_fault(const CauseInput& input,
               const std::string& member,
               std::int64_t at_us,
               std::string_view kind,
               std::string_view detail = "");
// Returns true if a majority of the incident's voters was available at `at_us`. `input.member`, the
// member being diagnosed, always counts as available.
bool was_quorum_available(const CauseInput& input, std::int64_t at_us);
// Returns true if the process of `input.member` still produced output after a peer reported the
// lost connection `loss`, without an exit or a start in between.
bool kept_running_after(const CauseInput& input, const Observation& loss);
// Returns a peer's first report, by `input.until_us`, that a connection to `input.member` timed
// out, or null if there is none. The report shows that the peer was running.
const Observation* find_peer_timeout(const CauseInput& input);
// Returns true if there is evidence that the peers were running while `input.member`, the leader,
// could not reach them and reported `step_down`. The absence of a reported failure is not evidence.
bool were_peers_running(const CauseInput& input, const Observation& step_down);

}  // namespace graftd::viz::timeline
