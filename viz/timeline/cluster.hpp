#pragma once

#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::timeline {

inline bool contains_name(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

// Records that a member lost contact with the leader or with a peer: when, how, and which event
// proves it.
struct ContactLoss {
  TimeRange when;
  std::string evidence;  // The Observation::evidence reference of the report.
  Connection::Loss kind = Connection::Loss::other;
  // When a graftd node last reported having no leader. A node repeats that report while it has none
  // and may just stop when the leader is back, so the loss expires if it is not renewed.
  std::int64_t last_reported_us = 0;
  std::int64_t noticed_us = 0;  // When the election timeout that began at `when` expired.
};

// The state of one member as reconstructed by Cluster from the observations so far. Times are in
// microseconds since the Unix epoch.
struct MemberInfo {
  std::string name;
  bool in_cluster = true;  // Belongs to the current configuration, as far as is known.
  bool is_voter = true;
  bool removed = false;    // Was removed; its reports of lost contact are ignored.
  bool has_log = false;    // Its own events are part of the input.
  bool seen = false;       // Is known to have run. Only such a member can become unavailable.
  bool down = false;       // Its process has exited or was killed.
  bool shut_down = false;  // Its last exit was requested.
  // Kept running after a peer's connection to it was refused or reset, so that such errors do not
  // show an exit. Cleared when its peers reach it again.
  bool outlived_loss = false;
  bool silent = false;    // Emits no events, and a member has confirmed its absence.
  bool isolated = false;  // Has had no leader for over 1.5 s although the cluster has one.
  MemberState::Role role = MemberState::Role::unknown;
  std::uint64_t term = 0;
  std::string following;      // The leader that it follows (itself if it leads); empty if none.
  bool has_followed = false;  // Has followed a leader since its last start.
  std::optional<ContactLoss> leader_loss;  // Set while the member has no contact with a leader.
  // The peers that have lost their connection to this member, by the name of the peer.
  std::map<std::string, ContactLoss> unreachable_from;
  std::set<std::string> partition_faults;  // The IDs of the active injected partitions.
  std::set<std::string> pause_faults;      // The IDs of the active injected pauses.
  std::int64_t up_since_us = 0;            // When it was first seen or last became available again.
  std::int64_t exited_us = 0;        // When it logged its exit; 0 if not since its last start.
  std::int64_t paused_until_us = 0;  // The end of a pause that its log reports; 0 if not paused.
};

// A member that is known to have been the leader in `term`.
struct KnownLeader {
  std::string leader;
  std::uint64_t term = 0;
  TimeRange since;       // When the leadership began, or was first observed.
  std::string evidence;  // The Observation::evidence reference that shows the leadership.
};

// The voters that are known to be unavailable, and whether they all are for the same reason. The
// flags are all true if `names` is empty.
struct MissingVoters {
  std::vector<std::string> names;
  bool all_down = true;         // The processes of all of them are gone.
  bool all_shut_down = true;    // All of them exited on request.
  bool all_partitioned = true;  // All of them are under an injected partition.
  bool all_paused = true;       // All of them are paused.
  // How many of them are running, and count as missing only because they have not reported a leader
  // or been reached since an earlier failure.
  std::size_t presumed = 0;
};

// A model of one Raft cluster, reconstructed from observations: the membership, the leader, and the
// role and availability of each member. Observations must be applied in time order.
//
// A member's slot is its index in members() and in every MemberStates vector. A removed member
// keeps its slot until erase_member() is called.
class Cluster {
 public:
  // Creates an empty model that tracks at most `members_max` members and ignores any others.
  explicit Cluster(std::size_t members_max) : members_max_(members_max) {}

  // Adds details to `obs` that only the model knows; call it before observe(). If a
  // MembershipChanged lists only the new configuration, derives its added, promoted and removed
  // members. Turns a LeaderContact into a Following if the leader of that term is known.
  void fill_in(Observation& obs) const;
  // Updates the model with the next observation, adding any member that is not known yet.
  void observe(const Observation& obs);
  // Returns a model for a different cluster on the same servers. The copy lists the same servers in
  // the same order in members(), but none of them belongs to it yet, and it has no leader.
  Cluster empty_copy() const;
  // Makes each index (slot) in members() denote the same server as in other.members(), by appending
  // the servers that only `other` lists. They are marked as not in this cluster. Requires: the
  // servers that both models list are in the same order.
  void align_slots_with(const Cluster& other);
  // Applies the state changes that only depend on the time `now_us`: ends pauses that are over,
  // expires old reports of a lost leader, and marks a member as isolated if it has had no leader
  // for 1.5 s although the cluster has one.
  void advance(std::int64_t now_us);
  // Removes members()[slot] to make room for a new member; later slots shift down by one. Intended
  // only for a member that is not in the cluster.
  void erase_member(std::size_t slot);

  // Returns all tracked members, including those that are not in the cluster. A member's index here
  // (its slot) is also its index in every MemberStates vector.
  const std::vector<MemberInfo>& members() const { return members_; }

  // Returns the member called `name`, or null if it is not tracked. The pointer is valid until the
  // model is modified.
  const MemberInfo* find(std::string_view name) const;

  // Returns the leader of the highest term known to have had one, even if that member has since
  // failed or stepped down. Returns nullopt if no leader has been observed.
  const std::optional<KnownLeader>& known_leader() const { return known_leader_; }

  // Returns true if `member` is out of service: it is down, has stopped emitting events, is paused,
  // is cut off from its peers, or still acts as the leader of an old term. Returns false for a
  // member that is outside the cluster or has never run.
  bool is_unavailable(const MemberInfo& member) const;
  // Returns true if `member` is in the cluster and is still supplying its own events:
  // it has supplied some, and has neither exited nor unexpectedly stopped emitting them.
  static bool is_reporting(const MemberInfo& member);
  // Returns the number of cluster members that are still supplying their own events;
  // see is_reporting().
  std::size_t reporting_count() const;
  // Returns true if the last known leader is available and still acts as the leader. If its own log
  // is missing, it counts as the leader until its followers report that they have lost it.
  bool has_leader() const;
  // Returns the number of voters in the current configuration, available or not.
  std::size_t voter_count() const;
  // Returns the names of the voters in the current configuration, available or not.
  std::vector<std::string> voter_names() const;
  // Returns the voters that are unavailable.
  MissingVoters missing_voters() const;
  // Returns true if a majority of the voters is available.
  bool has_quorum() const;
  // Returns the current role, term and availability of each member, in the order of members().
  MemberStates states() const;

  // Returns the earliest time at which advance() will end a member's pause, or nullopt if no pause
  // with a known end is in progress. No observation marks the end of such a pause.
  std::optional<std::int64_t> next_resume_us() const;

 private:
  static constexpr std::size_t faults_max = 16;  // Per member and kind of fault.

  void fill_in(MembershipChanged& change) const;
  void update(const Observation& obs);
  static bool is_trailing_output(const MemberInfo& member, const Observation& obs);
  MemberInfo* find_mutable(std::string_view name);
  MemberInfo* find_or_add(const std::string& name);
  void record_leader(const Observation& obs, const std::string& leader, std::uint64_t term);
  bool is_deposed(const MemberInfo& member) const;
  MemberState state_of(const MemberInfo& member) const;
  bool can_observe(const MemberInfo& member) const;
  bool is_lost_by_followers(const MemberInfo& leader) const;
  std::int64_t resume_us(const MemberInfo& member) const;

  void on(const Observation& obs, MemberInfo& member, const Started& started);
  void on(const Observation& obs, MemberInfo& member, const Exited& exited);
  void on(const Observation& obs, MemberInfo& member, const RoleChanged& change);
  void on(const Observation& obs, MemberInfo& member, const Following& following);
  void on(const Observation& obs, MemberInfo& member, const Paused& paused);

  template <class Body>
  void on(const Observation&, MemberInfo&, const Body&) {}

  void on_connection(const Observation& obs, const Connection& connection);
  void on_fault(const Fault& fault);
  void on_membership_change(const MembershipChanged& change);

  std::size_t members_max_;
  std::vector<MemberInfo> members_;
  std::optional<KnownLeader> known_leader_;
  // The last reported configuration. A set is empty while it is unknown.
  std::set<std::string> known_members_;
  std::set<std::string> known_voters_;
  std::uint64_t config_index_ = 0;  // The log index of the newest applied membership change.
};

// The last event of a process may seem to follow its exit, as its peers saw it, by this much.
inline constexpr std::int64_t last_output_us = 50 * ms;
// Returns true if `state` is down, unreachable, partitioned or paused.
bool is_unavailable(const MemberState& state);

// Returns true if the injected `fault` cuts one member off from all its peers. Returns false for a
// fault that cuts only the link between two members.
bool is_partition(const Fault& fault);
// Returns true if the injected `fault` suspends the processes of its members.
bool is_pause(const Fault& fault);
// Returns true if the injected `fault` kills the processes of its members.
bool is_kill(const Fault& fault);

}  // namespace graftd::viz::timeline
