#include "viz/health/timeline/build.hpp"

#include "viz/health/timeline/format.hpp"
#include "viz/health/timeline/render.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace graftd::viz::timeline {
namespace {

// A shorter time between two incidents is not worth a line.
constexpr std::int64_t healthy_period_us_min = 2'000'000;

// ---- Members and their states ----

std::vector<std::string> list_members(const RaftHistory& history,
                                      const diagnosis::Verdict& verdict) {
  std::vector<std::string> names = history.members();
  for (const auto& [name, standing] : verdict.members) {
    if (!std::ranges::contains(names, name)) {
      names.push_back(name);
    }
  }
  std::size_t excess = names.size() - std::min(names.size(), members_max);
  std::vector<std::string> kept;
  for (std::string& name : names) {
    if (excess > 0 && !verdict.members.contains(name)) {
      --excess;
    } else if (kept.size() < members_max) {
      kept.push_back(std::move(name));
    }
  }
  return kept;
}

MemberStates states_at(const std::vector<std::string>& members,
                       const RaftHistory& history,
                       const diagnosis::Standings& standings,
                       std::int64_t at_us) {
  MemberStates states;
  for (const std::string& name : members) {
    MemberState& state = states.emplace_back(history.role_at(name, at_us));
    if (const auto found = standings.find(name); found != standings.end()) {
      state.standing = found->second;
      if (state.role == Role::absent && found->second != Standing::outside) {
        state.role = Role::unknown;
      }
    }
  }
  return states;
}

// ---- Incidents ----

void elide_steps(std::vector<Step>& steps) {
  if (steps.size() <= steps_max) {
    return;
  }
  const std::size_t omitted = steps.size() - steps_max + 1;
  const auto first = steps.begin() + steps_max / 2;
  *first = {first->at_us,
            Icon::info,
            "",
            format_text("{} more steps are omitted.", {plain(capitalize(format_count(omitted)))})};
  steps.erase(first + 1, first + static_cast<std::ptrdiff_t>(omitted));
}

// Sorts the steps, and adds the states of the members.
void complete(Incident& incident,
              const std::vector<std::string>& members,
              const Records& records,
              const RaftHistory& history) {
  const auto states = [&](std::int64_t at_us) {
    const Moments& moments = records.moments;
    const std::size_t index = moment_index_at(moments, at_us);
    const bool is_judged = index < moments.size() && moments[index]->mark.at_us <= at_us;
    return states_at(
        members, history, is_judged ? moments[index]->members : diagnosis::Standings{}, at_us);
  };
  std::ranges::stable_sort(incident.steps, {}, &Step::at_us);
  elide_steps(incident.steps);
  incident.states_before = states(incident.from_us - 1);
  for (Step& step : incident.steps) {
    step.states = states(step.at_us);
    step.writes_unavailable = incident.outage && step.at_us >= incident.outage->from_us &&
                              step.at_us < incident.outage->to_us.value_or(never_us);
  }
}

// A live cluster that has not elected its first leader has a verdict instead.
void add_missing_leader(std::vector<Incident>& incidents,
                        const Records& records,
                        const RaftHistory& history) {
  const ObservationLog& log = records.observations;
  if (records.is_live || !history.leaderships().empty() || log.timeout_count() < 2) {
    return;
  }
  const Mark& first = log.first_timeout();
  const Text title = format_text(
      "No leader was elected after {}.",
      {link(format_count(log.timeout_count(), "election timeout", "election timeouts"), first)});
  incidents.push_back({.id = first.evidence,
                       .from_us = first.at_us,
                       .kind = "no-leader-elected",
                       .level = Level::bad,
                       .title = title,
                       .cause = diagnosis::CauseCode::unknown});
}

std::vector<Incident> list_incidents(const std::vector<Failure>& failures,
                                     const Records& records,
                                     const RaftHistory& history) {
  std::vector<Incident> incidents;
  for (const Failure& failure : newest(failures, incidents_max)) {
    incidents.push_back(render_failure(failure, records, history));
  }
  add_membership_incidents(incidents, records, history);
  add_minor_events(incidents, records);
  add_missing_leader(incidents, records, history);
  std::erase_if(incidents, [&](const Incident& incident) {
    return incident.to_us && incident.from_us < records.complete_from_us;
  });
  std::ranges::stable_sort(incidents, {}, &Incident::from_us);
  incidents.erase(incidents.begin(),
                  incidents.end() - std::ssize(newest(incidents, incidents_max)));
  std::set<std::string> ids;
  for (Incident& incident : incidents) {
    while (ids.contains(incident.id)) {
      incident.id += '+';  // One report can show two failures.
    }
    ids.insert(incident.id);
  }
  std::ranges::reverse(incidents);
  return incidents;
}

// ---- Periods ----

std::vector<LeadershipPeriod> list_leaders(const std::vector<Failure>& failures,
                                           const RaftHistory& history,
                                           std::int64_t now_us) {
  std::map<const Leadership*, std::int64_t> ends;
  for (const Failure& failure : failures) {
    for (const Failover& failover : failure.failovers) {
      ends[failover.before] = failover.begin.at_us;
    }
  }
  std::vector<LeadershipPeriod> periods;
  const std::vector<Leadership>& leaderships = history.leaderships();
  for (std::size_t i = 0; i < leaderships.size(); ++i) {
    const Leadership& leadership = leaderships[i];
    const std::int64_t from_us = leadership.begin.at_us;
    const std::int64_t next_us =
        i + 1 < leaderships.size() ? leaderships[i + 1].begin.at_us : std::max(now_us, from_us);
    const std::int64_t to_us =
        ends.contains(&leadership) ? std::clamp(ends[&leadership], from_us, next_us) : next_us;
    periods.push_back({from_us, to_us, leadership.leader, leadership.term});
    if (to_us < next_us) {
      periods.push_back({to_us, next_us});
    }
  }
  return periods;
}

// Returns the periods between the incidents and after the last one, unless they have a warning.
std::vector<HealthyPeriod> list_healthy_periods(const Timeline& timeline) {
  std::vector<HealthyPeriod> periods;
  if (timeline.incidents.empty()) {
    return periods;
  }
  std::int64_t from_us = timeline.incidents.back().from_us;
  const auto add_period = [&](std::int64_t to_us) {
    const bool has_warning = std::ranges::any_of(timeline.findings, [&](const auto& finding) {
      return finding.severity != diagnosis::Severity::info &&
             occurred_between(
                 finding, from_us + healthy_period_us_min, to_us - healthy_period_us_min);
    });
    if (to_us - from_us >= healthy_period_us_min && !has_warning) {
      periods.push_back(
          {from_us, to_us, format_text("No incidents for {}.", {duration_span(to_us - from_us)})});
    }
  };
  for (const Incident& incident : timeline.incidents | boost::adaptors::reversed) {
    add_period(incident.from_us);
    from_us = std::max(from_us, incident.to_us.value_or(timeline.now.at_us));
  }
  add_period(timeline.now.at_us);
  std::ranges::reverse(periods);
  return periods;
}

// ---- The present ----

Text render_tenure(const Leadership& leadership, std::int64_t now_us) {
  constexpr std::int64_t just_now_us = 1'000'000;
  const std::int64_t length_us = now_us - leadership.begin.at_us;
  if (length_us < just_now_us) {
    return format_text("It took over just now, in {}.", {term_span(leadership.term)});
  }
  return format_text("Leader for {}, in {}.",
                     {strong(duration_span(length_us).text), term_span(leadership.term)});
}

void describe_present(Health& health,
                      const diagnosis::Verdict& verdict,
                      const RaftHistory& history) {
  health.level = verdict.level;
  for (const std::string& sentence : verdict.headline) {
    health.title.push_back({plain(sentence)});
  }
  const Leadership* leadership = history.leadership_at(never_us);
  // These words have no subject, and the headline names the leader only while it takes writes
  // promptly.
  if (leadership != nullptr && leadership->leader == verdict.leader &&
      verdict.writes != diagnosis::Writes::unavailable && !verdict.needs_delayed_voter) {
    health.details = render_tenure(*leadership, health.at_us);
  }
  if (!verdict.details.empty()) {
    add_sentence(health.details, {plain(verdict.details)});
  }
  if (verdict.rests_on_reports) {
    health.writes = verdict.writes;
  }
}

void describe_recording(Timeline& timeline) {
  const auto failures = static_cast<std::uint64_t>(std::ranges::count_if(
      timeline.incidents, [](const Incident& incident) { return incident.level != Level::ok; }));
  const auto warnings =
      static_cast<std::uint64_t>(std::ranges::count_if(timeline.findings, [](const auto& finding) {
        return finding.severity != diagnosis::Severity::info;
      }));
  std::vector<std::string> counts;
  if (failures > 0) {
    counts.push_back(format_count(failures, "incident", "incidents"));
  }
  if (warnings > 0) {
    counts.push_back(format_count(warnings, "finding", "findings"));
  }
  Health& health = timeline.now;
  health.level = counts.empty() ? Level::ok : Level::warn;
  health.title = {format_text("The recording shows {}.",
                              {plain(counts.empty() ? "no failure" : format_list(counts))})};
  if (!timeline.leaders.empty() && !timeline.leaders.back().leader.empty()) {
    health.title.push_back(
        format_text("{} was the leader at its end.", {plain(timeline.leaders.back().leader)}));
  }
}

// ---- The part of the records that is read ----

// Returns the timeline of the records from `from_us` on, without the present or any member states.
Timeline read_past(const Records& all,
                   const RaftHistory& history,
                   std::int64_t from_us,
                   std::int64_t now_us) {
  const auto first = static_cast<std::ptrdiff_t>(moment_index_at(all.moments, from_us));
  Timeline timeline{.members = {},
                    .now = {.at_us = now_us},
                    .findings = all.findings,
                    .moments = {all.moments.begin() + first, all.moments.end()}};
  const Records records{.observations = all.observations,
                        .moments = timeline.moments,
                        .injections = all.injections,
                        .findings = all.findings,
                        .election_timeout_us = all.election_timeout_us,
                        .complete_from_us = all.complete_from_us,
                        .is_live = all.is_live,
                        .read_from_us = from_us};
  const std::vector<Failure> failures = find_failures(records, history);
  timeline.leaders = list_leaders(failures, history, now_us);
  timeline.incidents = list_incidents(failures, records, history);
  timeline.healthy_periods = list_healthy_periods(timeline);
  return timeline;
}

// Returns true if the newest `count` incidents began after the first election that was read. The
// earlier ones may lack their beginning.
bool is_complete(const Timeline& timeline, std::size_t count, std::int64_t from_us) {
  return count == 0 ||
         (timeline.incidents.size() >= count && timeline.incidents[count - 1].from_us > from_us);
}

}  // namespace

