#pragma once

#include "viz/timeline/cluster.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// A sign, and what the members were after it.
struct ObservationRecord {
  Observation obs;
  MemberStates states;
};

// All signs of one incident: what it was, why and what it cost is read from them when it is told.
struct RawIncident {
  enum class Category : std::uint8_t {
    first_leader,  // the first leader that is known
    leader,        // it changed, or is missing
    followers,     // members were away
    membership,    // who belongs to the cluster has changed
    minor_event,   // anything else that is worth a line
  };

  static constexpr std::size_t records_max = 400;

  std::string id;
  Category category = Category::minor_event;
  TimeRange from;
  std::optional<TimeRange> to;                  // all is well again
  std::optional<KnownLeader> leader_before;     // who led when it began
  std::optional<KnownLeader> leader_after;      // who leads since
  std::optional<TimeRange> quorum_lost_at;      // since when too few were there
  std::optional<TimeRange> quorum_restored_at;  // since when there were enough again
  std::set<std::string> awaited;                // who is not back yet
  std::vector<std::string> members;             // whom it happened to
  std::vector<std::string> voters;              // when it began, or when too few were left
  MissingVoters missing;                        // of these, when too few were left
  MemberStates states_before;                   // before it
  std::vector<ObservationRecord> records;
  std::size_t omitted = 0;
  bool single_bootstrap = false;       // a beginning: one member founded it, and others joined
  bool quorum_lost_later = false;      // others went away, and then no majority was left
  bool election_unobserved = false;    // nobody whose log is there took part in electing `after`
  bool start_unknown = false;          // the leader was lost at some time before `from`
  bool reported_by_followers = false;  // they missed the leader, whose own log had not begun
};

// Of too many, the first are kept.
void append_record(RawIncident& raw, const ObservationRecord& record);
// Until when a sign tells of something.
std::int64_t end_time_us(const Observation& obs);

}  // namespace graftd::viz::timeline
