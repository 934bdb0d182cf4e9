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

namespace graftd::viz::story {

// A member that asked for votes, and what it got.
struct Election {
  std::uint64_t term = 0;
  std::string candidate;
  When asked;
  std::string proof;
  std::vector<std::pair<std::string, bool>> votes;  // of the others
  std::vector<std::string> granted;                 // the events that prove it
  std::vector<std::string> refused;
  VoteAnswered::Refusal refusal = VoteAnswered::Refusal::none;
  std::string refused_by;
  std::uint64_t lacks = 0;
};

// In the order in which they began.
std::vector<Election> elections_of(const Episode& episode);
bool is_won(const Episode& episode, const Election& election);
// Of these; one without votes when nobody tells of it.
Election won_election(const Episode& episode, const std::vector<Election>& elections);

// "node0 requested votes. node1 refused.", and why.
Text asked_text(const Election& election);
Text refusal_text(const Election& election);
// "node1 became leader in term 4, with the vote of node0."
Text won_text(const Election& election, const Reigned& leader);

// A record in which members ask for votes again and again, and nobody leads: what people ask about
// most often. Where anybody is known to have led, that belongs to the incident of that leader.
class Unelected {
 public:
  explicit Unelected(std::size_t members_max) : members_max_(members_max) {}

  void take(const Sign& sign);
  // Nothing: somebody led, or too few have lost for it to mean anything.
  std::optional<Incident> tell(const Cluster& cluster) const;

 private:
  struct Candidate {
    std::uint64_t elections = 0;
    bool asked_before = false;  // whether it could win: the same election
  };

  void take(const Sign& sign, const RoleTaken& taken);
  Text cause() const;

  std::size_t members_max_;
  bool is_led_ = false;
  std::string first_;  // the event
  When from_;
  When to_;
  std::map<std::string, Candidate> candidates_;
  std::set<std::string> unreached_;
  std::set<std::string> refused_by_;
};

}  // namespace graftd::viz::story
