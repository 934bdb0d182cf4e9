#include "viz/health/timeline/format.hpp"
#include "viz/health/timeline/render.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace graftd::viz::timeline {
namespace {

constexpr std::size_t member_changes_max = 1000;  // The newest ones are shown.

using diagnosis::CauseCode;

bool affects(const Incident& incident, const std::string& member) {
  return std::ranges::contains(incident.members, member);
}

// Returns an incident that consists of one instant.
Incident make_incident(const Mark& mark, std::string kind, Level level) {
  return {.id = mark.evidence,
          .from_us = mark.at_us,
          .to_us = mark.at_us,
          .kind = std::move(kind),
          .level = level};
}

void extend(Incident& incident, Step step) {
  if (incident.to_us) {
    incident.to_us = std::max(*incident.to_us, step.at_us);
  }
  incident.steps.push_back(std::move(step));
}

// ---- The start of a cluster, and its membership ----

// Returns the start with which the first leader of a cluster created it, or null.
const Observation* find_bootstrap(const Leadership& first, const Records& records) {
  const std::int64_t from_us =
      std::max(records.read_from_us, records.observations.all().front().mark.at_us);
  for (const Observation& each : records.observations.landmarks_until(first.begin.at_us)) {
    const auto* started = std::get_if<Started>(&each.body);
    if (started != nullptr && each.mark.at_us >= from_us && each.cluster_id == first.cluster_id &&
        !started->had_data &&
        (started->has_converted || started->voters == std::vector{each.member})) {
      return &each;
    }
  }
  return nullptr;
}

// Returns nullopt if the input merely begins while `first` is the leader.
std::optional<Incident> render_first_leader(const Leadership& first, const Records& records) {
  const Observation* bootstrap = find_bootstrap(first, records);
  if (bootstrap == nullptr && first.election == nullptr) {
    return std::nullopt;
  }
  Incident incident = make_incident(first.begin, "first-election", Level::ok);
  incident.title = format_text("{} was elected.", {link(first.leader, first.begin)});
  if (bootstrap != nullptr) {
    incident = make_incident(bootstrap->mark, "cluster-bootstrapped", Level::ok);
    incident.title = format_text(std::get<Started>(bootstrap->body).has_converted
                                     ? "{} migrated the cluster from etcd."
                                     : "{} bootstrapped the cluster.",
                                 {link(bootstrap->member, bootstrap->mark)});
  }
  incident.cause = CauseCode::planned;
  incident.leader = first.leader;
  incident.term = first.term;
  extend(incident, render_election_steps(first, records).back());
  return incident;
}

Step render_member_change(const MemberChange& change) {
  constexpr std::array patterns = {"{} joined.", "{} was promoted to voter.", "{} was removed."};
  return {change.mark.at_us,
          Icon::recovered,
          change.member,
          format_text(patterns.at(static_cast<std::size_t>(change.kind)),
                      {link(change.member, change.mark)})};
}

// A promotion completes the addition of its member, and prompt additions complete a bootstrap.
bool is_continued_by(const Incident& incident, const MemberChange& change, const Records& records) {
  const bool is_bootstrap = incident.kind == "cluster-bootstrapped";
  if (change.kind == MemberChange::Kind::promoted) {
    return (is_bootstrap || incident.kind == "member-added") && affects(incident, change.member);
  }
  return change.kind == MemberChange::Kind::added && is_bootstrap &&
         change.mark.at_us >= incident.from_us &&
         change.mark.at_us - *incident.to_us < 2 * records.reaction_us();
}

// ---- Logs, lost events and invariants ----

struct MinorEvent {
  std::string kind;
  Text text;
};

// `count` is the number of entries or events.
std::optional<MinorEvent> describe_minor_event(const Observation& observation,
                                               std::uint64_t count) {
  const TextSpan member = link(observation.member, observation.mark);
  if (std::holds_alternative<LogTruncated>(observation.body)) {
    return MinorEvent{"entries-truncated",
                      format_text("{} removed {} from its log.",
                                  {member, plain(format_count(count, "entry", "entries"))})};
  }
  if (std::holds_alternative<SnapshotInstalled>(observation.body)) {
    return MinorEvent{"far-behind",
                      format_text("{} was far behind and received a snapshot.", {member})};
  }
  if (std::holds_alternative<EventGap>(observation.body) && count > 0) {
    return MinorEvent{"events-missing",
                      format_text("{} of {} {} missing.",
                                  {plain(capitalize(format_count(count, "event", "events"))),
                                   member,
                                   plain(form_of_be(count, /*is_present=*/true))})};
  }
  return std::nullopt;
}

std::uint64_t count_in(const Observation& observation) {
  if (const auto* truncation = std::get_if<LogTruncated>(&observation.body)) {
    return truncation->count;
  }
  const auto* gap = std::get_if<EventGap>(&observation.body);
  return gap != nullptr ? gap->events : 0;
}

// Returns the latest of `incidents` that affected the member shortly before `observation`, or null.
Incident* find_recent(std::vector<Incident>& incidents,
                      const Observation& observation,
                      const Records& records,
                      const auto& matches) {
  const std::int64_t at_us = observation.mark.at_us;
  Incident* latest = nullptr;
  for (Incident& incident : incidents) {
    if (incident.from_us <= at_us &&
        incident.to_us.value_or(never_us) + records.reaction_us() >= at_us &&
        affects(incident, observation.member) && matches(incident) &&
        (latest == nullptr || incident.from_us > latest->from_us)) {
      latest = &incident;
    }
  }
  return latest;
}

}  // namespace

