#include "viz/health/timeline/cause.hpp"
#include "viz/health/timeline/format.hpp"
#include "viz/health/timeline/render.hpp"

#include <algorithm>

namespace graftd::viz::timeline {
namespace {

using diagnosis::CauseCode;
using Reason = RoleChanged::Reason;

// A leader that was killed or cut off reports the end of its leadership only when it returns.
bool has_outlasted(const Leadership& leadership,
                   const Failure& failure,
                   const Records& records,
                   const RaftHistory& history) {
  const std::int64_t end_us = failure.end_us();
  if (&leadership != history.leadership_at(end_us) ||
      (leadership.end != nullptr && leadership.end->mark.at_us <= end_us)) {
    return false;
  }
  if (records.moments.empty()) {
    return true;
  }
  const auto standing_in = [&](std::size_t moment) {
    const auto& standings = records.moments[moment]->members;
    const auto found = standings.find(leadership.leader);
    return found == standings.end() ? Standing::serving : found->second;
  };
  const std::size_t last = moment_index_at(records.moments, end_us);
  for (std::size_t moment = moment_index_at(records.moments, failure.begin().at_us); moment < last;
       ++moment) {
    if (standing_in(moment) == Standing::down) {
      return false;
    }
  }
  return !diagnosis::is_absent(standing_in(last)) && standing_in(last) != Standing::unreported;
}

class FailureWriter {
 public:
  FailureWriter(const Failure& failure, const Records& records, const RaftHistory& history)
      : failure_(failure),
        records_(records),
        cause_(find_cause(failure, records)),
        failover_(failure.failovers.empty() ? nullptr : &failure.failovers.front()),
        leadership_(failover_ != nullptr ? failover_->before
                                         : history.leadership_at(failure.begin().at_us)),
        has_kept_leader_(failover_ == nullptr && leadership_ != nullptr &&
                         has_outlasted(*leadership_, failure, records, history)),
        subject_(find_subject()) {}

  Incident write() const {
    const Mark begin = failure_.begin();
    Incident incident{.id = begin.evidence,
                      .from_us = begin.at_us,
                      .kind = kind(),
                      .level = level(),
                      .title = describe_trouble(),
                      .impact = describe_impact(),
                      .cause = cause_.code,
                      .explanation = cause_.explanation,
                      .members = failure_.members(),
                      .steps = render_failure_steps(failure_, records_)};
    add_sentence(incident.title, describe_leadership());
    if (failure_.end_us() != never_us) {
      incident.to_us = failure_.end_us();
    }
    const Leadership* kept = has_kept_leader_ ? leadership_ : nullptr;
    if (const Leadership* leadership = failover_ != nullptr ? failover_->after : kept) {
      incident.leader = leadership->leader;
      incident.term = leadership->term;
    }
    if (failover_ != nullptr && failover_->is_outage) {
      incident.outage = {failover_->begin.at_us};
      if (failover_->after != nullptr) {
        incident.outage->to_us = failover_->end_us();
      }
    }
    return incident;
  }

 private:
  bool is_leader(const std::string& member) const {
    return leadership_ != nullptr && leadership_->leader == member &&
           (failover_ != nullptr || has_kept_leader_);
  }

  // Returns the absence that the title is about: the longest one of the leader, or else of any
  // member. Returns null if there is none.
  const Absence* find_subject() const {
    const auto found = std::ranges::max_element(failure_.absences, {}, [&](const Absence& absence) {
      return std::pair(is_leader(absence.member), absence.end_us() - absence.begin.at_us);
    });
    return found == failure_.absences.end() ? nullptr : &*found;
  }

  bool has_leader_subject() const { return subject_ != nullptr && is_leader(subject_->member); }

  Reason reason() const {
    return failover_ != nullptr ? step_down_reason(*failover_) : Reason::other;
  }

  std::optional<Exited::Reason> exit_reason() const {
    const Observation* exit = subject_ != nullptr ? find_exit(*subject_, records_) : nullptr;
    return exit != nullptr ? std::optional(std::get<Exited>(exit->body).reason) : std::nullopt;
  }