Timeline build_timeline(const Records& records,
                        const diagnosis::Verdict& verdict,
                        std::int64_t now_us,
                        std::size_t count) {
  // An incident can have several elections, so the part that is read grows until it is enough.
  constexpr std::size_t spare_elections = 4;
  count = std::min(count, incidents_max);
  std::size_t elections = count + spare_elections;
  std::int64_t from_us = records.observations.election_us(elections);
  RaftHistory history(records.observations, from_us);
  Timeline timeline = read_past(records, history, from_us, now_us);
  while (from_us != 0 && !is_complete(timeline, count, from_us)) {
    elections *= 2;
    from_us = records.observations.election_us(elections);
    history = RaftHistory(records.observations, from_us);
    timeline = read_past(records, history, from_us, now_us);
  }
  timeline.members = list_members(history, verdict);
  timeline.now.states = states_at(timeline.members, history, verdict.members, never_us);
  if (verdict.rests_on_reports) {
    timeline.now.election_timeout_us = records.election_timeout_us;
  }
  if (records.is_live) {
    describe_present(timeline.now, verdict, history);
  } else {
    describe_recording(timeline);
  }
  if (const std::optional<Observation>& violation = records.observations.last_violation()) {
    timeline.now.level = Level::bad;
    timeline.now.title.front() = render_violation(*violation).title;
  }
  timeline.keep_newest(count);
  for (Incident& incident : timeline.incidents) {
    complete(incident, timeline.members, records, history);
  }
  return timeline;
}

}  // namespace graftd::viz::timeline
