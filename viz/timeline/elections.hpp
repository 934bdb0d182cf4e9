#pragma once

#include "viz/timeline/raw_incident.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace graftd::viz::timeline {

// A member that asked for votes, and what it got.
struct Election {
  std::uint64_t term = 0;
  std::string candidate;
  TimeRange started;
  std::string evidence;
  std::vector<std::pair<std::string, bool>> votes;  // of the others
  std::vector<std::string> grant_evidence;          // the events that prove it
  std::vector<std::string> rejection_evidence;
  VoteCast::RejectReason reject_reason = VoteCast::RejectReason::none;
  std::string rejected_by;
  std::uint64_t missing_entries = 0;
};

// In the order in which they began.
std::vector<Election> collect_elections(const RawIncident& raw);
bool is_won(const RawIncident& raw, const Election& election);
// Of these; one without votes when nobody tells of it.
Election find_won_election(const RawIncident& raw, const std::vector<Election>& elections);

// "node0 requested votes. node1 refused.", and why.
Text render_vote_request(const Election& election);
Text render_reject_reason(const Election& election);
// "node1 became leader in term 4, with the vote of node0."
Text render_election_win(const Election& election, const KnownLeader& leader);

// A record in which members ask for votes again and again, and nobody leads: what people ask about
// most often. Where anybody is known to have led, that belongs to the incident of that leader.
class LeaderlessDetector {
 public:
  explicit LeaderlessDetector(std::size_t members_max) : members_max_(members_max) {}

  void observe(const Observation& obs);
  // Nothing: somebody led, or too few have lost for it to mean anything.
  std::optional<Incident> render(const Cluster& cluster) const;

 private:
  struct Candidate {
    std::uint64_t elections = 0;
    bool in_pre_vote = false;  // whether it could win: the same election
  };

  void observe(const Observation& obs, const RoleChanged& change);
  Text render_cause() const;

  std::size_t members_max_;
  bool has_seen_leader_ = false;
  std::string first_event_id_;  // the event
  TimeRange from_;
  TimeRange to_;
  std::map<std::string, Candidate> candidates_;
  std::set<std::string> unreachable_;
  std::set<std::string> rejected_by_;
};

}  // namespace graftd::viz::timeline