void add_membership_incidents(std::vector<Incident>& incidents,
                              const Records& records,
                              const RaftHistory& history) {
  std::vector<Incident> added;
  for (const Leadership& leadership : history.leaderships()) {
    if (history.predecessor(leadership) != nullptr) {
      continue;
    }
    if (std::optional<Incident> incident = render_first_leader(leadership, records)) {
      added.push_back(*std::move(incident));
    }
  }
  for (const MemberChange& change : newest(history.member_changes(), member_changes_max)) {
    constexpr std::array kinds = {"member-added", "member-promoted", "member-removed"};
    const Step step = render_member_change(change);
    auto incident = std::ranges::find_if(added.rbegin(), added.rend(), [&](const Incident& each) {
      return is_continued_by(each, change, records);
    });
    if (incident == added.rend()) {
      added.push_back(
          make_incident(change.mark, kinds.at(static_cast<std::size_t>(change.kind)), Level::ok));
      incident = added.rbegin();
      incident->title = step.text;
      incident->cause = CauseCode::planned;
    }
    if (!affects(*incident, change.member)) {
      incident->members.push_back(change.member);
    }
    extend(*incident, step);
  }
  for (Incident& incident : added) {
    if (incident.kind == "cluster-bootstrapped" && !incident.members.empty()) {
      add_sentence(incident.title,
                   format_text("{} joined.", {plain(format_list(incident.members))}));
    }
    incidents.push_back(std::move(incident));
  }
}

Incident render_violation(const Observation& observation) {
  const auto& violation = std::get<InvariantViolated>(observation.body);
  Incident incident = make_incident(observation.mark, "invariant-violated", Level::bad);
  incident.to_us.reset();
  incident.title = format_text("{}. This must never happen.",
                               {link(capitalize(violation.message), observation.mark)});
  incident.steps = {{observation.mark.at_us, Icon::info, "", incident.title}};
  return incident;
}

void add_minor_events(std::vector<Incident>& incidents, const Records& records) {
  std::map<std::string, std::uint64_t> counts;  // By the ID of an incident that is made here.
  for (const Observation& observation :
       records.observations.between(records.read_from_us, never_us)) {
    if (std::holds_alternative<InvariantViolated>(observation.body)) {
      incidents.push_back(render_violation(observation));
    }
    const std::optional<MinorEvent> event =
        describe_minor_event(observation, count_in(observation));
    if (!event) {
      continue;
    }
    const bool is_gap = std::holds_alternative<EventGap>(observation.body);
    Incident* incident = find_recent(incidents, observation, records, [&](const Incident& each) {
      return each.kind == event->kind || (!is_gap && each.cause.has_value());
    });
    if (incident == nullptr) {
      incident = &incidents.emplace_back(make_incident(observation.mark, event->kind, Level::warn));
      incident->members = {observation.member};
    }
    if (incident->kind == event->kind) {
      std::uint64_t& count = counts[incident->id];
      count += count_in(observation);
      incident->title = describe_minor_event(observation, count)->text;
    }
    extend(*incident, {observation.mark.at_us, Icon::info, observation.member, event->text});
  }
}

}  // namespace graftd::viz::timeline