  std::string kind() const {
    if (failure_.quorum_loss) {
      return "quorum-lost";
    }
    if (failover_ != nullptr || has_leader_subject()) {
      return leader_kind();
    }
    if (subject_ == nullptr) {
      return "fault-injected";
    }
    return exit_reason() == Exited::Reason::failed ? "process-exited" : "follower-unavailable";
  }

  std::string leader_kind() const {
    switch (cause_.code) {
      case CauseCode::planned:
        if (reason() == Reason::removed) {
          return "leader-removed";
        }
        return exit_reason() ? "leader-shutdown" : "leader-transferred";
      case CauseCode::process_stopped:
        return exit_reason() == Exited::Reason::failed ? "leader-failed" : "leader-stopped";
      case CauseCode::process_paused:
        return "leader-paused";
      case CauseCode::network_partition:
        return "leader-partitioned";
      case CauseCode::slow_disk:
        return "leader-disk-slow";
      case CauseCode::disk_full:
        return "leader-disk-full";
      case CauseCode::data_corrupt:
        return "leader-damaged";
      default:
        break;
    }
    if (subject_ == nullptr && reason() == Reason::quorum_lost) {
      return "quorum-lost";
    }
    return subject_ == nullptr && reason() == Reason::higher_term ? "leader-deposed"
                                                                  : "leader-lost";
  }

  Level level() const {
    if (records_.is_live && failover_ != nullptr && failover_->after == nullptr &&
        failover_->is_outage) {
      return Level::bad;
    }
    return cause_.code == CauseCode::planned && !failure_.quorum_loss ? Level::ok : Level::warn;
  }

  // ---- The first sentence of the title ----

  Text describe_trouble() const {
    if (failure_.quorum_loss) {
      return describe_quorum_loss(*failure_.quorum_loss);
    }
    if (subject_ != nullptr && (has_leader_subject() || failover_ == nullptr)) {
      return describe_absences();
    }
    if (failover_ != nullptr) {
      return describe_leader_loss();
    }
    return format_text("A fault was injected: {}.",
                       {link(failure_.injection->description, failure_.injection->begin)});
  }

  Text describe_quorum_loss(const QuorumLoss& loss) const {
    const Standing first = loss.missing.begin()->second;
    const bool is_uniform =
        std::ranges::all_of(loss.missing, [&](const auto& each) { return each.second == first; });
    const std::size_t count = loss.missing.size();
    const std::string share =
        count == loss.voter_count ? "All" : capitalize(format_count(count)) + " of";
    const std::string subject = loss.voter_count == 1
                                    ? loss.missing.begin()->first
                                    : share + " " + format_count(loss.voter_count) + " nodes";
    return format_text("{} {} {}.",
                       {link(subject, failure_.begin()),
                        plain(form_of_be(count, records_.is_live && loss.to_us == never_us)),
                        plain(is_uniform ? std::string(describe(first)) : "unavailable")});
  }

  // Names the members that had the standing of the subject, and gives the time that all of them had
  // it. While the subject is absent, those that have returned are left out.
  Text describe_absences() const {
    diagnosis::NameSet names;
    std::int64_t from_us = subject_->begin.at_us;
    std::int64_t to_us = subject_->end_us();
    for (const Absence& absence : failure_.absences) {
      const bool is_alike = absence.standing == subject_->standing &&
                            (subject_->end || !absence.end) && absence.member != subject_->member;
      if (is_alike && !names.contains(absence.member)) {
        names.insert(absence.member);
        from_us = std::max(from_us, absence.begin.at_us);
        to_us = std::min(to_us, absence.end_us());
      }
    }
    names.insert(subject_->member);
    const TextSpan members = link(format_list({names.begin(), names.end()}), subject_->begin);
    if (names.size() == 1 && exit_reason()) {
      return describe_exit(members);
    }
    if (subject_->standing == Standing::starting) {
      return format_text("{} restarted.", {members});
    }
    if (subject_->standing == Standing::down && has_leader_subject()) {
      return format_text("{} stopped.", {members});
    }
    const TextSpan verb = plain(form_of_be(names.size(), records_.is_live && !subject_->end));
    const TextSpan standing = plain(std::string(describe(subject_->standing)));
    // Another fault has interrupted the standing of a member that had it twice.
    const auto alike =
        std::ranges::count(failure_.absences, subject_->standing, &Absence::standing);
    if (!subject_->end || to_us <= from_us || alike > std::ssize(names)) {
      return format_text("{} {} {}.", {members, verb, standing});
    }
    return format_text("{} {} {} for {}.",
                       {members, verb, standing, duration_span(to_us - from_us)});
  }

