// Renders the incidents that need no root-cause analysis: the first leader, membership changes and
// minor events.
#include "viz/timeline/elections.hpp"
#include "viz/timeline/render.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace graftd::viz::timeline {

namespace {

MemberStates pad_states(MemberStates states, const RenderContext& ctx) {
  states.resize(ctx.cluster.members().size(), {.role = MemberState::Role::absent});
  return states;
}

// ---- Bootstrap, first election and membership changes ----

// Returns the start of the member that created the cluster, or null.
const Observation* find_bootstrap(const RawIncident& raw) {
  for (const ObservationRecord& record : raw.records) {
    const auto* started = std::get_if<Started>(&record.obs.body);
    if (started != nullptr && !started->had_data &&
        (started->has_converted ||
         started->voters == std::vector<std::string>{record.obs.member})) {
      return &record.obs;
    }
  }
  return nullptr;
}

// Describes the joins after the bootstrap: "joined 2 s later" if a few members joined at about the
// same time, otherwise "joined within 2 s".
Text render_joins(const RawIncident& raw, const Observation& bootstrap) {
  std::vector<std::string> names;
  std::vector<std::string> evidence;
  std::optional<TimeRange> first;
  TimeRange last;
  for (const ObservationRecord& record : raw.records) {
    if (const auto* change = std::get_if<MembershipChanged>(&record.obs.body)) {
      names.insert(names.end(), change->added.begin(), change->added.end());
      evidence.push_back(record.obs.evidence);
      if (!change->added.empty()) {
        last = record.obs.when;
        first = first.value_or(last);
      }
    }
  }
  if (names.empty()) {
    return {};
  }
  constexpr std::size_t listed_max = 3;
  const TextSpan subject =
      with_evidence(names.size() <= listed_max ? format_list(names)
                                               : capitalize(format_count(names.size())) + " nodes",
                    evidence);
  const std::int64_t bootstrap_us = bootstrap.when.from_us;
  const bool simultaneous = 2 * (first->from_us - bootstrap_us) >= last.from_us - bootstrap_us;
  return format_text(
      names.size() <= listed_max && simultaneous ? "{} joined {} later." : "{} joined within {}.",
      {subject, plain(format_duration(elapsed(bootstrap.when, last)))});
}

// Describes an election in logs that start mid-run, naming any members that restarted before it.
Text render_later_election(const RawIncident& raw) {
  std::vector<std::string> names;
  std::vector<std::string> evidence;
  for (const ObservationRecord& record : raw.records) {
    if (std::holds_alternative<Started>(record.obs.body) &&
        std::find(names.begin(), names.end(), record.obs.member) == names.end()) {
      names.push_back(record.obs.member);
      evidence.push_back(record.obs.evidence);
    }
  }
  const KnownLeader& leader = *raw.leader_after;
  const TextSpan subject = with_evidence(leader.leader, {leader.evidence});
  if (names.empty()) {
    return format_text("{} was elected.", {subject});
  }
  return format_text(names.size() > 1 ? "{} were restarted. {} was elected {} later."
                                      : "{} was restarted. {} was elected {} later.",
                     {with_evidence(format_list(names), evidence),
                      subject,
                      plain(format_duration(elapsed(raw.from, leader.since)))});
}

void add_elected_step(const RawIncident& raw, Incident& incident, const RenderContext& ctx) {
  const Election won = find_won_election(raw, collect_elections(raw));
  const KnownLeader& leader = *raw.leader_after;
  Step step{.at = leader.since,
            .icon = Icon::elected,
            .member = leader.leader,
            .text = render_election_win(won, leader),
            .reason = {},
            .votes = won.votes,
            .states = {},
            .until_next = {}};
  for (const ObservationRecord& record : raw.records) {
    if (record.obs.when.from_us <= leader.since.from_us) {
      step.states = pad_states(record.states, ctx);
    }
  }
  incident.steps.push_back(std::move(step));
}

void add_membership_steps(const RawIncident& raw, Incident& incident, const RenderContext& ctx) {
  for (const ObservationRecord& record : raw.records) {
    const auto* change = std::get_if<MembershipChanged>(&record.obs.body);
    if (change == nullptr) {
      continue;
    }
    const auto add = [&](const std::vector<std::string>& names, const char* action) {
      for (const std::string& name : names) {
        Step step = make_step(
            record,
            Icon::recovered,
            format_text("{} {}.", {with_evidence(name, {record.obs.evidence}), plain(action)}));
        step.member = name;
        step.states = pad_states(step.states, ctx);
        incident.steps.push_back(std::move(step));
      }
    };
    add(change->added, "joined");
    add(change->promoted, "was promoted to voter");
    add(change->removed, "was removed");
  }
}

// ---- Minor events ----

template <class Body>
std::uint64_t sum_field(const RawIncident& raw, std::uint64_t Body::* field) {
  std::uint64_t total = 0;
  for (const ObservationRecord& record : raw.records) {
    if (const auto* body = std::get_if<Body>(&record.obs.body)) {
      total += body->*field;
    }
  }
  return total;
}

Text render_truncation(const TextSpan& subject, std::uint64_t count) {
  return format_text("{} truncated {} that no other node had. {} committed.",
                     {subject,
                      plain(format_count(count, "entry", "entries")),
                      plain(count == 1 ? "It was not" : "None was")});
}

Text render_snapshot_install(const TextSpan& subject, const SnapshotInstalled& install) {
  if (install.bytes == 0) {
    return format_text("{} was far behind and received a snapshot.", {subject});
  }
  constexpr std::uint64_t million = 1'000'000;
  const std::string size = install.bytes < million
                               ? "less than 1 MB"
                               : fmt::format("{} MB", (install.bytes + million / 2) / million);
  return format_text("{} was far behind and received a snapshot ({}, {}).",
                     {subject, plain(size), plain(format_duration(install.duration_us))});
}

Text render_rejections(const TextSpan& subject,
                       const RawIncident& raw,
                       const RequestsRejected& rejected) {
  const std::uint64_t count = sum_field(raw, &RequestsRejected::requests);
  const Text reason =
      rejected.reason.empty() ? format_text(".") : format_text(": {}.", {plain(rejected.reason)});
  Text text = format_text("{} rejected {} in {}",
                          {subject,
                           plain(format_count(count, "request", "requests")),
                           plain(format_duration(elapsed(raw.from, *raw.to)))});
  text.insert(text.end(), reason.begin(), reason.end());
  return text;
}

// The text says "new data" because deletes still succeed, so that an operator can free space.
Text render_quota_alarm(const RawIncident& raw) {
  return raw.to ? format_text("The database was full. New data was rejected for {}.",
                              {plain(format_duration(elapsed(raw.from, *raw.to)))})
                : format_text("The database was full. From then on, new data was rejected.");
}

Text render_clock_jump(const TextSpan& subject, const ClockJump& jump) {
  const std::int64_t offset_us = jump.offset_us < 0 ? -jump.offset_us : jump.offset_us;
  return jump.likely_time_zone ? format_text("The clock of {} is off by {}.",
                                             {subject, plain(format_duration(offset_us))})
                               : format_text("The clock of {} jumped by {}.",
                                             {subject, plain(format_duration(offset_us))});
}

Text render_leader_change(const LeaderChanged& change, const std::string& evidence) {
  const TextSpan subject = with_evidence(change.leader, {evidence});
  return change.previous_leader.empty() ? format_text("{} was elected.", {subject})
         : change.leader == change.previous_leader
             ? format_text("{} was elected again.", {subject})
             : format_text("{} took over from {}.", {subject, plain(change.previous_leader)});
}

Text render_event_gap(const TextSpan& subject, std::uint64_t count) {
  return format_text("{} of {} {} missing. Its activity in that period is unknown.",
                     {plain(capitalize(format_count(count, "event", "events"))),
                      subject,
                      plain(count == 1 ? "is" : "are")});
}

struct MinorEvent {
  std::string kind;
  Level level = Level::warn;
  Text title;
  Text explanation;
  std::optional<diagnosis::CauseCode> cause{};
};

MinorEvent describe_minor_event(const RawIncident& raw) {
  const Observation& obs = raw.records.front().obs;
  const TextSpan subject = with_evidence(obs.member, {obs.evidence});
  if (std::holds_alternative<LogTruncated>(obs.body)) {
    return {"entries-truncated",
            Level::warn,
            render_truncation(subject, sum_field(raw, &LogTruncated::count)),
            {}};
  }
  if (const auto* install = std::get_if<SnapshotInstalled>(&obs.body)) {
    return {"far-behind", Level::warn, render_snapshot_install(subject, *install), {}};
  }
  if (const auto* rejected = std::get_if<RequestsRejected>(&obs.body)) {
    return {"writes-rejected", Level::warn, render_rejections(subject, raw, *rejected), {}};
  }
  if (const auto* clock = std::get_if<ClockJump>(&obs.body)) {
    return {
        "clock-jump",
        Level::warn,
        render_clock_jump(subject, *clock),
        clock->likely_time_zone ? format_text("Likely a different time zone.") : Text{},
        clock->likely_time_zone ? diagnosis::CauseCode::unknown : diagnosis::CauseCode::clock_skew};
  }
  if (const auto* change = std::get_if<LeaderChanged>(&obs.body)) {
    return {"leader-lost",
            Level::warn,
            render_leader_change(*change, obs.evidence),
            format_text(
                "The cause and the time without a leader are unknown: the other nodes' logs are "
                "missing."),
            diagnosis::CauseCode::unknown};
  }
  if (std::holds_alternative<QuotaAlarm>(obs.body)) {
    return {"database-full",
            Level::bad,
            render_quota_alarm(raw),
            format_text(
                "{} reached its storage quota and {}.",
                {plain(raw.members.front()), with_evidence("raised the alarm", {obs.evidence})}),
            diagnosis::CauseCode::quota_exceeded};
  }
  if (const auto* violation = std::get_if<InvariantViolated>(&obs.body)) {
    return {"invariant-violated",
            Level::bad,
            format_text("{}. This must never happen.",
                        {with_evidence(capitalize(violation->message), {obs.evidence})}),
            {}};
  }
  return {"events-missing",
          Level::warn,
          render_event_gap(subject, sum_field(raw, &EventGap::events)),
          {}};
}

}  // namespace

