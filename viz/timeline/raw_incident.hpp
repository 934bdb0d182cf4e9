#pragma once

#include "viz/timeline/cluster.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// An observation together with the state of every member just after the observation was applied.
struct ObservationRecord {
  Observation obs;
  MemberStates states;
};

// The observations and key times of one incident, as collected by IncidentDetector.
// render_incident() derives the cause, the impact and the text from them.
struct RawIncident {
  // The type of the incident, which selects how it is analyzed and rendered.
  enum class Category : std::uint8_t {
    first_leader,  // The first known leader was elected or bootstrapped the cluster.
    leader,        // The leader was lost or replaced.
    followers,     // Members other than the leader were unavailable.
    membership,    // Members were added, promoted or removed.
    minor_event,   // A standalone event, such as a snapshot installation.
  };

  // The maximum number of observations stored per incident. Later ones are dropped.
  static constexpr std::size_t records_max = 400;

  std::string id;  // The evidence reference of the observation that began the incident.
  Category category = Category::minor_event;
  TimeRange from;                               // The start, as bounds on one instant.
  std::optional<TimeRange> to;                  // The end; nullopt while the incident is open.
  std::optional<KnownLeader> leader_before;     // The last known leader when it began.
  std::optional<KnownLeader> leader_after;      // The leader afterward, once there is one.
  std::optional<TimeRange> quorum_lost_at;      // Set if the quorum was lost.
  std::optional<TimeRange> quorum_restored_at;  // Set once a lost quorum is available again.
  std::set<std::string> awaited;                // The members that have not recovered yet.
  std::vector<std::string> members;             // The affected members.
  std::vector<std::string> voters;              // The voters at the start or at quorum loss.
  MissingVoters missing;                        // The unavailable voters, if quorum was lost.
  MemberStates states_before;                   // The member states just before the incident.
  std::vector<ObservationRecord> records;
  bool single_bootstrap = false;     // For first_leader: the cluster began with one voter.
  bool interrupted = false;          // The leader or the quorum was lost while it was open.
  bool election_unobserved = false;  // No available log shows the election of `leader_after`.
  std::optional<TimeRange> leader_resumed_at{};  // Set if the same leader continued in its term.
};

// Appends `record` to the incident `raw`, unless it already holds RawIncident::records_max.
void append_record(RawIncident& raw, const ObservationRecord& record);
// Returns the latest time that `obs` covers, in microseconds since the Unix epoch: its timestamp,
// plus the duration for a slow disk write or a pause.
std::int64_t end_time_us(const Observation& obs);

}  // namespace graftd::viz::timeline
