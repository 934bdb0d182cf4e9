#pragma once

#include "viz/health/timeline/observation_log.hpp"
#include "viz/health/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::timeline {

// One member's time as the leader of one term. The pointers lead into the ObservationLog.
struct Leadership {
  std::string cluster_id;
  std::string leader;
  std::uint64_t term = 0;
  Mark begin;
  std::size_t voter_count = 0;            // When it began; 0 if unknown.
  const Observation* election = nullptr;  // The leader's own report of its victory.
  const Observation* transfer = nullptr;  // The start of a transfer that was not aborted.
  // The leader's step-down, exit or restart. It can follow the election of the next leader.
  const Observation* end = nullptr;
  // The candidacies since the previous leader began, up to and including those of `term`.
  std::vector<const Observation*> candidacies{};
};

struct MemberChange {
  enum class Kind : std::uint8_t { added, promoted, removed };
  Mark mark;
  std::string member;
  Kind kind = Kind::added;
};

// The leaders, members and roles that the observations of a log show. Valid until that log changes.
//
// The history includes earlier clusters on the same servers, but not another cluster that exists
// beside the current one.
class RaftHistory {
 public:
  // Lists the leaders and changes from `from_us` on, and knows the members from earlier too.
  RaftHistory(const ObservationLog& log, std::int64_t from_us);

  // These return their items oldest first.
  const std::vector<Leadership>& leaderships() const { return leaderships_; }

  const std::vector<MemberChange>& member_changes() const { return member_changes_; }

  // Returns the starts of members that had run before.
  const std::vector<const Observation*>& restarts() const { return restarts_; }

  // Returns the names of all members, in the order of their appearance.
  const std::vector<std::string>& members() const { return members_; }

  // Returns the leadership that began last by `at_us`, even if it has ended, or null.
  const Leadership* leadership_at(std::int64_t at_us) const;
  // Return the adjacent leadership in the same cluster, or null.
  const Leadership* predecessor(const Leadership& leadership) const;
  const Leadership* successor(const Leadership& leadership) const;

  // Returns the role and term of `member` at `at_us`, without a standing.
  MemberState role_at(const std::string& member, std::int64_t at_us) const;

 private:
  // The state of one cluster after the observations so far.
  struct Cluster {
    std::optional<std::size_t> leadership;  // The index of its latest one.
    std::vector<const Observation*> candidacies;
    MembershipChanged configuration;  // Without voters while it is unknown.
  };

  void apply(const Observation& observation, const Started& started);
  void apply(const Observation& observation, const Exited& exited);
  void apply(const Observation& observation, const RoleChanged& change);
  void apply(const Observation& observation, const Following& following);
  void apply(const Observation& observation, const LeadershipTransfer& transfer);
  void apply(const Observation& observation, const MembershipChanged& change);

  void apply(const Observation&, const auto&) {}

  Leadership* record_leader(const Observation& observation, const std::string& leader, Mark begin);
  void end_leadership(const Observation& observation);
  void record_role(const std::string& member, std::int64_t at_us, Role role, std::uint64_t term);
  void record_change(const Mark& mark, const std::string& member, MemberChange::Kind kind);

  std::map<std::string, Cluster> clusters_;
  std::vector<Leadership> leaderships_;
  std::vector<MemberChange> member_changes_;
  std::vector<const Observation*> restarts_;
  std::vector<std::string> members_;
  std::map<std::string, std::vector<std::pair<std::int64_t, MemberState>>> roles_;
};

}  // namespace graftd::viz::timeline
