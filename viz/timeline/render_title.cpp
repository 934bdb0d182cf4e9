// Renders the title of an incident: what happened to which member, which member took over, and
// after how long.
#include "core/duration.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

TextSpan elapsed_span(const TimeRange& from,
                      const TimeRange& to,
                      const std::vector<std::string>& evidence) {
  return with_evidence(describe_range(elapsed(from, to)), evidence);
}

// Returns the form of "to be" for `count` subjects, in the present tense if the incident is
// ongoing.
std::string verb_to_be(const IncidentAnalysis& analysis, std::size_t count) {
  return form_of_be(count, analysis.ongoing);
}

Text render_exit(const IncidentAnalysis& analysis) {
  const TextSpan subject = member_span(analysis, analysis.subject);
  return analysis.cause.detail.empty()
             ? format_text("{} exited unexpectedly.", {subject})
             : format_text("{} exited: {}.", {subject, plain(analysis.cause.detail)});
}

Text render_quorum_loss(const IncidentAnalysis& analysis) {
  const std::size_t missing = missing_members(analysis).size();
  const std::size_t total = analysis.raw.voters.size();
  const bool is_all = missing == total && total > 1;
  return format_text(
      "{} {} nodes {} {}.",
      {with_evidence(is_all ? "All" : capitalize(format_count(missing)) + " of",
                     analysis.cause.evidence),
       plain(format_count(total)),
       plain(form_of_be(missing, analysis.ongoing && !analysis.raw.quorum_restored_at)),
       plain(describe_missing(analysis))});
}

DurationRange pause_duration(const IncidentAnalysis& analysis) {
  return {analysis.cause.duration_us - analysis.cause.uncertainty_us, analysis.cause.duration_us};
}

Text render_pause(const IncidentAnalysis& analysis) {
  const TextSpan subject = member_span(analysis, analysis.subject);
  if (analysis.ongoing && analysis.cause.duration_us == 0) {
    return format_text("{} is paused.", {subject});
  }
  return analysis.cause.duration_us == 0
             ? format_text("{} was paused.", {subject})
             : format_text("{} was paused for {}.",
                           {subject, plain(describe_range(pause_duration(analysis)))});
}

// Returns the first sentence of the title, which says what happened to the leader.
Text render_leader_loss(const IncidentAnalysis& analysis) {
  const TextSpan subject = member_span(analysis, analysis.subject);
  switch (analysis.cause.kind) {
    case CauseCode::shutdown:
      return format_text("{} {}.", {subject, plain(describe_shutdown(analysis.cause))});
    case CauseCode::transferred:
      return format_text(analysis.cause.likely ? "{} transferred leadership to {}."
                                               : "{} transferred leadership to {} on request.",
                         {subject, member_span(analysis, analysis.cause.successor)});
    case CauseCode::disk_full:
      return analysis.cause.successor.empty()
                 ? format_text("The disk of {} is full.", {subject})
                 : format_text("The disk of {} is full. It transferred leadership to {}.",
                               {subject, member_span(analysis, analysis.cause.successor)});
    case CauseCode::data_corrupt:
      return format_text(analysis.is_transfer()
                             ? "{} found damaged data. It transferred leadership to {}."
                             : "{} found damaged data.",
                         {subject, member_span(analysis, analysis.cause.successor)});
    case CauseCode::member_removed:
      return format_text("{} was removed on request.", {subject});
    case CauseCode::process_failed:
      return render_exit(analysis);
    case CauseCode::quorum_lost:
      return render_quorum_loss(analysis);
    case CauseCode::stepped_down:
      return format_text("{} lost quorum.", {subject});
    case CauseCode::process_stopped:
      if (is_start_unobserved(analysis)) {
        return format_text("{} was restarted.", {subject});
      }
      return format_text(analysis.cause.likely ? "{} stopped responding." : "{} stopped.",
                         {subject});
    case CauseCode::slow_disk:
      return format_text(
          analysis.cause.likely ? "{} waited for its disk." : "The disk of {} became slow.",
          {subject});
    case CauseCode::process_paused:
      return render_pause(analysis);
    case CauseCode::network_partition:
      return analysis.cause.likely
                 ? format_text("{} lost contact with the other nodes.", {subject})
                 : format_text("{} {} partitioned.", {subject, plain(verb_to_be(analysis, 1))});
    case CauseCode::deposed:
      return format_text("{} appeared with a higher term.",
                         {member_span(analysis, analysis.cause.successor)});
    default:
      return format_text("{} lost leadership.", {subject});
  }
}

