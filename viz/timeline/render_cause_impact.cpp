// Renders the cause of an incident and its impact on writes.
#include "core/duration.hpp"
#include "viz/timeline/elections.hpp"
#include "viz/timeline/render.hpp"

#include <algorithm>
#include <utility>

namespace graftd::viz::timeline {

namespace {

Text render_injected_cause(const Cause& cause) {
  const std::string command = cause.detail == "partition" ? "isolate" : cause.detail;
  return format_text("Injected fault: {}.",
                     {with_evidence("graftd chaos " + command, cause.evidence)});
}

Text render_stop_cause(const IncidentAnalysis& analysis) {
  const Cause& cause = analysis.cause;
  if (!cause.detail.empty()) {
    return render_injected_cause(cause);
  }
  if (cause.likely && !has_subject_log(analysis)) {
    return format_text("Likely it stopped or was cut off: {}.",
                       {with_evidence("connections to it were closed or refused", cause.evidence)});
  }
  if (cause.likely) {
    return format_text("Likely it was killed or crashed: its log ends {}.",
                       {with_evidence("without a shutdown message", cause.evidence)});
  }
  const auto restart =
      std::find_if(analysis.raw.records.begin(),
                   analysis.raw.records.end(),
                   [&](const ObservationRecord& record) {
                     return std::holds_alternative<Started>(record.obs.body) &&
                            cause.evidence == std::vector<std::string>{record.obs.evidence};
                   });
  if (restart != analysis.raw.records.end()) {
    return format_text("Its process {} without a clean shutdown.",
                       {with_evidence("restarted", cause.evidence)});
  }
  const std::size_t observers = cause.evidence.size();
  if (observers == 1) {
    return format_text("Its process exited: another node lost {} to it.",
                       {with_evidence("its connection", cause.evidence)});
  }
  return format_text(
      "Its process exited: {} other nodes lost {} to it.",
      {plain(format_count(observers)), with_evidence("their connections", cause.evidence)});
}

Text render_slow_disk_cause(const IncidentAnalysis& analysis) {
  if (analysis.cause.likely) {
    return format_text("Likely a stalled or full disk: it {} but emitted no events.",
                       {with_evidence("responded to other nodes", analysis.cause.evidence)});
  }
  return format_text("{} did not respond in time, so it stepped down.",
                     {with_evidence("Its disk", analysis.cause.evidence)});
}

Text render_pause_cause(const Cause& cause) {
  if (!cause.detail.empty()) {
    return render_injected_cause(cause);
  }
  if (!cause.likely) {
    return format_text("Its process {}: it was suspended or starved of CPU.",
                       {with_evidence("did not run", cause.evidence)});
  }
  const TextSpan silence = with_evidence("logged nothing", cause.evidence);
  if (cause.duration_us == 0) {
    return format_text("Likely its process was suspended or starved of CPU: it {}.", {silence});
  }
  return format_text("Likely its process was suspended or starved of CPU: it {}, then resumed.",
                     {silence});
}

Text render_unknown_cause(const IncidentAnalysis& analysis) {
  return analysis.term_changed() && has_subject_log(analysis)
             ? format_text("The cause is unknown. It may have been stalled or cut off.")
             : format_text("The cause is unknown.");
}

Text render_shutdown_cause(const Cause& cause) {
  if (cause.request == Exited::Request::reload) {
    return format_text("It {} to repair damaged data.",
                       {with_evidence("restarted within its process", cause.evidence)});
  }
  return format_text(
      cause.likely ? "Likely a shutdown: its process {} a moment later." : "Its process {}.",
      {with_evidence("was asked to stop", cause.evidence)});
}

std::uint64_t count_truncated(const RawIncident& raw) {
  std::uint64_t count = 0;
  for (const ObservationRecord& record : raw.records) {
    if (const auto* truncation = std::get_if<LogTruncated>(&record.obs.body)) {
      count += truncation->count;
    }
  }
  return count;
}

bool has_all_events(const RawIncident& raw) {
  return std::none_of(raw.records.begin(), raw.records.end(), [](const ObservationRecord& record) {
    return std::holds_alternative<EventGap>(record.obs.body);
  });
}

// Returns true if the input shows whether and when the cluster had a leader again.
bool is_outage_end_known(const IncidentAnalysis& analysis) {
  return analysis.raw.leader_after || analysis.ongoing || has_all_voter_logs(analysis);
}

// Describes the impact as clients measured it, which is preferred to the computed outage.
Text render_client_waits(const IncidentAnalysis& analysis, const WriteTracker::Waits& waits) {
  const bool none_lost =
      waits.unknown == 0 && count_truncated(analysis.raw) == 0 && has_all_events(analysis.raw);
  Text text = format_text(
      none_lost ? "Writes waited {} at most; none was lost." : "Writes waited {} at most.",
      {strong(describe_duration(Duration(waits.longest_us)))});
  if (waits.unknown > 0) {
    add_sentence(text,
                 format_text("{} an \"outcome unknown\" error.",
                             {plain(capitalize(format_count(
                                 waits.unknown, "request received", "requests received")))}));
  }
  return text;
}

// A quorum does not prove that writes succeeded: a quota or a slow disk may have prevented them.
Text render_kept_quorum(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;

  // Writes are counted per second, so leave out the seconds that the incident covers only in part.
  const std::int64_t from_us = raw.from.to_us + second;
  const std::int64_t to_us = (raw.to ? raw.to->from_us : analysis.ctx.now_us) - second;
  const bool has_writes = from_us < to_us && analysis.ctx.writes.stats_between(from_us, to_us);
  return format_text(has_writes ? "Writes continued." : "The cluster kept its quorum.");
}

Text render_write_outage(const IncidentAnalysis& analysis) {
  if (analysis.raw.election_unobserved) {
    return {};
  }
  const std::optional<DurationRange> outage = write_outage(analysis);
  if (!outage) {
    return kept_quorum(analysis) ? render_kept_quorum(analysis) : Text{};
  }
  if (analysis.cause.kind == CauseCode::quorum_lost && analysis.term_changed()) {
    return {};  // The title already states the outage.
  }
  constexpr std::int64_t simultaneous_us = 1000;
  // All members were stopped one after another.
  constexpr std::int64_t full_shutdown_us = 2'000'000;
  const std::int64_t outage_us_min =
      analysis.ctx.cluster.reporting_count() == 0 ? full_shutdown_us : simultaneous_us;
  if (!analysis.ctx.live && !analysis.raw.leader_after && outage->max_us < outage_us_min) {
    return {};  // The input ends with this incident.
  }
  const std::int64_t from_us = analysis.cause.since.from_us;
  const std::optional<WriteTracker::Waits> observed =
      analysis.ctx.writes.waits_between(from_us, from_us + outage->max_us);
  // Writes that came late or gave up early would understate the outage.
  if (observed && analysis.raw.leader_after && observed->longest_us + second >= outage->min_us) {
    return render_client_waits(analysis, *observed);
  }
  const bool outlasts_input =
      !analysis.ongoing && !analysis.raw.leader_after && !analysis.raw.quorum_restored_at;
  if (is_start_unobserved(analysis) || outlasts_input) {
    return format_text("Writes were unavailable for at least {}.",
                       {strong(describe_range(*outage))});
  }
  return analysis.ongoing && !analysis.raw.leader_after
             ? format_text("Writes have been unavailable for {}.",
                           {strong(describe_range(*outage))})
             : format_text("Writes were unavailable for {}.", {strong(describe_range(*outage))});
}

}  // namespace

Text render_cause(const IncidentAnalysis& analysis) {
  const Cause& cause = analysis.cause;
  switch (cause.kind) {
    case CauseCode::shutdown:
      return render_shutdown_cause(cause);
    case CauseCode::transferred:
      if (cause.likely) {
        return format_text(
            "Likely on request, or because of a full disk or damaged data. It "
            "reported no reason.");
      }
      return format_text("It was {}.",
                         {with_evidence("asked to transfer leadership", cause.evidence)});
    case CauseCode::member_removed:
      return format_text("It was {}.", {with_evidence("removed from the cluster", cause.evidence)});
    case CauseCode::process_failed:
      return cause.detail.empty()
                 ? format_text("Its log gives no reason.")
                 : format_text("{}.", {with_evidence(capitalize(cause.detail), cause.evidence)});
    case CauseCode::quorum_lost:
      if (is_start_unobserved(analysis)) {
        return format_text("The start of the outage is unknown: their events end {}.",
                           {with_evidence("without a shutdown message", cause.evidence)});
      }
      return format_text("{} {} {}, and every write needs a quorum.",
                         {with_evidence(format_list(missing_members(analysis)), cause.evidence),
                          plain(missing_members(analysis).size() > 1 ? "were" : "was"),
                          plain(describe_missing(analysis))});
    case CauseCode::stepped_down:
      return format_text("It {} because too few voters responded.",
                         {with_evidence("stepped down", cause.evidence)});
    case CauseCode::process_stopped:
      return render_stop_cause(analysis);
    case CauseCode::slow_disk:
      return render_slow_disk_cause(analysis);
    case CauseCode::disk_full:
      return format_text("There was {}.",
                         {with_evidence("no space left on its disk", cause.evidence)});
    case CauseCode::data_corrupt:
      return format_text("A leader with damaged data {}.",
                         {with_evidence("hands over to an intact member", cause.evidence)});
    case CauseCode::process_paused:
      return render_pause_cause(cause);
    case CauseCode::network_partition:
      return cause.likely
                 ? format_text(
                       "Likely a network partition: it and its peers {} but could not communicate.",
                       {with_evidence("kept running", cause.evidence)})
                 : render_injected_cause(cause);
    case CauseCode::deposed:
      return format_text(
          "It had missed the leader's heartbeats and started an election. {}.",
          {with_evidence("A higher term forces the leader to step down", cause.evidence)});
    default:
      return render_unknown_cause(analysis);
  }
}

std::vector<Election> failed_elections(const IncidentAnalysis& analysis,
                                       std::vector<Election> elections) {
  std::erase_if(elections, [&](const Election& election) {
    const bool is_late =  // The candidate had not heard of the new leader.
        analysis.term_changed() &&
        election.started.from_us > analysis.raw.leader_after->since.from_us;
    return is_late || is_won(analysis.raw, election);
  });
  return elections;
}

std::vector<std::string> missing_members(const IncidentAnalysis& analysis) {
  return analysis.raw.quorum_lost_at ? analysis.raw.missing.names : analysis.raw.members;
}

std::string describe_missing(const IncidentAnalysis& analysis) {
  const MissingVoters& missing = analysis.raw.missing;
  if (missing.all_down && !is_outage_unconfirmed(analysis)) {
    return "down";
  }
  if (missing.all_partitioned) {
    return "partitioned";
  }
  return missing.all_paused ? "paused" : "unavailable";
}

std::string describe_shutdown(const Cause& cause) {
  return cause.request == Exited::Request::reload ? "reloaded its state" : "was shut down";
}

bool kept_quorum(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;
  if (analysis.is_leader_incident()) {
    return analysis.is_transfer();
  }
  // A leader without a quorum steps down, so the evidence is a leader that stayed in its term.
  const Cluster& cluster = analysis.ctx.cluster;
  const std::optional<KnownLeader>& after = raw.to ? raw.leader_after : cluster.known_leader();
  return raw.leader_before && after && after->term == raw.leader_before->term && !raw.interrupted;
}

std::optional<TimeRange> leader_restored_at(const IncidentAnalysis& analysis) {
  if (analysis.term_changed()) {
    return analysis.raw.leader_after->since;
  }
  return analysis.raw.leader_resumed_at;
}

bool is_outage_unconfirmed(const IncidentAnalysis& analysis) {
  const RawIncident& raw = analysis.raw;
  const diagnosis::Verdict* verdict = analysis.ctx.verdict;
  const bool has_ended = analysis.is_leader_incident() ? leader_restored_at(analysis).has_value()
                                                       : raw.quorum_restored_at.has_value();
  return verdict != nullptr && !has_ended && verdict->writes != diagnosis::Writes::unavailable;
}

std::optional<DurationRange> write_outage(const IncidentAnalysis& analysis) {
  // A leader reports a lost quorum by stepping down, so every outage is a leader incident.
  if (!analysis.is_leader_incident() || analysis.is_transfer() || is_outage_unconfirmed(analysis) ||
      !is_outage_end_known(analysis)) {
    return std::nullopt;
  }
  const TimeRange now =
      analysis.raw.to.value_or(TimeRange{analysis.ctx.now_us, analysis.ctx.now_us});
  return elapsed(analysis.cause.since, leader_restored_at(analysis).value_or(now));
}

Text render_impact(const IncidentAnalysis& analysis) {
  Text text = render_write_outage(analysis);
  // A rival in the winner's term lost, but that election did not fail.
  const auto failed = static_cast<std::size_t>(std::ranges::count_if(
      failed_elections(analysis, collect_elections(analysis.raw)), [&](const Election& election) {
        return analysis.term_changed() && election.term != analysis.raw.leader_after->term;
      }));
  if (failed > 0) {
    add_sentence(text,
                 format_text("{} failed before one was won.",
                             {plain(capitalize(format_count(failed, "election", "elections")))}));
  }
  if (const std::uint64_t count = count_truncated(analysis.raw); count > 0) {
    add_sentence(text,
                 format_text("{} truncated; no committed write was lost.",
                             {plain(capitalize(format_count(
                                 count, "uncommitted entry was", "uncommitted entries were")))}));
  }
  return text;
}

}  // namespace graftd::viz::timeline
