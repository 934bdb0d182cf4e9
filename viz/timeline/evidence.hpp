#pragma once

#include "viz/timeline/activity.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

// What the signs of an incident say of a member: the causes (cause.cpp) are judged by it.

namespace graftd::viz::timeline {

// What there is to judge by: the signs of an incident, and when it was over for the others.
struct CauseInput {
  const RawIncident& raw;
  const std::string& member;
  const Cluster& cluster;
  const ActivityTracker& activity;
  std::int64_t from_us = 0;
  std::int64_t until_us = 0;  // another leads, or it is back
};

// The first sign with such a body for which `fits` holds.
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

template <class Body, class Predicate>
const Observation* find_first_by_member(const CauseInput& input, Predicate matches) {
  return find_first<Body>(input, [&](const Observation& obs, const Body& body) {
    return obs.member == input.member && matches(obs, body);
  });
}

template <class Predicate>
const Observation* find_fault(const CauseInput& input, Predicate matches) {
  return find_first<Fault>(input, [&](const Observation& obs, const Fault& fault) {
    const bool is_target =
        std::find(fault.members.begin(), fault.members.end(), input.member) != fault.members.end();
    return fault.active && matches(fault) && is_target && obs.when.from_us <= input.until_us;
  });
}

// Somebody began anew when the incident began, and nobody had lost it before.
const Observation* find_unlogged_exit(const RawIncident& raw, std::string_view member = {});
// Who lost the connection with it: of a process that ended, all do at once.
std::vector<std::string> lost_connection_evidence(const CauseInput& input);
const Observation* find_restart(const CauseInput& input);
// Its process was still there when another one had taken over.
bool exited_after_failover(const CauseInput& input);
// Somebody missed it and asked for votes, and it answered. Its own words may be missing: what it
// has to tell waits for its disk.
const Observation* find_vote_reply(const CauseInput& input);
// Another was elected while those that were missing had not begun anew: so there was a majority,
// and more members vote than anybody has told yet. That is so for a moment after each that joins.
bool was_elected_without_missing(const CauseInput& input);
// The leader heard too few, and gave up by itself.
const Observation* find_step_down(const CauseInput& input);
// Whether the member said anything of interest between the two.
bool was_active_between(const CauseInput& input, std::int64_t from_us, std::int64_t to_us);
// A disk at that time, as its node says itself: what a process knows ends with it. `space`: "none"
// when it can store nothing, "" when it may also be short of it.
bool is_disk_full(const CauseInput& input,
                  const std::string& member,
                  std::int64_t at_us,
                  std::string_view space = "");
// Whether enough of the others were there to follow the member.
bool was_quorum_available(const CauseInput& input, std::int64_t at_us);

}  // namespace graftd::viz::timeline