  Text describe_exit(const TextSpan& member) const {
    if (exit_reason() == Exited::Reason::reload) {
      return format_text("{} reloaded its state.", {member});
    }
    if (exit_reason() == Exited::Reason::failed) {
      return format_text("{} exited with an error.", {member});
    }
    if (!subject_->end || has_leader_subject() || subject_->standing == Standing::starting) {
      return format_text("{} was shut down.", {member});
    }
    return format_text("{} was shut down and was back after {}.",
                       {member, duration_span(subject_->end_us() - subject_->begin.at_us)});
  }

  Text describe_leader_loss() const {
    const TextSpan leader = link(failover_->before->leader, failover_->begin);
    if (failover_->is_transfer) {
      return format_text("{} transferred leadership to {}.",
                         {leader, link(failover_->after->leader, failover_->after->begin)});
    }
    const Observation* end = failover_->before->end;
    const bool has_resigned = end != nullptr && end->mark.at_us <= failover_->end_us();
    switch (has_resigned ? reason() : Reason::other) {
      case Reason::quorum_lost:
        return format_text("{} lost its quorum.", {leader});
      case Reason::removed:
        return format_text("{} was removed.", {leader});
      case Reason::disk_stalled:
      case Reason::disk_full:
        return format_text("{} stepped down because of its disk.", {leader});
      default:
        return format_text("{} lost leadership.", {leader});
    }
  }

  // ---- The second sentence of the title, and the impact ----

  Text describe_leadership() const {
    if (failover_ == nullptr) {
      if (!has_kept_leader_ || failure_.quorum_loss) {
        return {};
      }
      const bool is_ongoing = records_.is_live && failure_.end_us() == never_us;
      return format_text(is_ongoing ? "{} is the leader." : "{} remained the leader.",
                         {link(leadership_->leader, leadership_->begin)});
    }
    const Leadership* after = failover_->after;
    if (after == nullptr) {
      return records_.is_live && failover_->is_outage ? format_text("There is no new leader yet.")
                                                      : Text{};
    }
    if (failover_->is_transfer && !has_leader_subject()) {
      return {};
    }
    const TextSpan leader = link(after->leader, after->begin);
    const TextSpan verb =
        plain(after->leader == failover_->before->leader ? "was elected again" : "took over");
    if (!failover_->is_outage) {
      return format_text("{} {}.", {leader, verb});
    }
    return format_text("{} {} after {}.", {leader, verb, outage_span()});
  }

  TextSpan outage_span() const {
    return duration_span(failover_->end_us() - failover_->begin.at_us);
  }

  Text describe_impact() const {
    Text text;
    if (failover_ != nullptr && failover_->is_outage && failover_->after != nullptr) {
      // Writes can fail before any member shows it.
      text = format_text("Writes were unavailable for at least {}.", {strong(outage_span().text)});
    } else if (failover_ != nullptr && failover_->is_outage && records_.is_live) {
      text = format_text("Writes are unavailable.");
    }
    if (const std::size_t count = failure_.failovers.size(); count > 1) {
      add_sentence(
          text, format_text("The cluster lost its leader {} times.", {plain(format_count(count))}));
    }
    return text;
  }

  const Failure& failure_;
  const Records& records_;
  const Cause cause_;
  const Failover* const failover_;      // The first one; may be null.
  const Leadership* const leadership_;  // The one at the beginning; may be null.
  const bool has_kept_leader_;          // That leadership outlasted the failure.
  const Absence* const subject_;
};

}  // namespace

Incident render_failure(const Failure& failure,
                        const Records& records,
                        const RaftHistory& history) {
  return FailureWriter(failure, records, history).write();
}

}  // namespace graftd::viz::timeline
