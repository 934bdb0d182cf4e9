#pragma once

#include "viz/health/timeline/observation.hpp"

#include <boost/range/iterator_range_core.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::timeline {

// Keeps the latest observations in the order of their times, without those that repeat what a
// member has already said. Each member's observations must arrive in order, but may be late.
class ObservationLog {
 public:
  static constexpr std::size_t observations_max = 5000;

  using Range = boost::iterator_range<std::deque<Observation>::const_iterator>;

  void add(Observation observation);
  // Records that one event of the EventGap with the evidence `gap` has arrived after all.
  void add_late_event(const std::string& gap);

  const std::deque<Observation>& all() const { return observations_; }

  // Returns the observations from `from_us` to `to_us`, inclusive.
  Range between(std::int64_t from_us, std::int64_t to_us) const;

  // Returns the observations up to `to_us` that stay relevant however many elections follow:
  // starts, stalls, impairments, changes of membership, and the first one of each member.
  Range landmarks_until(std::int64_t to_us) const;

  // Returns the landmarks before `at_us`, and the last role of each member that has reported none
  // since, oldest first. They show the state of the cluster at that time.
  std::vector<const Observation*> context_before(std::int64_t at_us) const;

  // Returns when the `count`th newest leader reported its election, or 0 if there were fewer.
  std::int64_t election_us(std::size_t count) const;

  // Returns the newest InvariantViolated, if there was any.
  const std::optional<Observation>& last_violation() const { return last_violation_; }

  // Returns the first observation of `member` in that interval with a body of type `Kind`, or null.
  template <class Kind>
  const Observation* find(const std::string& member,
                          std::int64_t from_us,
                          std::int64_t to_us) const {
    for (const Observation& observation : between(from_us, to_us)) {
      if (observation.member == member && std::holds_alternative<Kind>(observation.body)) {
        return &observation;
      }
    }
    return nullptr;
  }

  // Returns when the leader of `term` last committed an entry before a later leader did, or 0 if no
  // event shows that.
  std::int64_t last_commit_us(const std::string& cluster_id, std::uint64_t term) const;

  // Returns the cluster to which most of the members that report belong. The same servers can form
  // another cluster, as they do after a restore.
  std::string current_cluster() const;

  // Returns the time of the newest observation, including those that were not kept.
  std::int64_t latest_us() const { return latest_us_; }

  // Returns the first election timeout, and counts those that followed.
  const Mark& first_timeout() const { return first_timeout_; }

  std::uint64_t timeout_count() const { return timeout_count_; }

 private:
  static constexpr std::size_t members_max = 64;
  static constexpr std::size_t terms_max = 1000;
  static constexpr std::size_t landmarks_max = 1000;

  // A member's latest observation.
  struct Testimony {
    std::string cluster_id;
    std::int64_t latest_us = 0;
    std::int64_t started_us = 0;
    bool has_exited = false;
    std::pair<Role, std::uint64_t> role{};           // With the term.
    std::pair<std::string, std::uint64_t> leader{};  // With the term.
    std::int64_t timer_set_us = 0;                   // Of its latest election timeout.
    std::optional<Observation> last_role{};          // A Started, RoleChanged or Following.
  };

  Testimony& testimony_of(const Observation& observation);
  bool absorb(Observation& observation);
  void add_commit(const Observation& commit);
  void add_shutdowns(const Observation& report, const Following& following);
  void add_landmark(const Observation& observation);
  void insert(Observation observation);

  std::deque<Observation> observations_;
  std::deque<Observation> landmarks_;
  std::optional<Observation> last_violation_;
  std::map<std::string, Testimony> testimonies_;
  std::map<std::pair<std::uint64_t, std::string>, std::int64_t> last_commits_;  // By term, cluster.
  std::int64_t latest_us_ = 0;
  Mark first_timeout_;
  std::uint64_t timeout_count_ = 0;
};

}  // namespace graftd::viz::timeline
