#include "viz/timeline/elections.hpp"

#include "viz/timeline/format.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>

namespace graftd::viz::timeline {

namespace {

bool has_voted(const Election& election, const std::string& voter) {
  return std::any_of(election.votes.begin(), election.votes.end(), [&](const auto& vote) {
    return vote.first == voter;
  });
}

// Adds a vote to `election`. The voter and the candidate may both report the same vote.
void record_vote(Election& election, const Observation& obs, const VoteCast& vote) {
  if (!has_voted(election, obs.member)) {
    election.votes.emplace_back(obs.member, vote.granted);
  }
  (vote.granted ? election.grant_evidence : election.rejection_evidence).push_back(obs.evidence);
  // An outdated log is more informative than any other reason, so it takes precedence.
  if (!vote.granted && (election.reject_reason == VoteCast::RejectReason::none ||
                        vote.reject_reason == VoteCast::RejectReason::log_behind)) {
    election.reject_reason = vote.reject_reason;
    election.rejected_by = obs.member;
  }
}

// Adds the voters that the new leader names, unless their own reports are already recorded.
void add_voters(Election& election, const Observation& obs, const RoleChanged& role) {
  for (const std::string& voter : role.votes) {
    if (voter != election.candidate && !has_voted(election, voter)) {
      election.votes.emplace_back(voter, true);
      election.grant_evidence.push_back(obs.evidence);
    }
  }
}

std::vector<std::string> filter_voters(const Election& election, bool granted) {
  std::vector<std::string> names;
  for (const auto& [name, vote] : election.votes) {
    if (vote == granted) {
      names.push_back(name);
    }
  }
  return names;
}

// Lists up to three voters by name, and more as a count, such as "seven others".
std::string format_voters(const std::vector<std::string>& names) {
  constexpr std::size_t listed_max = 3;
  return names.size() <= listed_max ? format_list(names) : format_count(names.size()) + " others";
}

std::vector<Election> collect_candidacies(const RawIncident& raw) {
  std::vector<Election> elections;
  for (const ObservationRecord& record : raw.records) {
    const Observation& obs = record.obs;
    const auto* role = std::get_if<RoleChanged>(&obs.body);
    const bool is_known =
        std::any_of(elections.begin(), elections.end(), [&](const auto& election) {
          return election.candidate == obs.member && (obs.term == 0 || election.term == obs.term);
        });
    if (role != nullptr && role->role == Role::candidate && !is_known) {
      elections.emplace_back();
      elections.back().term = obs.term;
      elections.back().candidate = obs.member;
      elections.back().started = obs.when;
      elections.back().evidence = obs.evidence;
    }
  }
  return elections;
}

// Returns the last election of `candidate` that may have started before `obs`, or null. Set
// `any_term` for a rejection, because the rejecting voter may stay in its own term.
Election* find_election(std::vector<Election>& elections,
                        const std::string& candidate,
                        const Observation& obs,
                        bool any_term = false) {
  const auto found =
      std::find_if(elections.rbegin(), elections.rend(), [&](const Election& election) {
        return election.candidate == candidate && election.started.from_us <= obs.when.to_us &&
               (any_term || obs.term == 0 || election.term == obs.term);
      });
  return found == elections.rend() ? nullptr : &*found;
}

// A single failed election is normal when a cluster starts.
constexpr std::uint64_t elections_min = 2;

bool implies_leader(const Observation& obs) {
  const auto* change = std::get_if<RoleChanged>(&obs.body);
  const auto* following = std::get_if<Following>(&obs.body);
  return (change != nullptr && change->role == Role::leader) ||
         (following != nullptr && !following->leader.empty()) ||
         std::holds_alternative<LeaderContact>(obs.body);
}

std::vector<std::string> to_vector(const std::set<std::string>& names) {
  return {names.begin(), names.end()};
}

}  // namespace

std::vector<Election> collect_elections(const RawIncident& raw) {
  std::vector<Election> elections = collect_candidacies(raw);
  for (const ObservationRecord& record : raw.records) {
    const Observation& obs = record.obs;
    if (const auto* role = std::get_if<RoleChanged>(&obs.body)) {
      Election* won =
          role->role == Role::leader ? find_election(elections, obs.member, obs) : nullptr;
      if (won != nullptr) {
        add_voters(*won, obs, *role);
      }
    } else if (const auto* vote = std::get_if<VoteCast>(&obs.body)) {
      Election* election = find_election(elections, vote->candidate, obs, !vote->granted);
      if (election != nullptr && !vote->pre_vote && vote->candidate != obs.member) {
        record_vote(*election, obs, *vote);
      }
    }
  }
  return elections;
}

bool is_won(const RawIncident& raw, const Election& election) {
  const bool leads_after = raw.leader_after && raw.leader_after->term == election.term &&
                           raw.leader_after->leader == election.candidate;
  // The candidate may also have led briefly before another member took over.
  return leads_after ||
         std::any_of(raw.records.begin(), raw.records.end(), [&](const ObservationRecord& record) {
           const auto* role = std::get_if<RoleChanged>(&record.obs.body);
           return role != nullptr && role->role == Role::leader &&
                  record.obs.member == election.candidate && record.obs.term == election.term;
         });
}

Election find_won_election(const RawIncident& raw, const std::vector<Election>& elections) {
  const auto won = std::find_if(elections.rbegin(),
                                elections.rend(),
                                [&](const Election& election) { return is_won(raw, election); });
  return won == elections.rend() ? Election{} : *won;
}

Text render_vote_request(const Election& election) {
  const TextSpan candidate = with_evidence(election.candidate, {election.evidence});
  const std::vector<std::string> granted = filter_voters(election, true);
  if (!granted.empty()) {
    return format_text(
        "{} requested votes, and {}.",
        {candidate, with_evidence(format_voters(granted) + " agreed", election.grant_evidence)});
  }
  const std::vector<std::string> rejected = filter_voters(election, false);
  if (!rejected.empty()) {
    return format_text(
        "{} requested votes. {}.",
        {candidate,
         with_evidence(format_voters(rejected) + " refused", election.rejection_evidence)});
  }
  return format_text("{} requested votes.", {candidate});
}

Text render_reject_reason(const Election& election) {
  const TextSpan voter = plain(election.rejected_by);
  const TextSpan candidate = plain(election.candidate);
  if (election.votes.empty()) {
    return format_text("No voter responded in time.");
  }
  switch (election.reject_reason) {
    case VoteCast::RejectReason::none:
      return {};
    case VoteCast::RejectReason::leader_alive:
      return format_text("{} had recently received a heartbeat from the leader.", {voter});
    case VoteCast::RejectReason::already_voted:
      return format_text("{} had already voted for another candidate.", {voter});
    case VoteCast::RejectReason::stale_term:
      return format_text("{} had a stale term.", {candidate});
    case VoteCast::RejectReason::log_behind:
      return format_text("The log of {} was behind that of {}.", {candidate, voter});
  }
  return {};
}

Text render_election_win(const Election& election, const KnownLeader& leader) {
  const std::vector<std::string> voters = filter_voters(election, true);
  const TextSpan name = with_evidence(leader.leader, {leader.evidence});
  if (voters.empty()) {
    return format_text("{} became leader in {}.", {name, term_span(leader.term)});
  }
  const std::string votes = voters.size() == 1 ? "the vote of " : "the votes of ";
  return format_text("{} became leader in {}, with {}.",
                     {name,
                      term_span(leader.term),
                      with_evidence(votes + format_voters(voters), election.grant_evidence)});
}

// ---- LeaderlessDetector ----

void LeaderlessDetector::observe(const Observation& obs) {
  has_seen_leader_ = has_seen_leader_ || implies_leader(obs);
  if (has_seen_leader_) {
    return;
  }
  const auto insert_bounded = [&](std::set<std::string>& names, const std::string& name) {
    if (names.size() < members_max_) {
      names.insert(name);
    }
  };
  if (const auto* change = std::get_if<RoleChanged>(&obs.body)) {
    observe(obs, *change);
  } else if (const auto* connection = std::get_if<Connection>(&obs.body)) {
    if (connection->up) {
      unreachable_.erase(connection->peer);
    } else {
      insert_bounded(unreachable_, connection->peer);
    }
  } else if (const auto* vote = std::get_if<VoteCast>(&obs.body);
             vote != nullptr && !vote->granted && candidates_.contains(vote->candidate)) {
    insert_bounded(rejected_by_, obs.member);
  }
}

void LeaderlessDetector::observe(const Observation& obs, const RoleChanged& change) {
  const bool is_known = candidates_.contains(obs.member);
  if ((change.role != Role::candidate && change.role != Role::pre_candidate) ||
      (!is_known && candidates_.size() >= members_max_)) {
    return;
  }
  if (candidates_.empty()) {
    first_event_id_ = obs.evidence;
    from_ = obs.when;
  }
  to_ = obs.when;
  Candidate& candidate = candidates_[obs.member];
  if (change.role == Role::pre_candidate || !candidate.in_pre_vote) {
    ++candidate.elections;
  }
  candidate.in_pre_vote = change.role == Role::pre_candidate;
}

std::optional<Incident> LeaderlessDetector::render(const Cluster& cluster) const {
  std::uint64_t elections = 0;
  std::vector<std::string> names;
  for (const auto& [name, candidate] : candidates_) {
    elections += candidate.elections;
    names.push_back(name);
  }
  if (has_seen_leader_ || elections < elections_min) {
    return std::nullopt;
  }
  const std::string duration = describe_range(elapsed(from_, to_));
  const TextSpan outcome = plain(names.size() > 1 ? "none was" : "was not");
  Incident incident{
      .id = first_event_id_,
      .from = from_,
      .to = std::nullopt,
      .kind = "no-leader-elected",
      .level = Level::bad,
      .title = format_text(
          "{} requested votes {} times in {}, and {} elected.",
          {strong(format_list(names)), strong(format_count(elections)), plain(duration), outcome}),
      .impact = {},
      .cause = unreachable_.empty() ? diagnosis::CauseCode::unknown
                                    : diagnosis::CauseCode::peer_unreachable,
      .explanation = render_cause(),
      .members = names,
      .leader = {},
      .no_writes_us = {},
      .states_before = cluster.states(),
      .steps = {}};
  incident.symptom.kind = Symptom::Kind::no_contact;
  incident.symptom.members = names;
  incident.symptom.peers = cluster.voter_names();
  incident.symptom.advice = render_log_advice(cluster, to_vector(unreachable_));
  incident.steps.push_back({.at = from_,
                            .icon = Icon::campaign,
                            .member = names.front(),
                            .text = format_text("{} requested votes.",
                                                {with_evidence(names.front(), {first_event_id_})}),
                            .reason = {},
                            .votes = {},
                            .states = cluster.states(),
                            .until_next = {}});
  return incident;
}

Text LeaderlessDetector::render_cause() const {
  if (unreachable_.empty() && rejected_by_.empty()) {
    return format_text("No candidate won a quorum of votes.");
  }
  Text text;
  if (!unreachable_.empty()) {
    add_sentence(text,
                 format_text("{} {} unreachable.",
                             {strong(format_list(to_vector(unreachable_))),
                              {.text = unreachable_.size() > 1 ? "were" : "was", .evidence = {}}}));
  }
  if (!rejected_by_.empty()) {
    add_sentence(text, format_text("{} refused.", {strong(format_list(to_vector(rejected_by_)))}));
  }
  return text;
}

}  // namespace graftd::viz::timeline
