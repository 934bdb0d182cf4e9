#pragma once

#include "viz/health/timeline/absence.hpp"
#include "viz/health/timeline/raft_history.hpp"
#include "viz/health/timeline/records.hpp"

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

namespace graftd::viz::timeline {

// The loss of a leader, and the election of the next one.
struct Failover {
  const Leadership* before = nullptr;
  const Leadership* after = nullptr;  // Null until there is a new leader.
  Mark begin;                         // The earliest sign that `before` could no longer commit.
  bool is_transfer = false;           // `after` campaigned because `before` had asked it to.
  // Set if the records show that no write could commit from `begin` until the new leader's election
  // or, without one, until now.
  bool is_outage = false;

  std::int64_t end_us() const { return after != nullptr ? after->begin.at_us : never_us; }
};

// Injected faults, in the order in which they were reported.
using Injections = std::vector<const Injection*>;

// The parts of one incident. At least one of them is an injected fault, an absence or a failover.
// The lists are in the order of time.
struct Failure {
  const Injection* injection = nullptr;  // The fault with which it began, if that is certain.
  // The injected faults that were active when the outage began or, without one, the failure.
  Injections faults{};
  std::vector<Absence> absences{};
  std::vector<Failover> failovers{};
  std::optional<QuorumLoss> quorum_loss{};

  // Returns the earliest beginning and the latest end of the parts.
  Mark begin() const;
  std::int64_t end_us() const;

  // Returns true if the quorum was lost, or a leader that did not hand over.
  bool has_outage() const;

  // Returns the absent members and the old leaders, without repetition.
  std::vector<std::string> members() const;
  // Returns those whose condition can be the cause: the old leader alone, if the quorum held.
  std::vector<std::string> suspects() const;
};

// Groups everything that went wrong, and returns the groups, oldest first. Each injected fault is
// one group. An absence or a failover joins that group only if no other fault can have caused it.
std::vector<Failure> find_failures(const Records& records, const RaftHistory& history);

// Returns the worst finding that has one of `causes`, names a suspect of `failure` and overlaps it.
// It must be critical, unless it is about a pause or an exit. Returns null if there is none.
const diagnosis::Finding* find_finding(const Records& records,
                                       const Failure& failure,
                                       std::initializer_list<diagnosis::CauseCode> causes);

// Returns true if an episode of `finding` overlaps the interval from `from_us` to `to_us`.
bool occurred_between(const diagnosis::Finding& finding, std::int64_t from_us, std::int64_t to_us);

// Returns the cause code for a kind of injected fault.
diagnosis::CauseCode cause_of_fault(const std::string& kind);

// Returns the cause code of the faults that give a member `standing`, or `unknown` if none does.
diagnosis::CauseCode cause_of_standing(Standing standing);

}  // namespace graftd::viz::timeline