Step make_step(const ObservationRecord& record, Icon icon, Text text) {
  return {.at = record.obs.when,
          .icon = icon,
          .member = record.obs.member,
          .text = std::move(text),
          .reason = {},
          .votes = {},
          .states = record.states,
          .until_next = {}};
}

Incident render_first_leader(const RawIncident& raw, const RenderContext& ctx) {
  const Observation* bootstrap = find_bootstrap(raw);
  const KnownLeader& leader = *raw.leader_after;
  const bool fresh = std::any_of(raw.records.begin(), raw.records.end(), [](auto& record) {
    const auto* started = std::get_if<Started>(&record.obs.body);
    return started != nullptr && !started->had_data;
  });
  // In logs that start mid-run, the first observed election need not be the first of the cluster.
  const bool is_later = ctx.cluster.is_inferred() && bootstrap == nullptr && !fresh;
  Incident incident = make_incident(raw,
                                    bootstrap != nullptr ? "cluster-bootstrapped"
                                    : is_later           ? "leader-elected"
                                                         : "first-election",
                                    Level::ok);
  if (is_later) {
    incident.title = render_later_election(raw);
    incident.explanation = format_text("These logs do not cover earlier events.");
    incident.impact_known = false;
  } else if (bootstrap != nullptr) {
    incident.title = format_text(std::get<Started>(bootstrap->body).has_converted
                                     ? "{} migrated the cluster from etcd."
                                     : "{} bootstrapped the cluster.",
                                 {with_evidence(bootstrap->member, {bootstrap->evidence})});
    add_sentence(incident.title, render_joins(raw, *bootstrap));
  } else {
    incident.title = format_text(fresh ? "{} won the first election." : "{} was elected.",
                                 {with_evidence(leader.leader, {leader.evidence})});
  }
  if (bootstrap != nullptr || fresh) {
    incident.cause = diagnosis::CauseCode::planned;
  }
  if (bootstrap == nullptr && (fresh || !is_later)) {
    incident.from = leader.since;
  }
  incident.leader = leader.leader;
  incident.term = leader.term;
  incident.states_before = pad_states(raw.states_before, ctx);
  add_elected_step(raw, incident, ctx);
  add_membership_steps(raw, incident, ctx);
  elide_steps(incident.steps, ctx.steps_max);
  return incident;
}

