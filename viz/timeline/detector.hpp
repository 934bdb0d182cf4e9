#pragma once

#include "viz/timeline/cluster.hpp"
#include "viz/timeline/raw_incident.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// Groups observations into incidents. The detector applies each observation to a Cluster model and
// compares the state before and after. A RawIncident opens when the leader or another member is
// lost and closes when all affected members have recovered. Observations must arrive in time order.
// The detector is copyable, so a caller can apply provisional observations to a copy.
//
// The same servers can belong to several clusters, for example after a second bootstrap or after
// all data was wiped. The detector reports on the cluster that has the most reporting members.
class IncidentDetector {
 public:
  // Creates a detector that tracks at most `members_max` members and ignores any others.
  explicit IncidentDetector(std::size_t members_max) : cluster_(members_max) {}

  // Processes the next observation in time order, which may open, extend or close incidents.
  void observe(Observation obs);
  // Advances the detector's time to `now_us` (microseconds since the Unix epoch) without a new
  // observation. Timeouts may open or close incidents. The time never moves backward.
  void advance(std::int64_t now_us);
  // Ends the pauses of member processes (such as SIGSTOP) that are known to be over by `until_us`.
  // Calls advance() with the end time of each pause, so that the pause's incident closes at exactly
  // that time. The detector's time stops at the last such end, not at `until_us`.
  void advance_to_resumes(std::int64_t until_us);

  // Returns the model of the cluster that is being reported on, as of the last observation.
  const Cluster& cluster() const { return cluster_; }

  // Returns the most recent periods of leadership, oldest first, without entries for the leaderless
  // gaps. The last period has a `to_us` of 0 while it lasts.
  const std::deque<LeadershipPeriod>& leadership_periods() const { return periods_; }

  // Returns the open incidents and the closed ones that extract_finished() has not removed yet, in
  // the order in which they were opened.
  const std::vector<RawIncident>& incidents() const { return incidents_; }

  // Removes and returns the incidents that ended before `before_us`. If more than 64 incidents are
  // held, also removes and returns the oldest closed ones that ended later, to get back to 64. Open
  // incidents are never extracted.
  std::vector<RawIncident> extract_finished(std::int64_t before_us);
  // Removes the member at index `slot` of cluster().members() from the model and from all stored
  // member states, to make room for a new member. Later slots shift down by one.
  void erase_member(std::size_t slot);

 private:
  // Observations are kept this long, because an incident can start before it is detected.
  static constexpr std::int64_t recent_window_us = 20'000'000;
  static constexpr std::size_t recent_max = 512;
  static constexpr std::size_t faults_max = 64;
  static constexpr std::size_t periods_max = 400;
  // Above this count, closed incidents are extracted early. At twice this count, the oldest
  // incident is dropped.
  static constexpr std::size_t incidents_max = 64;
  // Above this count, the least recently observed cluster is dropped.
  static constexpr std::size_t other_clusters_max = 4;

  // The cluster state before an observation, for comparison with the state after it.
  struct PriorState {
    MemberStates states;
    std::optional<KnownLeader> known_leader;
    bool has_leader = false;
    std::vector<std::string> unavailable;
    ContactLoss loss;  // When the leader was lost, in case this observation reveals a loss.
  };

  // The start of a fault and, once it is over, its end.
  struct FaultRecord {
    ObservationRecord start;
    std::optional<ObservationRecord> end;
  };

  // Another cluster on the same servers. Its terms and entries are unrelated to those of cluster_.
  struct OtherCluster {
    std::string cluster_id;
    Cluster cluster;
    std::deque<ObservationRecord> recent;
  };

  bool route_to_other_cluster(const Observation& obs);
  void leave_other_clusters(const Observation& obs);
  OtherCluster& find_or_add_cluster(const std::string& cluster_id);
  bool is_preferred(const Cluster& other, std::size_t extra_members) const;
  void choose_cluster(const TimeRange& when);
  void switch_to(OtherCluster& other, const TimeRange& when);
  void align_slots();

  PriorState capture_state(const Observation& obs) const;
  void detect_changes(const PriorState& before, const Observation& obs);
  void add_recent(const ObservationRecord& record);
  void record_fault(const ObservationRecord& record, const Fault& fault);
  void assign(const ObservationRecord& record);
  void assign_to_latest(const ObservationRecord& record);
  bool is_relevant(const RawIncident& raw, const Observation& obs) const;

  void on_first_leader(const PriorState& before, const Observation& obs);
  bool is_initial_election(const Observation& obs) const;
  void on_new_leader(const PriorState& before, const Observation& obs);
  bool is_election_unobserved(const Observation& obs) const;
  void on_leader_lost(const PriorState& before, const KnownLeader& leader);
  void on_member_unavailable(const PriorState& before,
                             const Observation& obs,
                             const std::string& name);
  bool end_partition_at_exit(const PriorState& before,
                             const Observation& obs,
                             const std::string& name);
  void update_quorum(const TimeRange& when);
  void close_recovered(const TimeRange& when);
  void start_leadership(const KnownLeader& known_leader);
  void end_leadership(const TimeRange& when);
  void on_membership_change(const PriorState& before,
                            const ObservationRecord& record,
                            const MembershipChanged& change);
  void record_minor_event(const PriorState& before, const ObservationRecord& record);

  RawIncident& open_incident(RawIncident::Category category,
                             const PriorState& before,
                             const ContactLoss& first);
  RawIncident* find_leaderless_incident();
  RawIncident* reopen_leader_incident(const std::string& leader, std::int64_t since_us);
  RawIncident* find_follower_incident(std::int64_t since_us);
  ContactLoss earliest_leader_loss(const Observation& obs) const;
  bool is_recovered(const std::string& name) const;
  std::vector<std::string> unavailable_members() const;

  Cluster cluster_;
  std::string cluster_id_;
  std::deque<OtherCluster> other_clusters_;  // Most recently observed last.
  std::deque<ObservationRecord> recent_;
  MemberStates states_before_recent_;  // The states before the first record of recent_.
  std::vector<FaultRecord> faults_;
  std::deque<LeadershipPeriod> periods_;  // The last period is open while its `to_us` is 0.
  std::vector<RawIncident> incidents_;
  std::int64_t now_us_ = 0;
};

}  // namespace graftd::viz::timeline
