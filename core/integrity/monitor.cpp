#include "core/integrity/monitor.hpp"

#include "core/base/ensure.hpp"
#include "core/kv/command.hpp"
#include "core/time/time_format.hpp"

#include <algorithm>

namespace graftd::integrity {
namespace {

// Digests arrive one by one, so a shorter dispute is not logged.
constexpr int disputed_rounds_min = 3;
// The longest wait for a confirmation, in intervals. Voters can respond and yet apply nothing.
constexpr int confirmation_rounds_max = 20;

constexpr std::array fault_names = {
    "state_file", "log_file", "values", "unreadable", "memory", "outvoted"};

std::string exposed_since(WallInstant time) {
  return "clients of this member may have seen wrong data since " +
         (time == WallInstant{}
              ? "its latest start, or longer"
              : format_rfc3339(time.time_since_epoch() / std::chrono::seconds(1)));
}

std::map<NodeId, Index> differences_in(const Record& record) {
  std::map<NodeId, Index> differences;
  for (const auto& [name, opponent] : record.opponents) {
    differences[name] = opponent.index;
  }
  return differences;
}

}  // namespace

Monitor::Monitor(const NodeId& self,
                 Duration interval,
                 std::string_view record,
                 raft::Raft& raft,
                 event::Recorder& recorder)
    : self_(self),
      interval_(interval),
      raft_(raft),
      recorder_(recorder),
      record_(decode_record(record)),
      comparison_(self, differences_in(record_)) {
  if (record_.is_excluded) {  // The operator asks for another attempt.
    record_.is_excluded = false;
    record_.repairs_in_a_row = repairs_in_a_row_max - 1;
  }
  if (record_.repairs_in_a_row > 0) {
    probation_left_ = probation_scrubs;
  }
  if (is_disputed()) {
    disputed_rounds_ = disputed_rounds_min;
  }
}

void Monitor::save(raft::StepContext& ctx) const {
  ctx.out.write.integrity_record = encode_record(record_);
}

void Monitor::log(raft::StepContext& ctx,
                  std::string level,
                  std::string message,
                  std::string hint,
                  std::string_view code) {
  recorder_.record(ctx,
                   event::LogLine{std::move(level),
                                  "integrity",
                                  std::move(message),
                                  {{"member", self_.text},
                                   {"error", record_.incident.description},
                                   {"detail", record_.incident.exposure},
                                   {"hint", std::move(hint)}},
                                  code});
}

// ---- The condition of this member ----

bool Monitor::compares() const {
  return interval_ > Duration{} && !raft_.state().committed_configuration().members.empty();
}

std::size_t Monitor::other_intact_voters() const {
  return static_cast<std::size_t>(std::ranges::count_if(intact_voters_, [&](const NodeId& voter) {
    return compares() && voter != self_ && raft_.state().configuration().is_voter(voter);
  }));
}

Condition Monitor::impaired_condition() const {
  if (must_reload_) {
    return Condition::reloading;
  }
  const bool needs_snapshot = has(Fault::unreadable) || has(Fault::outvoted) ||
                              (missing_values_ == MissingValues::needed && can_be_replaced());
  if (has(Fault::memory) || needs_snapshot) {
    const bool is_spare =
        other_intact_voters() >= raft::quorum_size(raft_.state().configuration().voters().size());
    if (record_.repairs_in_a_row >= repairs_in_a_row_max && is_spare) {
      return Condition::excluded;
    }
    return has(Fault::memory) ? Condition::reloading : Condition::repairing;
  }
  if (record_.needs_confirmation) {
    return Condition::verifying;
  }
  return missing_values_ == MissingValues::none ? Condition::intact : Condition::degraded;
}

// A member that would decline the leadership must not count as a replacement.
Condition Monitor::reported_condition() const {
  const bool can_lead =
      raft_.state().disk.space() == DiskSpace::enough && !raft_.state().is_rolled_back();
  return std::max(condition(), can_lead ? Condition::intact : Condition::degraded);
}

std::string Monitor::exposure_of(Fault fault) const {
  if (record_.needs_confirmation) {
    return record_.incident.exposure;  // That of an outvoted state outlasts later faults.
  }
  if (fault == Fault::outvoted) {
    return exposed_since(agreed_at_.wall);
  }
  if (fault == Fault::memory) {
    return exposed_since(scrub_started_at_);
  }
  return "no client has received damaged data";
}

Incident Monitor::incident_of(Fault fault, WallInstant now) const {
  return {
      fault_names.at(static_cast<std::size_t>(fault)), faults_.at(fault), exposure_of(fault), now};
}

void Monitor::on_fault(raft::StepContext& ctx, Fault fault, const std::string& description) {
  const bool is_known = has(fault);
  if (is_known && (fault != Fault::values || faults_[fault] == description)) {
    return;
  }
  faults_[fault] = description;
  probation_left_ = std::max(probation_left_, 1);
  record_.incident = incident_of(fault, ctx.now.wall);
  record_.needs_confirmation |= fault == Fault::outvoted;
  log(ctx,
      "error",
      fault == Fault::outvoted ? "state differs from the majority" : "found damaged data",
      "",
      event::log_codes::damaged);
  // The status describes the most severe open fault, because its advice refers to that one.
  record_.incident = incident_of(faults_.rbegin()->first, ctx.now.wall);
  save(ctx);
}

// Whatever the process has cached from an outvoted state is wrong too, so it starts again.
void Monitor::on_state_replaced(raft::StepContext& ctx) {
  if (has(Fault::outvoted)) {
    must_reload_ = true;
  } else if (condition() == Condition::repairing) {
    ++record_.repairs_in_a_row;
    save(ctx);
  }
  for (const Fault fault : {Fault::state_file, Fault::values, Fault::unreadable, Fault::outvoted}) {
    faults_.erase(fault);
  }
  missing_values_ = MissingValues::none;
  comparison_.reset();
  save_opponents(ctx);
}

void Monitor::on_scrubbed(raft::StepContext& ctx, WallInstant started_at) {
  scrub_started_at_ = started_at;
  scrubbed_at_ = ctx.now.wall;
  const Incident& incident = record_.incident;
  const WallInstant changed_at = std::max(incident.found_at, incident.repaired_at);
  const bool has_overlapped = started_at < changed_at && changed_at <= ctx.now.wall;
  if (!is_on_probation() || has_overlapped) {
    return;
  }
  --probation_left_;
  if (!is_on_probation() && !incident.is_open() && record_.repairs_in_a_row > 0) {
    record_.repairs_in_a_row = 0;
    save(ctx);
  }
}

void Monitor::enter(raft::StepContext& ctx, Condition next) {
  ensure(entered_ != Condition::reloading, "only a restart ends a reload");
  entered_ = next;
  owes_report_ = true;
  next_check_ = ctx.now.mono;
  record_.is_excluded = false;
  switch (next) {
    case Condition::intact:
    case Condition::verifying:
      break;
    case Condition::degraded:
      become_degraded(ctx);
      break;
    case Condition::repairing:
      begin_repair(ctx);
      break;
    case Condition::reloading:
      begin_reload(ctx);
      break;
    case Condition::excluded:
      become_excluded(ctx);
      break;
  }
  save(ctx);
}

void Monitor::become_degraded(raft::StepContext& ctx) {
  log(ctx,
      "error",
      "serving all but the damaged values, because no member has supplied them",
      std::string(damaged_values_advice));
}

void Monitor::begin_repair(raft::StepContext& ctx) {
  ensure(!has(Fault::memory), "no snapshot is received into damaged memory");
  log(ctx, "warn", "not serving clients until an intact member has sent its state", "");
}

void Monitor::begin_reload(raft::StepContext& ctx) {
  must_reload_ = true;
  ++record_.repairs_in_a_row;
  log(ctx, "warn", "reloading the state from disk", "");
}

void Monitor::become_excluded(raft::StepContext& ctx) {
  ensure(can_be_replaced(), "the last intact voter is never excluded");
  record_.is_excluded = true;
  log(ctx, "error", "staying out of service after repeated repairs", std::string(exclusion_advice));
}

void Monitor::close_incident(raft::StepContext& ctx) {
  record_.incident.repaired_at = std::max(ctx.now.wall, WallInstant(Duration(1)));  // Never 0.
  ++record_.repairs;
  probation_left_ = std::max(probation_left_, 1);
  save(ctx);
  log(ctx, "warn", "repaired this member", "", event::log_codes::repaired);
}

void Monitor::begin_leading(Instant now) {
  is_leading_ = true;
  leading_since_ = now;
  next_check_ = now;
  reports_.clear();
}

void Monitor::report_to_leader(raft::StepContext& ctx) {
  owes_report_ = false;
  if (compares() && !raft_.state().is_leader() && raft_.state().leader) {
    send(ctx,
         *raft_.state().leader,
         {.condition = reported_condition(),
          .digests = comparison_.recent(/*only_own=*/true),
          .lacks_state = has(Fault::unreadable) || has(Fault::outvoted),
          .decided_at = decided_at_});
  }
}

void Monitor::advance(raft::StepContext& ctx, bool has_alarm) {
  if (condition() != entered_) {
    enter(ctx, condition());
  }
  if (record_.incident.is_open() && faults_.empty() && condition() == Condition::intact &&
      !raft_.state().is_rolled_back()) {
    close_incident(ctx);
  }
  using enum raft::Raft::Takeover;
  if (may_serve()) {
    raft_.set_takeover(is_leader_wrong_ ? with_low_space : with_enough_space);
  } else {
    raft_.set_takeover(never);
  }
  if (!raft_.state().is_leader() || !compares()) {
    is_leading_ = false;
  } else if (!is_leading_) {
    begin_leading(ctx.now.mono);
  }
  if (is_leading_ && ctx.now.mono >= next_check_) {
    lead(ctx, has_alarm);
  }
  // A leader with missing values sends no snapshots.
  const bool is_in_the_way = is_leading_ && condition() == Condition::degraded &&
                             !raft_.state().peers_awaiting_snapshot().empty();
  // A disputed leader may be unable to commit its own removal, because it completes no snapshot.
  const bool is_unfit =
      !may_serve() || (is_disputed() && !raft_.state().configuration().is_voter(self_));
  if (raft_.state().is_leader() && (is_unfit || is_in_the_way) &&
      !raft_.state().is_transferring()) {
    hand_over(ctx);
  }
  if (owes_report_) {
    report_to_leader(ctx);
  }
  check_invariants();
}

void Monitor::check_invariants() const {
  ensure(faults_.empty() || record_.incident.is_open(), "a fault belongs to an open incident");
  ensure(!has(Fault::outvoted) || record_.needs_confirmation, "an outvoted state is on record");
  ensure(!record_.needs_confirmation || !may_serve(), "an unconfirmed member serves nothing");
  ensure(missing_values_ == MissingValues::none || has(Fault::values),
         "only damaged values are missing");
  ensure(record_.opponents.size() == comparison_.differences().size(), "each dispute is on record");
}

IntegrityStatus Monitor::status() const {
  return {.condition = condition(),
          .incident = record_.incident,
          .repairs = record_.repairs,
          .agreed_at = agreed_at_.wall,
          .scrubbed_at = scrubbed_at_,
          .disputed_with = disputed_rounds_ >= disputed_rounds_min ? comparison_.opponents()
                                                                   : std::vector<NodeId>(),
          .is_on_probation = is_on_probation()};
}

// ---- Comparing ----

// Checks are not traced, because they are no part of Raft.
void Monitor::send(raft::StepContext& ctx, const NodeId& to, const Check& check) {
  raft_.send_message(ctx, to, raft::StateCheck{encode_check(check)});
}

void Monitor::on_check(raft::StepContext& ctx, const raft::Message& message, const Check& check) {
  const bool is_report = raft_.state().progress_of(message.from) != nullptr;
  if (message.term != raft_.state().term() ||
      (!is_report && raft_.state().leader != message.from)) {
    return;
  }
  for (const auto& [index, digests] : check.digests) {
    for (const auto& [member, digest] : digests) {
      if (is_report ? member == message.from
                    : member != self_ && raft_.state().configuration().contains(member)) {
        comparison_.add(index, member, digest, ctx.now);
      }
    }
  }
  if (check.lacks_state) {
    comparison_.forget(message.from);
  }
  evaluate(ctx);
  if (is_report) {
    reports_[message.from] = check;
    return find_intact_voters(ctx.now.mono);
  }
  track_dispute(ctx);
  is_leader_wrong_ = check.condition > Condition::degraded;
  intact_voters_ = check.intact_voters;
  comparison_.open(check.next);
  owes_report_ = true;
}

void Monitor::on_digest(raft::StepContext& ctx, Index index, const StateDigest& digest) {
  comparison_.add(index, self_, digest, ctx.now);
  owes_report_ = true;
  evaluate(ctx);
}

void Monitor::forget_replaced_opponents() {
  for (const auto& [name, opponent] : record_.opponents) {
    const Member* member = raft_.state().configuration().find(name);
    if (member != nullptr && opponent.storage_id.value != 0 &&
        member->storage_id != opponent.storage_id) {
      comparison_.forget(name);
    }
  }
}

// Each round of a dispute has a later index, which is not worth a write.
void Monitor::save_opponents(raft::StepContext& ctx) {
  const auto is_same_voter = [](const auto& a, const auto& b) { return a.first == b.first; };
  if (std::ranges::equal(record_.opponents, comparison_.differences(), is_same_voter)) {
    return;
  }
  record_.opponents.clear();
  for (const auto& [name, index] : comparison_.differences()) {
    record_.opponents[name] = {raft_.state().configuration().members.at(name).storage_id, index};
  }
  save(ctx);
}

void Monitor::on_confirmed(raft::StepContext& ctx, Timestamps taken_at) {
  if (taken_at.mono != agreed_at_.mono) {
    disputed_rounds_ = 0;
  }
  agreed_at_ = taken_at;
  if (record_.needs_confirmation) {
    record_.needs_confirmation = false;
    save(ctx);
  }
}

void Monitor::evaluate(raft::StepContext& ctx) {
  using enum Comparison::Verdict::Kind;
  forget_replaced_opponents();
  const Comparison::Verdict verdict = comparison_.evaluate(raft_.state().configuration().voters());
  save_opponents(ctx);
  // An older split may include a digest that its member has since withdrawn.
  split_at_ =
      verdict.kind == split && verdict.taken_at.mono > leading_since_ ? verdict.index : Index{};
  if (verdict.kind == outvoted || verdict.kind == confirmed) {
    decided_at_ = verdict.index;
  }
  if (verdict.kind == outvoted) {
    on_fault(ctx,
             Fault::outvoted,
             "a majority had another state at log index " + std::to_string(verdict.index.value) +
                 ": " + verdict.difference);
  } else if (verdict.kind == confirmed && may_apply()) {
    on_confirmed(ctx, verdict.taken_at);
  }
}

void Monitor::track_dispute(raft::StepContext& ctx) {
  const std::vector<NodeId> opponents = comparison_.opponents();
  if (opponents.empty() || !may_apply()) {
    disputed_rounds_ = 0;
    return;
  }
  if (disputed_rounds_ == disputed_rounds_min) {
    return;
  }
  ++disputed_rounds_;
  if (disputed_rounds_ == disputed_rounds_min) {
    recorder_.record(ctx,
                     event::LogLine{"error",
                                    "integrity",
                                    "members have different states, and no majority decides",
                                    {{"peer", opponents.front().text},
                                     {"detail", exposed_since(agreed_at_.wall)},
                                     {"hint", std::string(dispute_advice)}}});
  }
}

// ---- Leading ----

Condition Monitor::condition_of(const NodeId& peer) const {
  const auto found = reports_.find(peer);
  return found != reports_.end() ? found->second.condition : Condition::intact;
}

void Monitor::find_intact_voters(Instant now) {
  intact_voters_ = raft_.state().configuration().voters();
  std::erase_if(intact_voters_, [&](const NodeId& voter) {
    if (voter == self_) {
      return condition() != Condition::intact;
    }
    return condition_of(voter) != Condition::intact ||
           raft_.state().progress_of(voter)->state() == raft::Progress::State::snapshot ||
           (!raft_.state().is_recently_active(voter, now) && now >= leading_since_ + interval_);
  });
}

void Monitor::lead(raft::StepContext& ctx, bool has_alarm) {
  next_check_ = ctx.now.mono + interval_;
  evaluate(ctx);
  track_dispute(ctx);
  // As in etcd, an alarm without a majority names no member.
  if (split_at_ > alarm_index_ && !has_alarm && !raft_.state().is_transferring() &&
      raft_.state().disk.space() != DiskSpace::none) {
    alarm_index_ =
        raft_.propose(ctx, kv::encode_command(kv::SetAlarm{{kv::AlarmType::corrupt}, true}), "")
            .index;
  }
  find_intact_voters(ctx.now.mono);
  const Check check{condition(),
                    comparison_.recent(/*only_own=*/false),
                    raft_.state().log.last_index(),
                    intact_voters_};
  for (const auto& [member, details] : raft_.state().configuration().members) {
    if (member != self_) {
      send(ctx, member, check);
    }
  }
  comparison_.open(check.next);
}

// Only a voter that has said that it serves qualifies, so two wrong members never take turns.
void Monitor::hand_over(raft::StepContext& ctx) {
  if (!compares()) {
    raft_.transfer_leadership(ctx, std::nullopt);
    return;
  }
  const Condition worst =
      condition() == Condition::degraded ? Condition::intact : Condition::degraded;
  std::set<std::tuple<Condition, bool, NodeId>> candidates;
  for (const auto& [peer, report] : reports_) {
    if (report.condition <= worst && raft_.state().configuration().is_voter(peer) &&
        raft_.state().is_recently_active(peer, ctx.now.mono) &&
        raft_.state().progress_of(peer)->state() != raft::Progress::State::snapshot) {
      candidates.emplace(report.condition, peer <= last_successor_, peer);
    }
  }
  if (!candidates.empty()) {
    last_successor_ = std::get<NodeId>(*candidates.begin());
    raft_.transfer_leadership(ctx, last_successor_);
  }
}

std::vector<NodeId> Monitor::snapshot_receivers() const {
  if (!raft_.state().is_leader() || condition() != Condition::intact) {
    return {};
  }
  std::vector<NodeId> peers = raft_.state().peers_awaiting_snapshot();
  for (const auto& [peer, report] : reports_) {
    if (report.condition == Condition::excluded) {
      std::erase(peers, peer);
    } else if (report.condition == Condition::repairing &&
               raft_.state().progress_of(peer) != nullptr) {
      peers.push_back(peer);
    }
  }
  return peers;
}

bool Monitor::vouch_for(const NodeId& peer, Index index, Instant since, Instant now) {
  if (!compares() || (comparison_.confirmed() >= index && agreed_at_.mono >= since)) {
    return true;
  }
  find_intact_voters(now);
  const std::vector<NodeId> voters = raft_.state().configuration().voters();
  const std::size_t needed = std::max<std::size_t>(2, raft::quorum_size(voters.size()));
  if (is_disputed() ||
      (other_intact_voters() + 1 >= needed && now - since <= confirmation_rounds_max * interval_)) {
    return false;
  }
  const auto could_compare = [&](const NodeId& voter) {
    return voter == self_ ||
           (condition_of(voter) != Condition::repairing &&
            raft_.state().progress_of(voter)->state() != raft::Progress::State::snapshot) ||
           !raft_.state().is_recently_active(voter, now);
  };
  const raft::Progress& progress = *raft_.state().progress_of(peer);
  const bool stores_entries =
      progress.state() != raft::Progress::State::snapshot && progress.write_rate > 0;
  const Index decided_at = reports_.contains(peer) ? reports_.at(peer).decided_at : Index{};
  return !stores_entries || (decided_at != Index{} && comparison_.confirmed() >= decided_at) ||
         static_cast<std::size_t>(std::ranges::count_if(voters, could_compare)) < needed;
}

}  // namespace graftd::integrity
