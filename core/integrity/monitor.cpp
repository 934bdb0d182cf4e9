#include "core/integrity/monitor.hpp"

#include "core/kv/command.hpp"
#include "core/time_format.hpp"

#include <algorithm>

namespace graftd::integrity {
namespace {

// Digests arrive one by one, so a shorter dispute is not logged.
constexpr int disputed_rounds_min = 3;
// The longest wait for a confirmation, in intervals. Voters can respond and yet apply nothing.
constexpr int confirmation_rounds_max = 20;

constexpr std::array fault_names = {
    "state_file", "log_file", "memory", "values", "unreadable", "outvoted"};

std::string exposed_since(WallInstant time) {
  return "clients of this member may have seen wrong data since " +
         (time == WallInstant{}
              ? "its latest start, or longer"
              : format_rfc3339(time.time_since_epoch() / std::chrono::seconds(1)));
}

}  // namespace

Monitor::Monitor(const NodeId& self,
                 Duration interval,
                 std::string_view record,
                 raft::Raft& raft,
                 event::Recorder& recorder)
    : self_(self), interval_(interval), raft_(raft), recorder_(recorder) {
  ByteReader in(record);  // Reads zeros from an empty record.
  const auto time = [&] { return WallInstant(Duration(in.signed_varint())); };
  record_ = {
      in.boolean(),
      in.boolean(),
      in.varint(),
      in.varint(),
      {std::string(in.text()), std::string(in.text()), std::string(in.text()), time(), time()}};
  if (std::exchange(record_.is_excluded, false)) {
    record_.repairs_in_a_row = repairs_in_a_row_max - 1;  // The operator asks for another attempt.
  }
}

void Monitor::save(raft::StepContext& ctx) const {
  ByteWriter out(ctx.out.write.integrity_record.emplace());
  out.boolean(record_.needs_confirmation);
  out.boolean(record_.is_excluded);
  out.varint(record_.repairs);
  out.varint(record_.repairs_in_a_row);
  out.text(record_.incident.fault);
  out.text(record_.incident.description);
  out.text(record_.incident.exposure);
  out.signed_varint(record_.incident.found_at.time_since_epoch().count());
  out.signed_varint(record_.incident.repaired_at.time_since_epoch().count());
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
  return interval_ > Duration{} && !raft_.committed_configuration().members.empty();
}

std::size_t Monitor::other_intact_voters() const {
  return static_cast<std::size_t>(std::ranges::count_if(intact_voters_, [&](const NodeId& voter) {
    return compares() && voter != self_ && raft_.configuration().is_voter(voter);
  }));
}

Condition Monitor::impaired_condition() const {
  if (previous_condition_ == Condition::reloading) {
    return Condition::reloading;
  }
  // With damaged values, the digests are still right, so they first serve to confirm the leader.
  const bool is_replaced = has(Fault::values) && can_be_replaced();
  if (has(Fault::memory) || has(Fault::unreadable) || has(Fault::outvoted) ||
      (is_replaced && (decided_at_ != Index{} || is_apply_blocked_))) {
    const bool is_spare =
        other_intact_voters() >= raft::quorum_size(raft_.configuration().voters().size());
    return record_.repairs_in_a_row >= repairs_in_a_row_max && is_spare ? Condition::excluded
           : has(Fault::memory)                                         ? Condition::reloading
                                                                        : Condition::repairing;
  }
  return record_.needs_confirmation || is_replaced ? Condition::verifying
         : has(Fault::values)                      ? Condition::degraded
                                                   : Condition::intact;
}

// A member that would decline the leadership must not count as a replacement.
Condition Monitor::reported_condition() const {
  const bool can_lead = raft_.disk_space() == DiskSpace::enough && !raft_.is_rolled_back();
  return std::max(condition(), can_lead ? Condition::intact : Condition::degraded);
}

void Monitor::on_fault(raft::StepContext& ctx, Fault fault, const std::string& description) {
  const bool is_known = has(fault);
  if (is_known && (fault != Fault::values || faults_[fault] == description)) {
    return;
  }
  faults_[fault] = description;
  // The exposure of an outvoted state must not be overwritten by a later fault.
  if (!record_.needs_confirmation) {
    record_.incident.exposure = fault == Fault::outvoted ? exposed_since(agreed_at_.wall)
                                : fault == Fault::memory ? exposed_since(scrub_started_at_)
                                                         : "no client has received damaged data";
  }
  record_.incident = {fault_names.at(static_cast<std::size_t>(fault)),
                      description,
                      record_.incident.exposure,
                      ctx.now.wall};
  record_.needs_confirmation |= fault == Fault::outvoted;
  save(ctx);
  log(ctx,
      "error",
      fault == Fault::outvoted ? "state differs from the majority" : "found damaged data",
      "",
      event::log_codes::damaged);
}

// Whatever the process has cached from an outvoted state is wrong too, so it starts again.
void Monitor::on_state_replaced(raft::StepContext& ctx) {
  comparison_.reset();
  if (faults_.erase(Fault::outvoted) > 0) {
    faults_.try_emplace(Fault::memory);
  }
  if (faults_.erase(Fault::values) + faults_.erase(Fault::unreadable) > 0 && !has(Fault::memory)) {
    probation_left_ = 1;
    ++record_.repairs_in_a_row;
    save(ctx);
  }
  faults_.erase(Fault::state_file);
}

void Monitor::on_scrubbed(raft::StepContext& ctx, WallInstant started_at) {
  scrub_started_at_ = started_at;
  scrubbed_at_ = ctx.now.wall;
  if (record_.repairs_in_a_row > 0 && !record_.incident.is_open() &&
      started_at >= record_.incident.repaired_at && --probation_left_ <= 0) {
    record_.repairs_in_a_row = 0;
    save(ctx);
  }
}

void Monitor::on_condition_changed(raft::StepContext& ctx) {
  previous_condition_ = condition();
  owes_report_ = true;
  next_check_ = ctx.now.mono;
  record_.is_excluded = condition() == Condition::excluded;
  if (condition() == Condition::degraded) {
    log(ctx,
        "error",
        "serving all but the damaged values, because no intact member can take over",
        std::string(damaged_values_advice));
  } else if (condition() == Condition::repairing) {
    log(ctx, "warn", "not serving clients until an intact member has sent its state", "");
  } else if (condition() == Condition::reloading) {
    ++record_.repairs_in_a_row;
    log(ctx, "warn", "reloading the state from disk", "");
  } else if (condition() == Condition::excluded) {
    log(ctx,
        "error",
        "staying out of service after repeated repairs",
        std::string(exclusion_advice));
  }
  save(ctx);
}

void Monitor::advance(raft::StepContext& ctx, bool has_alarm) {
  if (condition() != previous_condition_) {
    on_condition_changed(ctx);
  }
  if (record_.incident.is_open() && faults_.empty() && !record_.needs_confirmation &&
      !raft_.is_rolled_back()) {
    record_.incident.repaired_at = std::max(ctx.now.wall, WallInstant(Duration(1)));  // Never 0.
    ++record_.repairs;
    save(ctx);
    log(ctx, "warn", "repaired this member", "", event::log_codes::repaired);
  }
  using enum raft::Raft::Takeover;
  raft_.set_takeover(!may_serve() ? never : is_leader_wrong_ ? with_low_space : with_enough_space);
  if (!std::exchange(is_leading_, raft_.is_leader() && compares()) && is_leading_) {
    leading_since_ = next_check_ = ctx.now.mono;
    reports_.clear();
  }
  if (is_leading_ && ctx.now.mono >= next_check_) {
    lead(ctx, has_alarm);
  }
  // A disputed leader may be unable to commit its own removal, because it completes no snapshot.
  if (raft_.is_leader() &&
      (!may_serve() || (is_disputed() && !raft_.configuration().is_voter(self_))) &&
      !raft_.is_transferring()) {
    hand_over(ctx);
  }
  if (std::exchange(owes_report_, false) && compares() && !raft_.is_leader() && raft_.leader()) {
    send(ctx,
         *raft_.leader(),
         {.condition = reported_condition(),
          .digests = comparison_.recent(true),
          .lacks_state = has(Fault::unreadable) || has(Fault::outvoted),
          .decided_at = decided_at_});
  }
}

IntegrityStatus Monitor::status() const {
  return {
      condition(),
      record_.incident,
      record_.repairs,
      agreed_at_.wall,
      scrubbed_at_,
      disputed_rounds_ >= disputed_rounds_min ? comparison_.opponents() : std::vector<NodeId>()};
}

// ---- Comparing ----

// Checks are not traced, because they are no part of Raft.
void Monitor::send(raft::StepContext& ctx, const NodeId& to, const Check& check) {
  ctx.out.messages.push_back(raft_.make_message(ctx, to, raft::StateCheck{encode_check(check)}));
}

void Monitor::on_check(raft::StepContext& ctx, const raft::Message& message, const Check& check) {
  const bool is_report = raft_.progress_of(message.from) != nullptr;
  if (message.term != raft_.term() || (!is_report && raft_.leader() != message.from)) {
    return;
  }
  for (const auto& [index, digests] : check.digests) {
    for (const auto& [member, digest] : digests) {
      if (is_report ? member == message.from
                    : member != self_ && raft_.configuration().contains(member)) {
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

void Monitor::evaluate(raft::StepContext& ctx) {
  using enum Comparison::Verdict::Kind;
  const Comparison::Verdict verdict = comparison_.evaluate(raft_.configuration().voters());
  // An older split may include a digest that its member has since withdrawn.
  split_at_ =
      verdict.kind == split && verdict.taken_at.mono > leading_since_ ? verdict.index : Index{};
  decided_at_ = verdict.kind == outvoted || verdict.kind == confirmed ? verdict.index : decided_at_;
  if (verdict.kind == outvoted) {
    on_fault(ctx,
             Fault::outvoted,
             "a majority had another state at log index " + std::to_string(verdict.index.value) +
                 ": " + verdict.difference);
  } else if (verdict.kind == confirmed && may_apply()) {
    disputed_rounds_ = std::exchange(agreed_at_, verdict.taken_at).mono == verdict.taken_at.mono
                           ? disputed_rounds_
                           : 0;
    if (std::exchange(record_.needs_confirmation, false)) {
      save(ctx);
    }
  }
}

void Monitor::track_dispute(raft::StepContext& ctx) {
  const std::vector<NodeId> opponents = comparison_.opponents();
  if (opponents.empty() || !may_apply()) {
    disputed_rounds_ = 0;
  } else if (disputed_rounds_ < disputed_rounds_min && ++disputed_rounds_ == disputed_rounds_min) {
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
  intact_voters_ = raft_.configuration().voters();
  std::erase_if(intact_voters_, [&](const NodeId& voter) {
    if (voter == self_) {
      return condition() != Condition::intact;
    }
    return condition_of(voter) != Condition::intact ||
           raft_.progress_of(voter)->state() == raft::Progress::State::snapshot ||
           (!raft_.is_recently_active(voter, now) && now >= leading_since_ + interval_);
  });
}

void Monitor::lead(raft::StepContext& ctx, bool has_alarm) {
  next_check_ = ctx.now.mono + interval_;
  evaluate(ctx);
  track_dispute(ctx);
  // As in etcd, an alarm without a majority names no member.
  if (split_at_ > alarm_index_ && !has_alarm && !raft_.is_transferring() &&
      raft_.disk_space() != DiskSpace::none) {
    alarm_index_ =
        raft_.propose(ctx, kv::encode_command(kv::SetAlarm{{kv::AlarmType::corrupt}, true}), "")
            .index;
  }
  find_intact_voters(ctx.now.mono);
  const Check check{
      condition(), comparison_.recent(false), raft_.log().last_index(), intact_voters_};
  for (const auto& [member, details] : raft_.configuration().members) {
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
  std::set<std::tuple<Condition, bool, NodeId>> candidates;
  for (const auto& [peer, report] : reports_) {
    if (report.condition <= Condition::degraded && raft_.configuration().is_voter(peer) &&
        raft_.is_recently_active(peer, ctx.now.mono) &&
        raft_.progress_of(peer)->state() != raft::Progress::State::snapshot) {
      candidates.emplace(report.condition, peer <= last_successor_, peer);
    }
  }
  if (!candidates.empty()) {
    last_successor_ = std::get<NodeId>(*candidates.begin());
    raft_.transfer_leadership(ctx, last_successor_);
  }
}

std::vector<NodeId> Monitor::snapshot_receivers() const {
  if (!raft_.is_leader() || condition() != Condition::intact) {
    return {};
  }
  std::vector<NodeId> peers = raft_.peers_awaiting_snapshot();
  for (const auto& [peer, report] : reports_) {
    if (report.condition == Condition::excluded) {
      std::erase(peers, peer);
    } else if (report.condition == Condition::repairing && raft_.progress_of(peer) != nullptr) {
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
  const std::vector<NodeId> voters = raft_.configuration().voters();
  const std::size_t needed = std::max<std::size_t>(2, raft::quorum_size(voters.size()));
  if (is_disputed() ||
      (other_intact_voters() + 1 >= needed && now - since <= confirmation_rounds_max * interval_)) {
    return false;
  }
  const auto could_compare = [&](const NodeId& voter) {
    return voter == self_ ||
           (condition_of(voter) != Condition::repairing &&
            raft_.progress_of(voter)->state() != raft::Progress::State::snapshot) ||
           !raft_.is_recently_active(voter, now);
  };
  const raft::Progress& progress = *raft_.progress_of(peer);
  const bool stores_entries =
      progress.state() != raft::Progress::State::snapshot && progress.write_rate > 0;
  const Index decided_at = reports_.contains(peer) ? reports_.at(peer).decided_at : Index{};
  return !stores_entries || (decided_at != Index{} && comparison_.confirmed() >= decided_at) ||
         static_cast<std::size_t>(std::ranges::count_if(voters, could_compare)) < needed;
}

}  // namespace graftd::integrity
