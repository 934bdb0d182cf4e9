#include "viz/health/timeline/cause.hpp"

#include "viz/health/timeline/format.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>
#include <array>
#include <optional>

namespace graftd::viz::timeline {
namespace {

using diagnosis::CauseCode;

Cause make_cause(CauseCode code, std::string_view pattern, TextSpan span) {
  return {code, format_text(pattern, {std::move(span)})};
}

// Returns the report of a problem of `kind` that `member` still had at `at_us`, or null.
const Observation* find_impairment(const Records& records,
                                   const std::string& member,
                                   Impaired::Kind kind,
                                   std::int64_t at_us) {
  for (const Observation& each :
       records.observations.landmarks_until(at_us) | boost::adaptors::reversed) {
    if (each.member != member) {
      continue;
    }
    const auto* impaired = std::get_if<Impaired>(&each.body);
    if (impaired != nullptr && impaired->kind == kind) {
      return impaired->is_active ? &each : nullptr;
    }
    if (std::holds_alternative<Started>(each.body)) {
      break;  // A new process reports the problems that remain.
    }
  }
  return nullptr;
}

// Each of the following functions returns a cause if the records state it.

std::optional<Cause> leader_impairment(const Failure& failure, const Records& records) {
  if (failure.failovers.empty()) {
    return std::nullopt;
  }
  const Failover& failover = failure.failovers.front();
  const std::string& leader = failover.before->leader;
  const RoleChanged::Reason reason = step_down_reason(failover);
  const bool blames_disk =
      reason == RoleChanged::Reason::disk_stalled || reason == RoleChanged::Reason::disk_full;
  if (!blames_disk && failover.before->transfer == nullptr) {
    return std::nullopt;
  }
  const Mark& mark = (blames_disk ? failover.before->end : failover.before->transfer)->mark;
  if (reason == RoleChanged::Reason::disk_full ||
      find_impairment(records, leader, Impaired::Kind::disk_full, mark.at_us) != nullptr) {
    return make_cause(CauseCode::disk_full,
                      "{} had too little disk space, or could not write its files.",
                      link(leader, mark));
  }
  if (blames_disk) {
    return make_cause(
        CauseCode::slow_disk, "The disk of {} did not respond in time.", link(leader, mark));
  }
  if (const auto* damage = find_impairment(records, leader, Impaired::Kind::damage, mark.at_us)) {
    return make_cause(
        CauseCode::data_corrupt, "{} had found damaged data.", link(leader, damage->mark));
  }
  return std::nullopt;
}

// Several members may have left, so a shutdown is the cause only if all of them announced one.
std::optional<Cause> announced_exit(const Failure& failure, const Records& records) {
  std::optional<Cause> cause;
  for (const Absence& absence : failure.absences) {
    const Observation* exit = find_exit(absence, records);
    if (exit == nullptr && absence.standing == Standing::down) {
      return std::nullopt;
    }
    if (exit == nullptr) {
      continue;
    }
    const TextSpan member = link(absence.member, exit->mark);
    const auto& exited = std::get<Exited>(exit->body);
    if (exited.reason == Exited::Reason::reload) {
      return make_cause(CauseCode::data_corrupt, "{} had found damaged data.", member);
    }
    if (exited.reason == Exited::Reason::failed) {
      const TextSpan error = plain(exited.error.empty() ? "no reason given" : exited.error);
      return Cause{CauseCode::process_stopped, format_text("{} exited: {}.", {member, error})};
    }
    const std::string subject =
        failure.quorum_loss ? failure.absences.front().member : failure.members().front();
    if (!cause && absence.member == subject) {
      cause = make_cause(CauseCode::planned, "{} was asked to stop.", member);
    }
  }
  return cause;
}

// A leader that cannot report its own transfer, as with a full disk, may not have planned it.
std::optional<Cause> planned_handover(const Failure& failure, const Records&) {
  if (failure.failovers.empty()) {
    return std::nullopt;
  }
  const Failover& failover = failure.failovers.front();
  const Observation* transfer = failover.is_transfer ? failover.before->transfer : nullptr;
  const bool is_planned = (transfer != nullptr && transfer->member == failover.before->leader) ||
                          step_down_reason(failover) == RoleChanged::Reason::removed;
  return is_planned ? std::optional(Cause{CauseCode::planned}) : std::nullopt;
}

std::optional<Cause> stalled_process(const Failure& failure, const Records& records) {
  const std::int64_t at_us = failure.begin().at_us;
  for (const std::string& member : failure.suspects()) {
    for (const Observation& each :
         records.observations.landmarks_until(at_us + records.election_timeout_us) |
             boost::adaptors::reversed) {
      const auto* stall = std::get_if<Stalled>(&each.body);
      if (stall != nullptr && each.member == member &&
          each.mark.at_us + stall->duration_us > at_us) {
        return Cause{CauseCode::process_paused,
                     format_text("The process of {} did not run for {}.",
                                 {link(member, each.mark), duration_span(stall->duration_us)})};
      }
    }
  }
  return std::nullopt;
}

std::optional<Cause> down_member(const Failure& failure, const Records& records) {
  const std::vector<std::string> suspects = failure.suspects();
  const auto down = std::ranges::find_if(failure.absences, [&](const Absence& absence) {
    return absence.standing == Standing::down && find_exit(absence, records) == nullptr &&
           std::ranges::contains(suspects, absence.member);
  });
  if (down == failure.absences.end() ||
      down->begin.at_us > failure.absences.front().begin.at_us + records.reaction_us()) {
    return std::nullopt;
  }
  return make_cause(CauseCode::process_stopped,
                    "The host of {} refused connections.",
                    link(down->member, down->begin));
}

std::optional<Cause> measured_problem(const Failure& failure, const Records& records) {
  const diagnosis::Finding* finding = find_finding(records,
                                                   failure,
                                                   {CauseCode::data_corrupt,
                                                    CauseCode::data_lost,
                                                    CauseCode::cluster_id_mismatch,
                                                    CauseCode::disk_full,
                                                    CauseCode::peer_certificate,
                                                    CauseCode::wrong_address,
                                                    CauseCode::slow_disk,
                                                    CauseCode::process_paused,
                                                    CauseCode::network_partition,
                                                    CauseCode::slow_link,
                                                    CauseCode::lossy_link,
                                                    CauseCode::process_stopped});
  if (finding == nullptr) {
    return std::nullopt;
  }
  return Cause{finding->cause, {plain(finding->explanation)}};
}

// There is no verdict for the time before the oldest report, but there may be events. A leader
// that steps down is running, so a firewall must have refused the connection.
std::optional<Cause> refused_connection(const Failure& failure, const Records& records) {
  if (failure.failovers.empty() ||
      step_down_reason(failure.failovers.front()) != RoleChanged::Reason::other) {
    return std::nullopt;
  }
  const Failover& failover = failure.failovers.front();
  for (const Observation& each : records.observations.between(
           failover.begin.at_us, failover.end_us() + records.election_timeout_us)) {
    const auto* refused = std::get_if<ConnectionRefused>(&each.body);
    if (refused != nullptr && refused->peer == failover.before->leader) {
      return make_cause(CauseCode::process_stopped,
                        "The host of {} refused connections.",
                        link(refused->peer, each.mark));
    }
  }
  return std::nullopt;
}

// ---- Injected faults ----

// A description can contain commas, so semicolons separate the faults.
Text render_faults(std::string_view introduction, const Injections& faults) {
  constexpr std::size_t listed_max = 20;
  Text text = format_text(introduction);
  for (std::size_t i = 0; i < std::min(faults.size(), listed_max); ++i) {
    add_sentence(text,
                 format_text(i + 1 < faults.size() ? "{};" : "{}.",
                             {link(faults[i]->description, faults[i]->begin)}));
  }
  if (faults.size() > listed_max) {
    add_sentence(text,
                 format_text("and {} more.", {plain(format_count(faults.size() - listed_max))}));
  }
  return text;
}

Text render_active_faults(const Injections& faults) {
  return render_faults(
      faults.size() > 1 ? "Injected faults at that time:" : "Injected fault at that time:", faults);
}

// Returns the cause that the faults of `failure` share, or else what happened to the members.
CauseCode shared_cause(const Failure& failure) {
  const CauseCode first = cause_of_fault(failure.faults.front()->kind);
  if (std::ranges::all_of(failure.faults, [&](const Injection* fault) {
        return cause_of_fault(fault->kind) == first;
      })) {
    return first;
  }
  if (failure.quorum_loss) {
    const diagnosis::Standings& missing = failure.quorum_loss->missing;
    const Standing standing = missing.begin()->second;
    const bool is_uniform =
        std::ranges::all_of(missing, [&](const auto& each) { return each.second == standing; });
    const CauseCode cause = is_uniform ? cause_of_standing(standing) : CauseCode::unknown;
    return cause != CauseCode::unknown ? cause : CauseCode::quorum_lost;
  }
  if (failure.injection != nullptr) {
    return cause_of_fault(failure.injection->kind);
  }
  return failure.absences.empty() ? CauseCode::unknown
                                  : cause_of_standing(failure.absences.front().standing);
}

// Only an injected fault cuts a member off, and the members measure a fault like a real problem.
bool repeats_faults(const Cause& observed, const Failure& failure) {
  return (!failure.absences.empty() && failure.absences.front().standing == Standing::cut_off) ||
         (is_measurable(observed.code) &&
          std::ranges::any_of(failure.faults, [&](const Injection* fault) {
            return cause_of_fault(fault->kind) == observed.code;
          }));
}

}  // namespace

Cause find_cause(const Failure& failure, const Records& records) {
  const Injections& faults = failure.faults;
  Cause observed = failure.injection == nullptr ? find_observed_cause(failure, records) : Cause{};
  if (faults.empty()) {
    return observed;
  }
  if (failure.injection != nullptr || repeats_faults(observed, failure)) {
    return {shared_cause(failure),
            faults.size() > 1 ? render_active_faults(faults)
                              : render_faults("Injected fault:", faults)};
  }
  const bool is_unexplained = observed.explanation.empty() && observed.code != CauseCode::planned;
  const bool may_have_contributed =
      failure.has_outage() && !std::ranges::all_of(faults, [&](const Injection* fault) {
        return fault->is_mild(records.election_timeout_us);
      });
  if (is_unexplained || may_have_contributed) {
    add_sentence(observed.explanation, render_active_faults(faults));
  }
  return observed;
}

bool is_measurable(CauseCode cause) {
  return cause == CauseCode::network_partition || cause == CauseCode::slow_link ||
         cause == CauseCode::lossy_link || cause == CauseCode::slow_disk;
}

Cause find_observed_cause(const Failure& failure, const Records& records) {
  constexpr std::array lookups = {leader_impairment,
                                  announced_exit,
                                  planned_handover,
                                  stalled_process,
                                  down_member,
                                  measured_problem,
                                  refused_connection};
  for (const auto& look_up : lookups) {
    if (std::optional<Cause> cause = look_up(failure, records)) {
      return *std::move(cause);
    }
  }
  const bool has_lost_contact =
      std::ranges::contains(failure.absences, Standing::unreachable, &Absence::standing) ||
      (!failure.failovers.empty() &&
       step_down_reason(failure.failovers.front()) == RoleChanged::Reason::quorum_lost);
  return {has_lost_contact ? CauseCode::peer_unreachable : CauseCode::unknown};
}

// The peers of a member can lose it just before or well after its last event.
const Observation* find_exit(const Absence& absence, const Records& records) {
  const std::int64_t at_us = absence.begin.at_us;
  const Observation* exit = nullptr;
  for (const Observation& each : records.observations.between(
           at_us - records.reaction_us(),
           std::min(absence.end_us(), at_us + records.election_timeout_us))) {
    if (each.member == absence.member && std::holds_alternative<Exited>(each.body)) {
      exit = &each;
    } else if (each.member == absence.member && std::holds_alternative<Started>(each.body) &&
               each.mark.at_us < at_us) {
      exit = nullptr;
    }
  }
  return exit;
}

RoleChanged::Reason step_down_reason(const Failover& failover) {
  const Observation* end = failover.before->end;
  const auto* change = end == nullptr ? nullptr : std::get_if<RoleChanged>(&end->body);
  return change == nullptr ? RoleChanged::Reason::other : change->reason;
}

}  // namespace graftd::viz::timeline
