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

// Somebody is not heard any more, since then, as this event proves.
struct ContactLoss {
  TimeRange when;
  std::string evidence;
  Connection::Loss kind = Connection::Loss::other;
  // Of a node of graftd that hears no leader: when it said so last. It says so again and again, and
  // nothing when the leader is back. 0: others say when it is.
  std::int64_t last_reported_us = 0;
  bool was_up = false;         // there was a connection until then
  bool start_unknown = false;  // it was lost at some time before
};

struct MemberInfo {
  std::string name;
  bool in_cluster = true;  // to the cluster, as far as anybody has told
  bool is_voter = true;
  bool removed = false;   // whom it does not hear since then says nothing
  bool has_log = false;   // its own log is there, so what it does not say means something
  bool seen = false;      // it was there once: who has never been cannot go away
  bool down = false;      // its process is gone
  bool silent = false;    // nothing comes from it any more, and that is not usual
  bool isolated = false;  // it has heard no leader for long, though others hear one
  MemberState::Role role = MemberState::Role::unknown;
  std::uint64_t term = 0;
  std::string following;
  bool has_followed = false;  // somebody, since it began
  std::optional<ContactLoss> leader_loss;
  std::map<std::string, ContactLoss> unreachable_from;
  // Faults in force, by their ids.
  std::set<std::string> partition_faults;
  std::set<std::string> pause_faults;
  std::int64_t up_since_us = 0;      // since when it has been there
  std::int64_t exited_us = 0;        // when it said farewell; 0: not since its last start
  std::int64_t paused_until_us = 0;  // it stands still until then, as its log shows
};

struct KnownLeader {
  std::string leader;
  std::uint64_t term = 0;
  TimeRange since;
  std::string evidence;
};

// Voters that are away, as far as anybody can tell.
struct MissingVoters {
  std::vector<std::string> names;
  bool all_down = true;
  bool all_partitioned = true;
  bool all_paused = true;
};

// What the members are at a moment, as their signs add up. Signs come in the order of time.
class Cluster {
 public:
  explicit Cluster(std::size_t members_max) : members_max_(members_max) {}

  // Fills in who is new and who is gone, where a sign only says who belongs, and who leads, where
  // it only says that somebody does.
  void fill_in(Observation& obs) const;
  void observe(const Observation& obs);
  // Another one of the same servers. None belongs to it yet.
  Cluster empty_copy() const;
  // Whom only that one knows gets the same place here, without belonging to it.
  void align_slots_with(const Cluster& other);
  // Who has heard no leader for long, although there is one, is cut off.
  void advance(std::int64_t now_us);
  // Makes room. Only who is absent can be forgotten.
  void erase_member(std::size_t slot);

  const std::vector<MemberInfo>& members() const { return members_; }

  const MemberInfo* find(std::string_view name) const;

  // The last leader that is known, whether it still serves or not.
  const std::optional<KnownLeader>& known_leader() const { return known_leader_; }

  bool is_unavailable(const MemberInfo& member) const;
  // Its process runs, and says so itself.
  static bool is_reporting(const MemberInfo& member);
  std::size_t reporting_count() const;
  // Whether the last leader still takes itself for one and can be heard.
  bool has_leader() const;
  std::size_t voter_count() const;
  std::vector<std::string> voter_names() const;
  MissingVoters missing_voters() const;
  bool has_quorum() const;
  MemberStates states() const;

  // What happened was read out of logs for people. Some may be missing.
  bool is_inferred() const { return inferred_; }

  // Enough members tell: what none of them says did not happen.
  bool has_enough_logs() const;
  // When a member that stood still goes on, which no sign has to say.
  std::optional<std::int64_t> next_resume_us() const;

 private:
  static constexpr std::size_t faults_max = 16;

  void fill_in(MembershipChanged& change) const;
  void update(const Observation& obs);
  static bool is_trailing_output(const MemberInfo& member, const Observation& obs);
  MemberInfo* find_mutable(std::string_view name);
  MemberInfo* find_or_add(const std::string& name);
  void record_leader(const Observation& obs, const std::string& leader, std::uint64_t term);
  bool is_deposed(const MemberInfo& member) const;
  MemberState state_of(const MemberInfo& member) const;
  bool can_observe(const MemberInfo& member) const;
  bool is_unreachable(const MemberInfo& member) const;
  bool is_lost_by_followers(const MemberInfo& leader) const;
  bool is_observable(const MemberInfo& member) const;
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
  // Who belongs and who votes, as far as anybody has told.
  std::set<std::string> known_members_;
  std::set<std::string> known_voters_;
  std::uint64_t config_index_ = 0;
  bool inferred_ = false;
  bool has_seen_start_ = false;  // somebody was seen to start
};

// Whether a fault cuts its members off, or stops them; by its name.
bool is_partition(const Fault& fault);
bool is_pause(const Fault& fault);
bool is_kill(const Fault& fault);

}  // namespace graftd::viz::timeline
