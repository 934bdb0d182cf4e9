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

// Reconstructs elections from observations and describes them in English.

namespace graftd::viz::timeline {

// One candidacy: a member's request for votes in one term, and the responses. Excludes pre-votes.
struct Election {
  std::uint64_t term = 0;
  std::string candidate;
  TimeRange started;
  std::string evidence;  // The Observation::evidence reference of the candidacy.
  // The other members that responded, each with true if it granted its vote.
  std::vector<std::pair<std::string, bool>> votes;
  std::vector<std::string> grant_evidence;      // References to the events that show granted votes.
  std::vector<std::string> rejection_evidence;  // References to the events that show rejections.
  // The most informative of the reported reasons for a rejection.
  VoteCast::RejectReason reject_reason = VoteCast::RejectReason::none;
  std::string rejected_by;  // The voter that gave `reject_reason`.
};

// Returns the elections in the observations of `raw`, each with its votes, in the order in which
// they started.
std::vector<Election> collect_elections(const RawIncident& raw);
// Returns true if the incident `raw` shows that the candidate of `election` became the leader of
// that term, even briefly.
bool is_won(const RawIncident& raw, const Election& election);
// Returns the last of `elections` that was won in the incident `raw`, or an empty Election without
// candidate and votes if there is none.
Election find_won_election(const RawIncident& raw, const std::vector<Election>& elections);

// Describes a candidacy and its responses, for example "node0 requested votes. node1 refused."
Text render_vote_request(const Election& election);
// Explains why `election` failed, for example "node1 had already voted for another candidate."
// Returns an empty text if voters responded but no reason is known.
Text render_reject_reason(const Election& election);
// Describes how `leader` won `election`, for example "node1 became leader in term 4, with the vote
// of node0." Omits the voters if `election` has no granted votes.
Text render_election_win(const Election& election, const KnownLeader& leader);

// Detects a recording in which members campaign repeatedly and no leader ever appears. If any
// leader is known, failed elections belong to the incident in which that leader was lost, and this
// detector reports nothing.
class LeaderlessDetector {
 public:
  // Creates a detector. `members_max` limits each of the lists that it keeps: the candidates, the
  // unreachable peers, and the voters that rejected a vote request.
  explicit LeaderlessDetector(std::size_t members_max) : members_max_(members_max) {}

  // Records the candidacy, rejected vote or unreachable peer that `obs` shows. Does nothing once
  // any observation has implied a leader.
  void observe(const Observation& obs);
  // Returns a "no-leader-elected" incident, with member states taken from `cluster`. Returns
  // nullopt if a leader was observed or there were fewer than two elections.
  std::optional<Incident> render(const Cluster& cluster) const;

 private:
  struct Candidate {
    std::uint64_t elections = 0;
    bool in_pre_vote = false;  // A pre-vote and the vote that follows count as one election.
  };

  void observe(const Observation& obs, const RoleChanged& change);
  Text render_cause() const;

  std::size_t members_max_;
  bool has_seen_leader_ = false;
  std::string first_event_id_;  // The evidence reference of the first candidacy.
  TimeRange from_;
  TimeRange to_;
  std::map<std::string, Candidate> candidates_;
  std::set<std::string> unreachable_;
  std::set<std::string> rejected_by_;
};

}  // namespace graftd::viz::timeline