Incident render_membership_change(const RawIncident& raw, const RenderContext& ctx) {
  const auto& change = std::get<MembershipChanged>(raw.records.back().obs.body);
  const bool removed = !change.removed.empty();
  const bool promoted = change.added.empty() && !removed && raw.records.size() == 1;
  Incident incident = make_incident(raw,
                                    removed    ? "member-removed"
                                    : promoted ? "member-promoted"
                                               : "member-added",
                                    Level::ok);
  incident.title = format_text(removed    ? "{} {} removed on request."
                               : promoted ? "{} {} promoted to voter."
                                          : "{} joined.",
                               {with_evidence(format_list(raw.members), {raw.id}),
                                plain(raw.members.size() > 1 ? "were" : "was")});
  incident.cause = diagnosis::CauseCode::planned;
  if (raw.leader_before) {
    incident.leader = raw.leader_before->leader;
    incident.term = raw.leader_before->term;
  }
  incident.states_before = pad_states(raw.states_before, ctx);
  add_membership_steps(raw, incident, ctx);
  elide_steps(incident.steps, ctx.steps_max);
  return incident;
}

Incident render_minor_event(const RawIncident& raw, const RenderContext& ctx) {
  MinorEvent event = describe_minor_event(raw);
  Incident incident = make_incident(raw, std::move(event.kind), event.level);
  incident.title = std::move(event.title);
  incident.likely = !event.explanation.empty() && incident.kind == "clock-jump";
  incident.cause = event.cause;
  incident.explanation = std::move(event.explanation);
  incident.states_before = pad_states(raw.states_before, ctx);
  Step step = make_step(raw.records.front(), Icon::info, incident.title);
  step.states = pad_states(step.states, ctx);
  incident.steps.push_back(std::move(step));
  if (const auto* change = std::get_if<LeaderChanged>(&raw.records.front().obs.body)) {
    incident.leader = change->leader;
    incident.impact_known = false;
  }
  for (const ObservationRecord& record : raw.records) {
    if (const auto* gap = std::get_if<EventGap>(&record.obs.body)) {
      incident.gaps[record.obs.evidence] += gap->events;
    }
  }
  if (incident.kind == "database-full") {
    const std::int64_t until_us = raw.to ? raw.to->from_us : ctx.now_us;
    incident.no_writes_us = until_us - raw.from.from_us;
  } else if (event.level == Level::bad) {
    incident.to.reset();  // An invariant violation never ends.
  }
  return incident;
}

bool subtract_late_events(Incident& incident, const std::map<std::string, std::uint64_t>& late) {
  if (incident.gaps.empty()) {
    return true;
  }
  std::uint64_t missing = 0;
  for (const auto& [gap, events] : incident.gaps) {
    missing += events - std::min(events, late.contains(gap) ? late.at(gap) : 0);
  }
  incident.title =
      render_event_gap(with_evidence(incident.members.front(), {incident.id}), missing);
  incident.steps.front().text = incident.title;
  return missing > 0;
}

}  // namespace graftd::viz::timeline