// Returns the second sentence of the title, which says which member took over and when.
Text render_succession(const IncidentAnalysis& analysis) {
  const std::optional<KnownLeader>& after = analysis.raw.leader_after;
  if (!after && analysis.ongoing && analysis.cause.kind == CauseCode::quorum_lost) {
    return {};  // The old leader may keep its role for a moment.
  }
  if (!after && analysis.ongoing) {
    const TextSpan since =
        plain(describe_duration(Duration(analysis.ctx.now_us - analysis.cause.since.from_us)));
    return format_text("No leader for {}.", {since});
  }
  if (!after) {
    return format_text(has_all_voter_logs(analysis) ? "No new leader was elected."
                                                    : "The next leader is unknown.");
  }
  const TextSpan subject = member_span(analysis, after->leader);
  const std::optional<TimeRange> restored_at = leader_restored_at(analysis);
  if (!restored_at) {
    return format_text("It is the leader again.");
  }
  if (analysis.raw.election_unobserved && analysis.term_changed()) {
    return format_text(after->leader == analysis.subject ? "Meanwhile {} was elected again."
                                                         : "Meanwhile {} took over.",
                       {subject});
  }
  const TextSpan time =
      elapsed_span(analysis.cause.since, *restored_at, {analysis.raw.id, after->evidence});
  if (!analysis.term_changed()) {
    return format_text("It resumed as leader after {}.", {time});
  }
  if (analysis.cause.kind == CauseCode::quorum_lost) {
    return format_text(is_start_unobserved(analysis) ? "Writes were unavailable for at least {}."
                                                     : "Writes were unavailable for {}.",
                       {time});
  }
  return after->leader == analysis.subject
             ? format_text("{} was elected again after {}.", {subject, time})
             : format_text("{} took over after {}.", {subject, time});
}

Text render_leader_title(const IncidentAnalysis& analysis) {
  Text text = render_leader_loss(analysis);
  if (!analysis.is_transfer()) {
    add_sentence(text, render_succession(analysis));
  }
  return text;
}

// Returns the members that the title names. The present tense leaves out those that have recovered.
std::vector<std::string> affected_members(const IncidentAnalysis& analysis) {
  std::vector<std::string> names = analysis.raw.members;
  if (analysis.ongoing) {
    std::erase_if(names,
                  [&](const std::string& name) { return !analysis.raw.awaited.contains(name); });
  }
  return names.empty() ? analysis.raw.members : names;
}

// Returns true if the incident continued after one of those members had been started again.
bool outlasted_restart(const IncidentAnalysis& analysis) {
  constexpr std::int64_t rejoin_us = 4 * second;
  const std::int64_t end_us = analysis.raw.to ? analysis.raw.to->from_us : analysis.ctx.now_us;
  const std::vector<std::string> names = affected_members(analysis);
  return std::ranges::any_of(analysis.raw.records, [&](const ObservationRecord& record) {
    return std::holds_alternative<Started>(record.obs.body) &&
           contains_name(names, record.obs.member) && record.obs.when.to_us + rejoin_us < end_us;
  });
}

// Returns the state of an unavailable follower, such as "down" or "partitioned".
std::string describe_outage(const IncidentAnalysis& analysis) {
  if (outlasted_restart(analysis)) {
    return "unavailable";
  }
  switch (analysis.cause.kind) {
    case CauseCode::network_partition:
      return analysis.cause.likely ? "unreachable" : "partitioned";
    case CauseCode::process_paused:
      return analysis.cause.likely ? "unreachable" : "paused";
    case CauseCode::process_stopped:
      if (!analysis.cause.likely || has_subject_log(analysis)) {
        return "down";
      }
      return analysis.ongoing ? "no longer reachable" : "unreachable";
    case CauseCode::process_failed:
    case CauseCode::shutdown:
    case CauseCode::quorum_lost:
      return "down";
    default:
      return "unreachable";
  }
}

