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

// Takes signs in the order of time and puts those together that belong to one incident. A value:
// whoever wants to know what the last signs come to goes on with a copy.
//
// It tells of one cluster: of the one that most servers speak in, where some have founded another,
// or all began anew with nothing.
class IncidentDetector {
 public:
  explicit IncidentDetector(std::size_t members_max) : cluster_(members_max) {}

  void observe(Observation obs);
  // Nobody has said anything of interest until then.
  void advance(std::int64_t now_us);
  // What ends by itself until then, at its own time.
  void advance_to_resumes(std::int64_t until_us);

  const Cluster& cluster() const { return cluster_; }

  const std::deque<LeadershipPeriod>& leadership_periods() const { return periods_; }

  // In the order in which they began.
  const std::vector<RawIncident>& incidents() const { return incidents_; }

  // Takes out those that were over before this time: nothing changes them any more.
  std::vector<RawIncident> extract_finished(std::int64_t before_us);
  void erase_member(std::size_t slot);

 private:
  // What was said so long before an incident may belong to it.
  static constexpr std::int64_t recent_window_us = 20'000'000;
  static constexpr std::size_t recent_max = 512;
  static constexpr std::size_t faults_max = 64;
  static constexpr std::size_t periods_max = 400;
  // Beyond, those that are over can not change any more; beyond twice as many, the oldest one is
  // forgotten.
  static constexpr std::size_t incidents_max = 64;
  // Beyond, the one that was heard of longest ago is forgotten.
  static constexpr std::size_t other_clusters_max = 4;

  // What was before a sign, to be compared with what is after it.
  struct PriorState {
    MemberStates states;
    std::optional<KnownLeader> known_leader;
    bool has_leader = false;
    std::vector<std::string> unavailable;
    ContactLoss loss;  // of the leader, if this sign tells of it
  };

  struct FaultRecord {
    ObservationRecord start;
    std::optional<ObservationRecord> end;
  };

  // Another cluster of the same servers: its terms and entries say nothing of this one.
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
  bool is_leader_only_discovered(const Observation& obs) const;
  bool is_election_unobserved(const Observation& obs) const;
  bool attach_to_outage(const Observation& obs);
  void on_leader_lost(const PriorState& before, const KnownLeader& leader);
  void on_member_unavailable(const PriorState& before,
                             const Observation& obs,
                             const std::string& name);
  void update_quorum(const TimeRange& when);
  void close_recovered(const TimeRange& when);
  void reclassify(RawIncident& raw) const;
  void start_leadership(const KnownLeader& known_leader);
  void end_leadership(const TimeRange& when);
  void on_membership_change(const PriorState& before,
                            const ObservationRecord& record,
                            const MembershipChanged& change);
  void record_minor_event(const PriorState& before, const ObservationRecord& record);
  void on_quota_alarm(const PriorState& before,
                      const ObservationRecord& record,
                      const QuotaAlarm& alarm);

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
  std::deque<OtherCluster> other_clusters_;  // the last one was heard of last
  std::deque<ObservationRecord> recent_;
  MemberStates states_before_recent_;  // before all of them
  std::vector<FaultRecord> faults_;
  std::deque<LeadershipPeriod> periods_;  // the last one goes on while its end is 0
  std::vector<RawIncident> incidents_;
  std::int64_t now_us_ = 0;
};

}  // namespace graftd::viz::timeline
