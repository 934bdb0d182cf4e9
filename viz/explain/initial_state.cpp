#include "viz/explain/initial_state.hpp"

#include "viz/explain/correlator.hpp"
#include "viz/logformat/log_time.hpp"

#include <algorithm>
#include <utility>

// Implements InitialStates, and the parts of Correlator that deal with partial logs and with
// membership changes.

namespace graftd::viz::explain {

namespace {

// A record within this time of a log's first record may describe an event that began before the
// log.
constexpr std::int64_t lookback_window_us = 10 * logformat::us_per_s;
// Membership changes within this time of a log's first record may be replayed by a startup whose
// first lines are missing, so they count only if another member logs them too.
constexpr std::int64_t startup_window_us = 2 * logformat::us_per_s;

}  // namespace

void InitialStates::observe(std::uint32_t run, const LogRecord& record) {
  if (record.kind == RecordKind::line || record.kind == RecordKind::native) {
    return;
  }
  if (record.kind == RecordKind::role_changed &&
      static_cast<timeline::Role>(record.subtype) == timeline::Role::leader &&
      won_terms_.size() < terms_max) {
    won_terms_.insert(record.term);
  } else if (record.kind == RecordKind::vote_requested) {
    observe_vote_request(record);
  }
  if (log_starts_.size() >= logs_max && !log_starts_.contains({run, record.source})) {
    return;
  }
  LogStart& start =
      log_starts_
          .try_emplace({run, record.source}, LogStart{.first_us = record.logged_us, .state = {}})
          .first->second;
  if (record.logged_us - start.first_us < lookback_window_us) {
    start.state.lookback_us =
        std::max(start.state.lookback_us, start.first_us - record.when.from_us);
  }
  if (start.known_us == 0) {
    update_start(record, start);
  }
}

// Updates the initial term and leader from `record`. A process start or the first `following`
// record completes the state.
void InitialStates::update_start(const LogRecord& record, LogStart& start) {
  std::uint64_t& term = start.state.term;
  if (record.kind == RecordKind::started || record.kind == RecordKind::state_loaded) {
    start.known_us = record.logged_us;
  } else if (record.kind == RecordKind::following) {
    start.known_us = record.logged_us;
    start.state.leader = static_cast<MemberKey>(record.arg2);
    term = term == 0 && record.term > 1 ? record.term - 1 : std::max<std::uint64_t>(term, 1);
  } else if (record.kind == RecordKind::quorum_lost) {
    start.stepped_down = true;
  } else if (record.kind == RecordKind::higher_term && term == 0) {
    term = record.arg1;
  } else if (record.kind == RecordKind::role_changed && term == 0) {
    const auto role = static_cast<timeline::Role>(record.subtype);
    const bool keeps_term = start.stepped_down || role == timeline::Role::pre_candidate;
    term = keeps_term ? record.term
           : role == timeline::Role::candidate
               ? record.term - std::min<std::uint64_t>(record.term, 1)
               : 0;
  }
}

// Tracks the earliest round of vote requests, which names all voters at the beginning of the logs.
void InitialStates::observe_vote_request(const LogRecord& record) {
  const bool is_same_round = !first_round_.voters.empty() &&
                             first_round_.voters.front() == record.source &&
                             first_round_.term == record.term;
  if (!is_same_round &&
      (first_round_.voters.empty() || record.logged_us < first_round_.logged_us)) {
    first_round_ = {
        .logged_us = record.logged_us, .term = record.term, .voters = {record.source, record.peer}};
  } else if (is_same_round &&
             std::find(first_round_.voters.begin(), first_round_.voters.end(), record.peer) ==
                 first_round_.voters.end()) {
    first_round_.voters.push_back(record.peer);
  }
}

// A member can have several entries in log_starts_, because lines that name their writer and lines
// that do not have different keys. This merges them and keeps the state that was determined first.
void InitialStates::finalize(const MemberNames& names) {
  std::map<MemberKey, LogStart> earliest;
  for (const auto& [log_key, start] : log_starts_) {
    const MemberKey member = names.resolve(log_key.second);
    const auto [existing, inserted] = earliest.try_emplace(member, start);
    if (inserted) {
      continue;
    }
    LogStart& first = existing->second;
    const std::int64_t first_us = std::min(first.first_us, start.first_us);
    const std::int64_t from_us = std::min(first.first_us - first.state.lookback_us,
                                          start.first_us - start.state.lookback_us);
    if (first.known_us == 0 || (start.known_us != 0 && start.known_us < first.known_us)) {
      first = start;
    }
    first.first_us = first_us;
    first.state.lookback_us = first_us - from_us;
  }
  members_.clear();
  for (const auto& [member, start] : earliest) {
    if (start.state.leader != 0 && !won_terms_.contains(start.state.term)) {
      members_.emplace(member, start.state);
    }
  }
}

const InitialStates::InitialState* InitialStates::find(MemberKey member) const {
  const auto found = members_.find(member);
  return found == members_.end() ? nullptr : &found->second;
}

// ---- Correlator: partial logs ----

// Emits the leader that the member followed before `first`, its first record, if that leader is
// known.
void Correlator::emit_initial_state(const LogRecord& first, Member& member) {
  const InitialStates::InitialState* initial = initial_states_->find(names_->resolve(first.source));
  if (initial == nullptr) {
    return;
  }
  LogRecord record = first;
  record.when.from_us = first.logged_us - initial->lookback_us - 1;
  record.when.to_us = record.when.from_us;
  if (is_member_.empty()) {
    learn_voters(initial_states_->voters(), record, member);
  }
  member.term = initial->term;
  member.leader = names_->name_of(initial->leader);
  emit(record, timeline::Following{.leader = *member.leader}, initial->term);
}

// Emits the exit of a member that restarts without having logged one. Members that restart together
// are assumed to have been down together, unless one has logged since, and the leader to have
// exited first.
void Correlator::emit_unlogged_exit(const LogRecord& start_record, const Member& member) {
  constexpr std::int64_t group_start_window_us = 5 * logformat::us_per_s;
  if (start_record.logged_us - last_start_us_ > group_start_window_us ||
      member.previous_active_us > group_start_us_) {
    group_start_us_ = start_record.when.from_us;
  }
  last_start_us_ = start_record.logged_us;
  // Timestamps in whole seconds can be out of order where one file ends and the next begins.
  if (member.exited || start_record.logged_us - *member.first_line_us < logformat::us_per_s) {
    return;
  }
  LogRecord exit_record = start_record;
  const bool was_leader = member.leader == names_->name_of(start_record.source);
  exit_record.when.from_us =
      std::max(group_start_us_ - (was_leader ? 2 : 1), member.previous_active_us + 1);
  exit_record.when.to_us = exit_record.when.from_us;
  emit(exit_record, timeline::Exited{.reason = timeline::Exited::Reason::unlogged, .error = {}});
}

// Returns true if a different member logged a change of the same peer within the last second. A log
// that begins during a startup replays old changes, which no other member logs at that time.
bool Correlator::is_corroborated(const LogRecord& change) {
  const MemberKey source = names_->resolve(change.source);
  const auto [existing, inserted] =
      reported_joins_.try_emplace(names_->resolve(change.peer), source, change.logged_us);
  if (!inserted && change.logged_us - existing->second.second > logformat::us_per_s) {
    existing->second = {source, change.logged_us};
  }
  return existing->second.first != source;
}

// ---- Correlator: membership changes ----

// Adds `voters` to the known members, and emits the voter list if any of them is new. A partial log
// does not list the members, but its vote requests reveal them.
void Correlator::learn_voters(const std::vector<MemberKey>& voters,
                              const LogRecord& record,
                              Member& member) {
  bool is_new = false;
  for (const MemberKey voter : voters) {
    if (is_member_.try_emplace(names_->resolve(voter), true).second) {
      is_new = true;
      if (std::find(member.voters.begin(), member.voters.end(), voter) == member.voters.end()) {
        member.voters.push_back(voter);
      }
    }
  }
  if (is_new) {
    emit(record, timeline::MembershipChanged{.voters = names_of(member.voters)});
  }
}

// Returns true if `change` has already been reported, and updates voters_. Every member logs each
// change.
bool Correlator::is_duplicate_change(const LogRecord& change) {
  const MemberKey peer = names_->resolve(change.peer);
  const auto existing = is_member_.find(peer);
  if (change.kind == RecordKind::member_promoted) {
    return !voters_.insert(peer).second;
  }
  if (change.kind == RecordKind::member_removed) {
    voters_.erase(peer);
    return existing != is_member_.end() && !existing->second;
  }
  if (change.arg1 == 0) {
    voters_.insert(peer);
  }
  // A log that begins with a change first lists all voters, including the new one, and then names
  // the added member. That addition is not a duplicate.
  constexpr std::size_t members_min = 2;
  constexpr std::int64_t same_change_us = 100'000;
  const bool is_explained =
      is_member_.size() >= members_min && change.logged_us - voters_learned_us_ < same_change_us;
  voters_learned_us_ = is_explained ? 0 : voters_learned_us_;
  return existing != is_member_.end() && existing->second && !is_explained;
}

// Emits the addition of the logging member unless it is a known member. A starting member without a
// term that receives a higher term is joining an existing cluster.
void Correlator::emit_join(const LogRecord& record, const Member& member) {
  if (!std::exchange(is_member_[names_->resolve(record.source)], true)) {
    emit(record,
         timeline::MembershipChanged{.added = {names_->name_of(record.source)},
                                     .voters = names_of(member.voters)});
  }
}

void Correlator::on_membership(const LogRecord& record, Member& member) {
  member.is_removed =
      member.is_removed || (record.kind == RecordKind::member_removed && !member.is_replaying &&
                            names_->resolve(record.peer) == names_->resolve(record.source));
  if (record.kind == RecordKind::voters) {
    const std::vector<MemberKey> before = std::exchange(member.voters, decode_keys(record.text));
    std::vector<MemberKey> added = member.voters;
    std::erase_if(added, [&](MemberKey voter) { return std::ranges::count(before, voter) > 0; });
    member.newest_voter = added.size() == 1 ? added.front() : 0;
    if (record.arg2 == 1) {
      emit(record, timeline::MembershipChanged{.voters = names_of(member.voters)});
      return;
    }
    if (!member.is_replaying && is_member_.empty()) {
      learn_voters(member.voters, record, member);
      voters_learned_us_ = record.logged_us;
    }
    return;
  }
  // etcd 3.4's JSON line does not name the promoted member, but it follows the new list of voters.
  if (record.kind == RecordKind::member_promoted && record.peer == 0 && member.newest_voter != 0) {
    LogRecord named = record;
    named.peer = member.newest_voter;
    return on_membership(named, member);
  }
  const bool is_early =
      record.logged_us - *member.first_line_us < startup_window_us && !is_corroborated(record);
  if (member.is_replaying || is_early || record.peer == 0) {
    return;
  }
  // hashicorp/raft promotes a learner by adding it again as a voter.
  if (record.kind == RecordKind::member_added && record.arg1 == 1) {
    learners_.insert(names_->resolve(record.peer));
  } else if (learners_.erase(names_->resolve(record.peer)) != 0 &&
             record.kind == RecordKind::member_added && record.needs_inference) {
    LogRecord promotion = record;
    promotion.kind = RecordKind::member_promoted;
    return on_membership(promotion, member);
  }
  if (is_duplicate_change(record)) {
    return;
  }
  is_member_[names_->resolve(record.peer)] = record.kind != RecordKind::member_removed;
  timeline::MembershipChanged change{.voters = names_of(member.voters)};
  (record.kind == RecordKind::member_added      ? change.added
   : record.kind == RecordKind::member_promoted ? change.promoted
                                                : change.removed)
      .push_back(names_->name_of(record.peer));
  emit(record, std::move(change));
}

}  // namespace graftd::viz::explain
