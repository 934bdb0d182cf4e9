#include "viz/health/timeline/cause.hpp"
#include "viz/health/timeline/format.hpp"
#include "viz/health/timeline/render.hpp"

#include <algorithm>
#include <string_view>

namespace graftd::viz::timeline {
namespace {

// Returns a step whose `pattern` has one placeholder, for the name of the member.
Step make_step(const Mark& mark, Icon icon, const std::string& member, std::string_view pattern) {
  return {mark.at_us, icon, member, format_text(pattern, {link(member, mark)})};
}

// ---- Absences ----

Step render_departure(const Absence& absence, const Records& records) {
  const auto step = [&](Icon icon, std::string_view pattern) {
    return make_step(absence.begin, icon, absence.member, pattern);
  };
  const Observation* exit = find_exit(absence, records);
  switch (absence.standing) {
    case Standing::down:
      if (exit != nullptr && std::get<Exited>(exit->body).reason == Exited::Reason::requested) {
        return step(Icon::stop, "{} was shut down.");
      }
      return step(Icon::stop, "{} stopped.");
    case Standing::paused:
      return step(Icon::slow, "{} was paused.");
    case Standing::cut_off:
      return step(Icon::partition, "{} was cut off from the majority.");
    case Standing::excluded:
      return step(Icon::stop, "{} was excluded.");
    case Standing::reloading:
      return step(Icon::stop, "{} began to reload its state.");
    case Standing::starting:
      return step(Icon::recovered, "{} restarted.");
    case Standing::delayed:
      return step(Icon::slow, "The messages of {} began to arrive too late.");
    default:
      return step(Icon::partition, "{} became unreachable.");
  }
}

std::string_view return_pattern(Standing standing) {
  switch (standing) {
    case Standing::down:
      return "{} came back.";
    case Standing::paused:
      return "{} was resumed.";
    case Standing::cut_off:
      return "{} was reconnected.";
    default:
      return "{} recovered.";
  }
}

// Returns true if the change to `next` ends `absence`, rather than hiding or refining it.
bool has_returned(const Absence& absence, Standing next, const Failure& failure) {
  if (next == Standing::cut_off) {
    return absence.standing == Standing::down || absence.standing == Standing::paused;
  }
  if (next == Standing::delayed) {
    return absence.standing <= Standing::cut_off;
  }
  if (next == Standing::unreachable) {
    return failure.injection != nullptr && absence.standing != Standing::delayed;
  }
  return !diagnosis::is_absent(next);
}

// A member that is unreachable for a moment after another absence is still on its way back.
void add_absence_steps(const Failure& failure, const Records& records, std::vector<Step>& steps) {
  diagnosis::NameSet seen;
  for (const Absence& absence : failure.absences) {
    const bool is_returning = seen.contains(absence.member) &&
                              absence.standing == Standing::unreachable &&
                              absence.end_us() - absence.begin.at_us < records.reaction_us();
    seen.insert(absence.member);
    if (is_returning) {
      continue;
    }
    steps.push_back(render_departure(absence, records));
    if (!absence.end || absence.standing == Standing::starting) {
      continue;
    }
    const Moment& next = *records.moments[moment_index_at(records.moments, absence.end_us())];
    const auto found = next.members.find(absence.member);
    if (found != next.members.end() && has_returned(absence, found->second, failure)) {
      steps.push_back(make_step(
          *absence.end, Icon::recovered, absence.member, return_pattern(absence.standing)));
    }
  }
}

// ---- Leaders ----

std::string_view step_down_pattern(RoleChanged::Reason reason) {
  switch (reason) {
    case RoleChanged::Reason::quorum_lost:
      return "{} lost its quorum and stepped down.";
    case RoleChanged::Reason::higher_term:
      return "{} saw a higher term and stepped down.";
    case RoleChanged::Reason::disk_stalled:
    case RoleChanged::Reason::disk_full:
      return "{} stepped down because of its disk.";
    case RoleChanged::Reason::removed:
      return "{} was removed and stepped down.";
    default:
      return "{} stepped down.";
  }
}

void add_failover_steps(const Failover& failover,
                        const Records& records,
                        std::vector<Step>& steps) {
  const Leadership& before = *failover.before;
  if (failover.is_transfer) {
    steps.push_back(
        make_step(failover.begin, Icon::info, before.leader, "{} began to transfer leadership."));
  } else if (before.end != nullptr && std::holds_alternative<RoleChanged>(before.end->body)) {
    steps.push_back(make_step(before.end->mark,
                              Icon::info,
                              before.leader,
                              step_down_pattern(step_down_reason(failover))));
  }
  if (failover.after != nullptr) {
    const std::vector<Step> election = render_election_steps(*failover.after, records);
    steps.insert(steps.end(), election.begin(), election.end());
  }
}

Text render_rejection(const Observation& vote) {
  const TextSpan voter = link(vote.member, vote.mark);
  const std::string& reason = std::get<VoteCast>(vote.body).reason;
  if (reason == "log-behind") {
    return format_text("{} refused, because its own log was more up to date.", {voter});
  }
  if (reason == "already-voted") {
    return format_text("{} had already voted for another candidate.", {voter});
  }
  return format_text("{} refused.", {voter});
}

Step render_candidacy(const Observation& candidacy, const Records& records) {
  const std::int64_t at_us = candidacy.mark.at_us;
  Step step{at_us,
            Icon::campaign,
            candidacy.member,
            format_text("{} requested votes for {}.",
                        {link(candidacy.member, candidacy.mark), term_span(candidacy.term)})};
  for (const Observation& each :
       records.observations.between(at_us, at_us + records.election_timeout_us)) {
    const auto* vote = std::get_if<VoteCast>(&each.body);
    if (vote == nullptr || vote->candidate != candidacy.member || vote->term != candidacy.term) {
      continue;
    }
    step.votes.emplace_back(each.member, vote->granted);
    if (!vote->granted && step.reason.empty()) {
      step.reason = render_rejection(each);
    }
  }
  return step;
}

Text render_victory(const Leadership& leadership) {
  const TextSpan leader = link(leadership.leader, leadership.begin);
  const TextSpan term = term_span(leadership.term);
  const std::size_t votes = leadership.election == nullptr
                                ? 0
                                : std::get<RoleChanged>(leadership.election->body).votes.size();
  if (votes < 2 || votes > leadership.voter_count || 2 * votes <= leadership.voter_count) {
    return format_text("{} became the leader of {}.", {leader, term});
  }
  return format_text(
      "{} won {} with {} of {} votes.",
      {leader, term, plain(format_count(votes)), plain(format_count(leadership.voter_count))});
}

}  // namespace

std::vector<Step> render_election_steps(const Leadership& leadership, const Records& records) {
  std::vector<Step> steps;
  for (const Observation* candidacy : leadership.candidacies) {
    steps.push_back(render_candidacy(*candidacy, records));
    if (candidacy->term == leadership.term && candidacy->member == leadership.leader) {
      steps.back().reason.clear();  // A rejection did not matter.
    }
  }
  steps.push_back(
      {leadership.begin.at_us, Icon::elected, leadership.leader, render_victory(leadership)});
  return steps;
}

std::vector<Step> render_failure_steps(const Failure& failure, const Records& records) {
  std::vector<Step> steps;
  // The steps of the members already show a fault that gives them a standing.
  const Injection* injection = failure.injection;
  const bool shows_fault = std::ranges::any_of(failure.absences, [](const Absence& absence) {
    return absence.standing <= Standing::cut_off;
  });
  if (injection != nullptr && !shows_fault) {
    const TextSpan fault = link(injection->description, injection->begin);
    steps.push_back(
        {injection->begin.at_us, Icon::slow, "", format_text("The fault began: {}.", {fault})});
    if (injection->end) {
      steps.push_back({injection->end->at_us,
                       Icon::recovered,
                       "",
                       format_text("{}.", {link("The fault ended", *injection->end)})});
    }
  }
  add_absence_steps(failure, records, steps);
  for (const Failover& failover : failure.failovers) {
    add_failover_steps(failover, records, steps);
  }
  return steps;
}

}  // namespace graftd::viz::timeline