Text render_member_names(const IncidentAnalysis& analysis) {
  Text text;
  const std::vector<std::string> names = affected_members(analysis);
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) {
      text.push_back(plain(i + 1 == names.size() ? " and " : ", "));
    }
    text.push_back(member_span(analysis, names[i]));
  }
  return text;
}

Text render_current_leader(const IncidentAnalysis& analysis) {
  const bool still_leading = !analysis.raw.leader_after && analysis.ctx.cluster.has_leader();
  const std::optional<KnownLeader>& after =
      still_leading ? analysis.ctx.cluster.known_leader() : analysis.raw.leader_after;
  if (!analysis.raw.leader_before || !after ||
      (analysis.raw.interrupted && !analysis.ctx.cluster.has_leader()) ||
      after->term != analysis.raw.leader_before->term) {
    return {};
  }
  const TextSpan subject = member_span(analysis, analysis.raw.leader_before->leader);
  if (!analysis.ongoing && after->since.from_us > analysis.raw.from.to_us) {
    return format_text("Meanwhile {} was elected.", {subject});
  }
  return analysis.ongoing ? format_text("{} is the leader.", {subject})
                          : format_text("{} remained the leader.", {subject});
}

// Returns what follows the names of the followers in the title, such as "was down for 3.0 s."
Text render_follower_predicate(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;
  if (analysis.cause.kind == CauseCode::shutdown && raw.members.size() == 1) {
    const TextSpan shutdown = plain(describe_shutdown(analysis.cause));
    if (!raw.to) {
      return format_text("{}.", {shutdown});
    }
    return format_text("{} and was back after {}.",
                       {shutdown, elapsed_span(raw.from, *raw.to, {raw.id})});
  }
  const std::size_t count = affected_members(analysis).size();
  if (is_start_unobserved(analysis)) {
    return format_text(count > 1 ? "were restarted." : "was restarted.");
  }
  const TextSpan verb = plain(verb_to_be(analysis, count));
  const TextSpan outage = plain(describe_outage(analysis));
  if (!raw.to) {
    return format_text("{} {}.", {verb, outage});
  }
  if (analysis.cause.kind == CauseCode::process_paused) {
    const DurationRange pause =
        analysis.cause.uncertainty_us != 0 ? pause_duration(analysis) : elapsed(raw.from, *raw.to);
    return format_text("{} paused for {}.", {verb, plain(describe_range(pause))});
  }
  const bool is_upper_bound = count > 1 && outlasted_restart(analysis);
  return format_text(is_upper_bound ? "{} {} for up to {}." : "{} {} for {}.",
                     {verb, outage, elapsed_span(raw.from, *raw.to, {raw.id})});
}

Text render_follower_title(const IncidentAnalysis& analysis) {
  Text text;
  if (analysis.cause.kind == CauseCode::process_failed && analysis.raw.members.size() == 1) {
    text = render_exit(analysis);
  } else {
    text = render_member_names(analysis);
    add_sentence(text, render_follower_predicate(analysis));
  }
  add_sentence(text, render_current_leader(analysis));
  return text;
}

}  // namespace

Text render_title(const IncidentAnalysis& analysis) {
  return analysis.is_leader_incident() ? render_leader_title(analysis)
                                       : render_follower_title(analysis);
}

std::string incident_kind(const IncidentAnalysis& analysis) {
  if (!analysis.is_leader_incident()) {
    return analysis.cause.kind == CauseCode::process_failed ? "process-exited"
                                                            : "follower-unavailable";
  }
  switch (analysis.cause.kind) {
    case CauseCode::shutdown:
      return "leader-shutdown";
    case CauseCode::transferred:
      return "leader-transferred";
    case CauseCode::member_removed:
      return "leader-removed";
    case CauseCode::process_failed:
      return "leader-failed";
    case CauseCode::quorum_lost:
    case CauseCode::stepped_down:
      return "quorum-lost";
    case CauseCode::process_stopped:
      return "leader-stopped";
    case CauseCode::slow_disk:
      return "leader-disk-slow";
    case CauseCode::disk_full:
      return "leader-disk-full";
    case CauseCode::data_corrupt:
      return "leader-damaged";
    case CauseCode::process_paused:
      return "leader-paused";
    case CauseCode::network_partition:
      return "leader-partitioned";
    case CauseCode::deposed:
      return "leader-deposed";
    default:
      return "leader-lost";
  }
}

}  // namespace graftd::viz::timeline
