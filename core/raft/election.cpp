#include "core/ensure.hpp"
#include "core/raft/progress.hpp"
#include "core/raft/raft.hpp"

#include <utility>

namespace graftd {

namespace {

VoteReply answer_to(const VoteRequest& request, bool granted) {
  return {.pre = request.pre,
          .granted = granted,
          .last_index = request.last_index,
          .last_term = request.last_term};
}

}  // namespace

// §4.2.3. A leader is alive to itself: check_quorum() sees to it that this does not last.
bool Raft::leader_is_alive(Instant now) const {
  return leads() || (leader_ && leader_heard_ && now - *leader_heard_ < options_.election_timeout);
}

// §4.2.2: a voter that a change not yet committed would remove may still be needed to commit it.
bool Raft::may_campaign() const {
  if (disk_space_ == DiskSpace::none || has_forgotten()) {
    return false;  // its own vote could not be written, or may be the second of its term
  }
  if (is_voter_here(configuration())) {
    return true;
  }
  return configurations_.size() > 1 && configuration_index() > commit_ &&
         is_voter_here(configurations_[configurations_.size() - 2].configuration);
}

// A wiped server that is sent the old configurations again finds its name in them, but not itself
// (catalogue M16).
bool Raft::is_voter_here(const Configuration& configuration) const {
  const Member* member = configuration.find(self_);
  return member != nullptr && member->role == MemberRole::voter &&
         (member->directory.value == 0 || member->directory == directory_);
}

// A learner never asks for votes, so the time counts, too.
bool Raft::has_leader(Instant now) const {
  return leads() || (!std::holds_alternative<PreCandidate>(role_) && leader_heard_ &&
                     now - *leader_heard_ <= 2 * options_.election_timeout);
}

std::optional<NodeId> Raft::leader_in_sight(Instant now) const {
  return has_leader(now) ? leader_ : std::nullopt;
}

// §9.6: nothing is promised by either side, so nothing is written.
void Raft::start_pre_vote(RaftTurn& turn, std::string_view why) {
  const RoleName old = role_name();
  role_ = PreCandidate{.granted = {self_}, .refused = {}};
  set_campaign_timer(turn.now.mono);
  if (old != RoleName::pre_candidate) {
    record_role(turn, old == RoleName::candidate ? "candidate" : "follower", why);
  }
  ask_for_votes(turn, true, false);
  count_pre_votes(turn);
}

// Split votes are tried again soon, at a time that differs between servers (§3.4).
void Raft::set_campaign_timer(Instant now) {
  timer_set_ = now;
  election_due_ =
      now + random_.between(options_.heartbeat_interval, 4 * options_.heartbeat_interval);
}

// A vote request or a vote leaves only now, so the wait for the response starts now. With a fast
// disk the difference does not matter.
void Raft::note_vote_written(RaftTurn& turn) {
  const Duration took = turn.now.mono - *std::exchange(vote_since_, std::nullopt);
  vote_notice_due_.reset();
  if (2 * took > options_.heartbeat_interval && !leads() && !leader_heard_) {
    reset_election_timer(turn.now.mono);
  }
}

// Keeps the candidate waiting while our vote is being written. If the disk seems to hang, the
// candidate must be free to try again with other voters.
void Raft::report_pending_vote(RaftTurn& turn) {
  const Duration waited = turn.now.mono - *vote_since_;
  if (leader_ || disk_space_ == DiskSpace::none || waited > 4 * options_.disk_stall_max) {
    vote_notice_due_.reset();
    return;
  }
  vote_notice_due_ = turn.now.mono + options_.heartbeat_interval;
  send(turn, *hard_state_.vote, WriteInProgress{.waited = waited}, false);
}

// §3.4. Our own vote counts once it is on the disk: persisted() adds it.
void Raft::start_election(RaftTurn& turn, bool transfer, std::string_view why) {
  const std::string_view old =
      role_name() == RoleName::pre_candidate ? "pre-candidate" : "follower";
  const Term before = term();
  hard_state_ = {before.next(), self_};
  matched_ = {};
  vote_notice_due_.reset();
  leader_.reset();
  leader_heard_.reset();
  role_ = Candidate{};
  recorder_.set_term(term());
  recorder_.record(turn, event::TermChange{.from = before, .to = term(), .why = why});
  save_hard_state(turn);
  record_role(turn, old, why);
  recorder_.record(turn,
                   event::Vote{.candidate = self_,
                               .term = term(),
                               .granted = true,
                               .candidate_last = log_.last_index(),
                               .candidate_last_term = log_.last_term()});
  set_campaign_timer(turn.now.mono);
  ask_for_votes(turn, false, transfer);
}

void Raft::ask_for_votes(RaftTurn& turn, bool pre, bool transfer) {
  const VoteRequest request{.pre = pre,
                            .transfer = transfer,
                            .last_index = log_.last_index(),
                            .last_term = log_.last_term()};
  for (const NodeId& voter : configuration().voters()) {
    if (voter != self_) {
      send(turn, voter, request, !pre);
    }
  }
}

void Raft::count_pre_votes(RaftTurn& turn) {
  const auto& role = std::get<PreCandidate>(role_);
  switch (outcome_among_voters(role.granted, role.refused)) {
    case VoteOutcome::pending:
      return;
    case VoteOutcome::won:
      start_election(turn, false, "pre-vote-won");
      return;
    case VoteOutcome::lost:
      become_follower(turn, "pre-vote-lost");
      return;
  }
}

void Raft::count_votes(RaftTurn& turn) {
  const auto& role = std::get<Candidate>(role_);
  switch (outcome_among_voters(role.granted, role.refused)) {
    case VoteOutcome::pending:
      return;
    case VoteOutcome::won:
      become_leader(turn);
      return;
    case VoteOutcome::lost:
      become_follower(turn, "election-lost");
      return;
  }
}

// Only voters of the configuration in force count, ourselves included (catalogue M8, V16).
VoteOutcome Raft::outcome_among_voters(const std::set<NodeId>& granted,
                                       const std::set<NodeId>& refused) const {
  std::size_t yes = 0;
  std::size_t no = 0;
  const std::vector<NodeId> voters = configuration().voters();
  for (const NodeId& voter : voters) {
    yes += granted.contains(voter) ? 1U : 0U;
    no += refused.contains(voter) ? 1U : 0U;
  }
  return outcome_of(yes, no, voters.size());
}

void Raft::become_leader(RaftTurn& turn) {
  ensure(hard_state_.vote == self_, "a leader has voted for itself");
  const std::set<NodeId> votes = std::move(std::get<Candidate>(role_).granted);
  Leader leader;
  leader.first = log_.last_index().next();
  leader.since = turn.now.mono;
  // On a slow network, the first replies take as long as the votes took.
  leader.patience = std::min(std::max(options_.election_timeout, 4 * (turn.now.mono - timer_set_)),
                             std::max(options_.election_timeout, options_.disk_stall_max));
  leader.quorum_check_due = turn.now.mono + leader.patience;
  leader.successor_due = turn.now.mono + options_.election_timeout;
  leader.last_at_check = leader.last_before = leader.first;
  for (const auto& [id, member] : configuration().members) {
    if (id == self_) {
      continue;
    }
    const auto peer = leader.peers.emplace(id, Progress(leader.first)).first;
    if (is_forgetful(id)) {
      peer->second.distrust();
    }
  }
  role_ = std::move(leader);
  leader_ = self_;
  leader_heard_.reset();
  record_role(turn, "candidate", "election-won", votes);
  append_own(turn, encode_noop_entry(), "", "propose");
  // Everybody is told at once, and who has nothing to be sent gets a heartbeat.
  send_heartbeats(turn);
}

std::string_view Raft::vote_refusal(const Message& message,
                                    const VoteRequest& request,
                                    Instant now) const {
  if (message.term < term()) {
    return "stale-term";
  }
  if (leads()) {
    return "leader";
  }
  if (request.pre && disk_space_ == DiskSpace::none) {
    return "disk-full";
  }
  if (request.pre && vote_since_ && 2 * (now - *vote_since_) > options_.heartbeat_interval) {
    return "disk-busy";  // terms must not advance faster than they can be persisted
  }
  if (has_forgotten()) {
    return "forgot";
  }
  if (!request.pre && hard_state_.vote && hard_state_.vote != message.from) {
    return "already-voted";
  }
  // §3.6.1: the later last term is more up to date; within a term, the longer log.
  if (std::pair(request.last_term, request.last_index) <
      std::pair(log_.last_term(), log_.last_index())) {
    return "log-behind";
  }
  return "";
}

void Raft::on_vote_request(RaftTurn& turn, const Message& message, const VoteRequest& request) {
  const std::string_view refusal = vote_refusal(message, request, turn.now.mono);
  const bool granted = refusal.empty();
  if (granted && !request.pre) {
    if (!hard_state_.vote) {
      hard_state_.vote = message.from;
      save_hard_state(turn);
      vote_notice_due_ = turn.now.mono + options_.heartbeat_interval / 2;
    }
    reset_election_timer(turn.now.mono);
  }
  recorder_.record(turn,
                   event::Vote{.candidate = message.from,
                               .term = request.pre ? message.term.next() : message.term,
                               .granted = granted,
                               .pre = request.pre,
                               .why = refusal,
                               .candidate_last = request.last_index,
                               .candidate_last_term = request.last_term});
  send(turn, message.from, answer_to(request, granted), !request.pre);
}

// §4.2.3: without taking up its term, so that a server that was removed, or was cut off, cannot
// unseat a leader that works. The candidate learns our term, which is of no use to it.
void Raft::refuse_while_leader_lives(RaftTurn& turn,
                                     const Message& message,
                                     const VoteRequest& request) {
  recorder_.record(turn,
                   event::Vote{.candidate = message.from,
                               .term = request.pre ? message.term.next() : message.term,
                               .granted = false,
                               .pre = request.pre,
                               .why = "leader-alive",
                               .candidate_last = request.last_index,
                               .candidate_last_term = request.last_term});
  send(turn, message.from, answer_to(request, false), !request.pre);
}

// The term has been settled: this is an answer of the current one. Pre-votes and votes never mix
// (catalogue V6).
void Raft::on_vote_reply(RaftTurn& turn, const Message& message, const VoteReply& reply) {
  const Position last = log_.last_position();
  if (reply.last_index != last.index || reply.last_term != last.term) {
    return;  // to a question that we did not ask
  }
  const bool granted = reply.granted && !is_forgetful(message.from);
  if (auto* role = std::get_if<PreCandidate>(&role_); role != nullptr && reply.pre) {
    (granted ? role->granted : role->refused).insert(message.from);
    count_pre_votes(turn);
  } else if (auto* candidate = std::get_if<Candidate>(&role_); candidate != nullptr && !reply.pre) {
    (granted ? candidate->granted : candidate->refused).insert(message.from);
    count_votes(turn);
  }
}

// §3.10: the leader itself asks, so there is no need to ask whether we would win.
void Raft::on_timeout_now(RaftTurn& turn, const Message& message) {
  if (leader_ != message.from || leads() || !is_voter_here(configuration()) ||
      disk_space_ != DiskSpace::enough || has_forgotten()) {
    return;
  }
  start_election(turn, true, "transfer");
}

}  // namespace graftd
