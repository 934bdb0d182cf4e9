#include "viz/server/eventlog/health_tracker.hpp"

#include "viz/server/eventlog/member_clocks.hpp"

#include <boost/range/adaptor/reversed.hpp>

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

namespace graftd::viz::eventlog {
namespace {

using diagnosis::Standing;

// A headline can contain a measurement, whose changes are not worth a moment.
bool is_same_verdict(const timeline::Moment& a, const timeline::Moment& b) {
  return std::tie(a.level, a.writes, a.leader, a.members, a.voters) ==
         std::tie(b.level, b.writes, b.leader, b.members, b.voters);
}

// Returns true if `later` differs from `earlier` only by further parts of its newest fault.
bool completes(const std::vector<timeline::ActiveFault>& later,
               const std::vector<timeline::ActiveFault>& earlier) {
  return !earlier.empty() && earlier.size() < later.size() &&
         std::equal(earlier.begin(), earlier.end(), later.begin()) &&
         std::all_of(
             later.begin() + std::ssize(earlier),
             later.end(),
             [&](const auto& fault) { return is_same_injection(fault, earlier.back()); });
}

}  // namespace

bool affects_health(const ingest::StoredEvent& event) {
  const ingest::NodeChange& change = event.change;
  return event.fault || change.started || change.stopped || change.members ||
         event.type == "node.stat" || event.type == "node.stall" || event.type == "role.change" ||
         (event.observation && std::holds_alternative<timeline::TimedOut>(event.observation->body));
}

// Events that are older than the latest moment can only change the present.
void HealthTracker::add(std::vector<HealthEvent> events, const ClusterView& view) {
  std::ranges::stable_sort(events, {}, &HealthEvent::timeline_us);
  for (const HealthEvent& input : events) {
    apply(input, view);
    if (input.observed_us >= latest_.observed_us) {
      latest_ = {nullptr, input.timeline_us, input.observed_us};
    }
    if (moments_.empty() || input.timeline_us >= moments_.back()->mark.at_us ||
        &input == &events.back()) {
      record({input.timeline_us, ingest::event_id(*input.event)},
             input.observed_us,
             input.event->fault.has_value());
    }
  }
}

void HealthTracker::apply(const HealthEvent& input, const ClusterView& view) {
  const ingest::StoredEvent& event = *input.event;
  const timeline::Mark mark{input.timeline_us, ingest::event_id(event)};
  if (event.fault && event.fault->kind != "disk-full") {
    faults_.apply(view.resolve_addresses(*event.fault), event, mark);
  }
  if (!event.from_member) {
    return;
  }
  faults_.on_member_event(event, mark);
  apply_member_event(event);
  if (auto report =
          event.type == "node.stat" ? health::report_in_event(event.json) : std::nullopt) {
    add_report(*std::move(report), input);
  }
}

void HealthTracker::apply_member_event(const ingest::StoredEvent& event) {
  const ingest::NodeChange& change = event.change;
  const timeline::Body* body = event.observation ? &event.observation->body : nullptr;
  if (const auto* exited = std::get_if<timeline::Exited>(body)) {
    if (exits_.size() >= diagnosis::Monitor::members_max) {
      exits_.erase(std::ranges::min_element(
          exits_, {}, [](const auto& entry) { return entry.second.wall_us; }));
    }
    const bool reloads = exited->reason == timeline::Exited::Reason::reload;
    exits_[event.node] = {event.wall_us, reloads ? Standing::reloading : Standing::down};
  } else if (const auto exit = exits_.find(event.node); exit != exits_.end()) {
    if (change.started || event.wall_us - last_output_us > exit->second.wall_us) {
      exits_.erase(exit);
    }
  }
  if (const auto* timeout = std::get_if<timeline::TimedOut>(body); timeout && !has_reports()) {
    election_timeout_us_ =
        std::min(timeout->waited_us, election_timeout_us_.value_or(timeout->waited_us));
  }
  if (const auto* role = std::get_if<timeline::RoleChanged>(body);
      role != nullptr && role->reason == timeline::RoleChanged::Reason::transfer) {
    symptoms_.add_transfer(event.term);
  }
  const std::uint64_t index = change.members ? change.members->index : 0;
  if (!change.voters.empty() && (voters_.empty() || index > configuration_index_)) {
    voters_ = {change.voters.begin(), change.voters.end()};
    configuration_index_ = index;
  }
  if (change.role == "leader" && event.term >= term_) {
    leader_ = event.node;
    term_ = event.term;
  } else if (change.role && change.role != "leader" && event.node == leader_) {
    leader_.clear();
  }
}

void HealthTracker::add_report(health::MemberReport report, const HealthEvent& input) {
  report.observed_us = input.observed_us;
  report.is_shipped = is_shipped(*input.event);
  symptoms_.remove_from(report, input.timeline_us, faults_.injections());
  election_timeout_us_ = report.election_timeout_us;
  last_report_us_ = std::max(last_report_us_, report.observed_us);
  monitor_.add(std::move(report), last_report_us_);
}

void HealthTracker::add_probe(health::MemberReport report, std::int64_t now_us) {
  monitor_.add(std::move(report), now_us);
}

// The first delivery can reach far back, and no moment must precede it.
void HealthTracker::tick(std::int64_t now_us) {
  if (has_reports()) {
    const std::int64_t timeline_us = latest_.timeline_us + (now_us - latest_.observed_us);
    record({timeline_us, moments_.back()->mark.evidence}, now_us, /*is_fault=*/false);
  }
}

// One command injects a split link by link. The moments that caught it half done are replaced, so
// that the first moment which shows a split shows all of it.
void HealthTracker::complete_fault(const timeline::Moment& latest) {
  constexpr std::int64_t command_us = 1'000'000;
  for (auto& moment : moments_ | boost::adaptors::reversed) {
    const bool has_new_leader = !latest.leader.empty() && latest.leader != moment->leader;
    if (latest.mark.at_us - moment->mark.at_us > command_us || has_new_leader ||
        !completes(latest.faults, moment->faults)) {
      return;
    }
    auto completed = std::make_shared<timeline::Moment>(latest);
    completed->mark = moment->mark;
    moment = std::move(completed);
  }
}

// A split consists of many faults, which the next report or tick records together.
void HealthTracker::record(timeline::Mark mark, std::int64_t observed_us, bool is_fault) {
  observed_us = std::max(observed_us, judged_us_);
  diagnosis::Verdict judged = verdict(observed_us);
  // Without a leader, the verdict can rest on a member whose configuration is outdated.
  if (judged.rests_on_reports && (voters_.empty() || !judged.leader.empty())) {
    voters_ = judged.voters;
  }
  timeline::Moment moment{.mark = std::move(mark),
                          .level = judged.level,
                          .writes = judged.writes,
                          .leader = std::move(judged.leader),
                          .headline = std::move(judged.headline),
                          .members = std::move(judged.members),
                          .voters = std::move(judged.voters),
                          .faults = faults_.active()};
  complete_fault(moment);
  if (!moments_.empty()) {
    const timeline::Moment& previous = *moments_.back();
    const bool can_wait = is_fault && has_reports();
    if (is_same_verdict(moment, previous) && (can_wait || moment.faults == previous.faults)) {
      return;
    }
    moment.mark.at_us = std::max(moment.mark.at_us, previous.mark.at_us + 1);
  }
  judged_us_ = observed_us;
  moments_.push_back(std::make_shared<const timeline::Moment>(std::move(moment)));
  if (moments_.size() > moments_max) {
    moments_.erase(moments_.begin());
    dropped_until_us_ = moments_.front()->mark.at_us + 1;
  }
}

// Returns the members at either end of a fault that has ended too recently for the reports to show
// it: the members need a probe to notice each other, and then a report, each sent once per second.
diagnosis::NameSet HealthTracker::healed_members(std::int64_t now_us) const {
  constexpr std::int64_t report_delay_us = 2'500'000;
  const std::int64_t since_us =
      latest_.timeline_us + (now_us - latest_.observed_us) - report_delay_us;
  const std::vector<timeline::ActiveFault> active = faults_.active();
  diagnosis::NameSet members;
  for (const auto& moment : moments_ | boost::adaptors::reversed) {
    for (const timeline::ActiveFault& fault : moment->faults) {
      if (fault.kind != timeline::client_fault_kind) {
        members.insert({fault.node, fault.peer});
      }
    }
    if (moment->mark.at_us <= since_us) {
      break;
    }
  }
  for (const timeline::ActiveFault& fault : active) {
    if (fault.kind != timeline::client_fault_kind) {
      members.erase(fault.node);
      members.erase(fault.peer);
    }
  }
  return members;
}

diagnosis::Verdict HealthTracker::verdict(std::optional<std::int64_t> now_us) const {
  diagnosis::Standings witnessed = faults_.standings(voters_);
  for (const auto& [member, exit] : exits_) {
    witnessed[member] = exit.standing;
  }
  const std::int64_t at_us = now_us.value_or(latest_.observed_us);
  const std::optional<diagnosis::Verdict> reported =
      monitor_.verdict(at_us, witnessed, healed_members(at_us));
  return reported ? *reported : diagnosis::judge_without_reports(witnessed, voters_, leader_);
}

std::vector<diagnosis::Finding> HealthTracker::findings(std::optional<std::int64_t> now_us) const {
  std::vector<diagnosis::Finding> findings =
      now_us ? monitor_.live_findings(*now_us) : monitor_.final_findings();
  for (diagnosis::Finding& finding : findings) {
    faults_.explain(finding);
  }
  diagnosis::sort_worst_first(findings);
  return findings;
}

std::int64_t HealthTracker::complete_from_us() const {
  return std::max(dropped_until_us_, faults_.dropped_until_us());
}

std::int64_t HealthTracker::election_timeout_us() const {
  return election_timeout_us_.value_or(health::MemberReport{}.election_timeout_us);
}

}  // namespace graftd::viz::eventlog
