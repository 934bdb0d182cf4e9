#include "test/simulation/simulator/timeline/verifier.hpp"

#include "viz/health/timeline/build.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace graftd::sim {

namespace {

using viz::diagnosis::CauseCode;
using viz::timeline::Icon;
using viz::timeline::Incident;
using viz::timeline::Standing;
using viz::timeline::Step;
using viz::timeline::Timeline;
using Announcement = GroundTruth::Announcement;
using Faults = std::vector<ServerFault>;

// A member reports once per second, and a slow disk can hold a report back for another 200 ms.
constexpr Duration report_lag = std::chrono::milliseconds(1250);

Duration to_sim_time(std::int64_t at_us) { return Duration(at_us) - default_wall_start; }

std::string format_time(Duration time) {
  return fmt::format("{:.3f}", std::chrono::duration<double>(time).count());
}

// The faults of which a member must have had one for a claim about it to be true.
const std::map<CauseCode, Faults> faults_by_cause = {
    {CauseCode::process_stopped, {ServerFault::killed, ServerFault::down}},
    {CauseCode::process_paused, {ServerFault::paused}},
    {CauseCode::network_partition, {ServerFault::link_cut}},
    {CauseCode::slow_disk, {ServerFault::slow_disk}},
    {CauseCode::disk_full, {ServerFault::full_disk}},
    {CauseCode::quorum_lost, {ServerFault::no_quorum}},
    {CauseCode::planned,
     {ServerFault::shutdown, ServerFault::removed, ServerFault::transfer_requested}},
    {CauseCode::peer_unreachable,
     {ServerFault::no_quorum,
      ServerFault::link_cut,
      ServerFault::down,
      ServerFault::paused,
      ServerFault::slow_disk,
      ServerFault::full_disk,
      ServerFault::removed}},
};
const std::map<std::string, Faults> faults_by_kind = {
    {"leader-shutdown", {ServerFault::shutdown}},
    {"leader-removed", {ServerFault::removed}},
    {"member-removed", {ServerFault::removed}},
    // A leader that was paused has heard from no quorum either, and says so.
    {"quorum-lost", {ServerFault::no_quorum, ServerFault::paused}},
};
const std::map<Standing, Faults> faults_by_standing = {
    {Standing::down, {ServerFault::down}},
    {Standing::paused, {ServerFault::paused}},
    {Standing::cut_off, {ServerFault::cut_off}},
    {Standing::unreachable, faults_by_cause.at(CauseCode::peer_unreachable)},
};
const std::map<std::string, CauseCode> causes_by_announcement = {
    {"kill", CauseCode::process_stopped},
    {"pause", CauseCode::process_paused},
    {"partition", CauseCode::network_partition},
    {"disk-slow", CauseCode::slow_disk},
};

bool is_about_membership(const Incident& incident) {
  return incident.kind.starts_with("member-") || incident.kind == "first-election";
}

class Verifier {
 public:
  Verifier(const Timeline& timeline, const GroundTruth& truth, TimelineStats& stats)
      : timeline_(timeline), truth_(truth), stats_(stats), now_(to_sim_time(timeline.now.at_us)) {}

  std::vector<std::string> verify_final() && {
    verify_leaders();
    verify_moments();
    for (const Announcement& fault : truth_.announcements) {
      verify_announced(fault);
      verify_listed(fault);
    }
    for (const Incident& incident : timeline_.incidents) {
      expect(incident.to_us.has_value(), "the incident never ends", incident);
      verify_leader_of(incident);
      verify_cause(incident);
      verify_steps(incident);
      verify_outage(incident);
    }
    return std::move(errors_);
  }

  std::vector<std::string> verify_live() && {
    for (const Announcement& fault : truth_.announcements) {
      if (const Incident* incident = fault.to ? nullptr : find_incident(fault)) {
        expect(!incident->to_us, "the incident has ended before its fault", *incident);
      }
    }
    for (const Incident& incident : timeline_.incidents) {
      verify_outage(incident);
    }
    return std::move(errors_);
  }

 private:
  // The members notice a failure within an election timer, which runs for up to two timeouts.
  Duration notice_lag() const { return 2 * truth_.election_timeout + report_lag; }

  Duration end_of(const Incident& incident) const {
    return incident.to_us ? to_sim_time(*incident.to_us) : now_;
  }

  void expect(bool is_true, const std::string& problem, const Incident& incident) {
    if (!is_true) {
      errors_.push_back(
          fmt::format("{} (at {}): {}", problem, format_time(now_), describe(incident)));
    }
  }

  // Returns true if `server` had one of `faults` in the interval.
  bool confirm(const std::string& server, const Faults& faults, Duration from, Duration to) {
    const auto found = std::ranges::find_if(
        faults, [&](ServerFault fault) { return truth_.had(server, fault, from, to); });
    if (found != faults.end()) {
      ++stats_.claims[static_cast<std::size_t>(*found)];
    }
    return found != faults.end();
  }

  // ---- Leaders ----

  // Omits a leader that was elected after a later term had one, because no server follows it.
  std::map<std::uint64_t, GroundTruth::Election> elections() const {
    auto elections = truth_.elections;
    std::erase_if(elections, [&](const auto& election) {
      return std::ranges::any_of(truth_.elections, [&](const auto& other) {
        return other.first > election.first && other.second.at < election.second.at;
      });
    });
    return elections;
  }

  void verify_leaders() {
    std::string reported;
    for (const viz::timeline::LeadershipPeriod& period : timeline_.leaders) {
      if (!period.leader.empty()) {
        reported += fmt::format(" {}:{}", period.term, period.leader);
      }
    }
    std::string actual;
    for (const auto& [term, election] : elections()) {
      actual += fmt::format(" {}:{}", term, election.leader);
      if (const std::size_t count = count_steps(election);
          count != 1 && !has_omitted_steps(election.at)) {
        errors_.push_back(fmt::format("{} steps show the election of {} at {}",
                                      count,
                                      election.leader,
                                      format_time(election.at)));
      }
    }
    if (reported != actual) {
      errors_.push_back(
          fmt::format("the leaders were{}, but the timeline has{}", actual, reported));
    }
  }

  static bool shows(const Step& step, const GroundTruth::Election& election) {
    return step.icon == Icon::elected && step.member == election.leader &&
           std::chrono::abs(to_sim_time(step.at_us) - election.at) <= GroundTruth::sample_interval;
  }

  std::size_t count_steps(const GroundTruth::Election& election) const {
    std::size_t count = 0;
    for (const Incident& incident : timeline_.incidents) {
      for (const Step& step : incident.steps) {
        count += shows(step, election) ? 1U : 0U;
      }
    }
    return count;
  }

  bool has_omitted_steps(Duration at) const {
    return std::ranges::any_of(timeline_.incidents, [&](const Incident& incident) {
      return incident.steps.size() == viz::timeline::steps_max &&
             to_sim_time(incident.from_us) <= at && at <= end_of(incident);
    });
  }

  // The leader of an incident was either elected in it, or was not replaced while it lasted.
  void verify_leader_of(const Incident& incident) {
    if (incident.leader.empty()) {
      return;
    }
    const auto all = elections();
    const auto election = all.find(incident.term);
    if (election == all.end() || election->second.leader != incident.leader) {
      return expect(false, "that member did not lead that term", incident);
    }
    const Duration at = election->second.at;
    if (at <= to_sim_time(incident.from_us) && incident.kind != "first-election" &&
        std::ranges::count(incident.steps, Icon::elected, &Step::icon) == 0) {
      // A later truncation or snapshot extends the incident, but the title is not about that time.
      Duration end = to_sim_time(incident.from_us);
      for (const Step& step : incident.steps) {
        if (step.icon != Icon::info) {
          end = to_sim_time(step.at_us);
        }
      }
      const Duration lag =
          truth_.announcements.empty() ? report_lag : 2 * GroundTruth::sample_interval;
      expect((std::next(election) == all.end() || std::next(election)->second.at >= end) &&
                 !truth_.had(incident.leader,
                             ServerFault::killed,
                             at + 2 * GroundTruth::sample_interval,
                             end - lag),
             "the leader did not remain",
             incident);
    } else if (incident.kind.starts_with("leader-")) {
      expect(
          election != all.begin() && std::prev(election)->second.leader == incident.members.at(0),
          "another member was the previous leader",
          incident);
    }
  }

  // ---- Causes ----

  const Incident* find_incident(const Announcement& fault) {
    const auto found = std::ranges::find(timeline_.incidents, fault.event, &Incident::id);
    if (found == timeline_.incidents.end()) {
      errors_.push_back(
          fmt::format("the {} at {} has no incident", fault.kind, format_time(fault.from)));
      return nullptr;
    }
    return &*found;
  }

  // Returns true if no server had a fault in the interval, other than `except`.
  bool is_undisturbed(Duration from, Duration to, const Announcement& except) const {
    if (std::ranges::count(truth_.announcements, except.from, &Announcement::from) > 1) {
      return false;
    }
    for (const auto& [server, faults] : truth_.faults) {
      for (const auto& intervals : faults) {
        for (const GroundTruth::Interval& interval : intervals) {
          const bool is_excepted = interval.from == except.from &&
                                   interval.to <= *except.to + GroundTruth::sample_interval;
          if (!is_excepted && interval.from <= to && interval.to >= from) {
            return false;
          }
        }
      }
    }
    return true;
  }

  static bool lists(const Incident& incident, const Announcement& fault) {
    return std::ranges::any_of(incident.explanation, [&](const viz::timeline::TextSpan& span) {
      return std::ranges::contains(span.evidence, fault.event);
    });
  }

  std::ptrdiff_t count_faults(const Incident& incident) const {
    return std::ranges::count_if(truth_.announcements,
                                 [&](const Announcement& fault) { return lists(incident, fault); });
  }

  // An outage lists each fault that was active when it began.
  void verify_listed(const Announcement& fault) {
    for (const Incident& incident : timeline_.incidents) {
      if (incident.outage && fault.from < to_sim_time(incident.outage->from_us) &&
          to_sim_time(incident.outage->from_us) < fault.to.value_or(now_)) {
        expect(lists(incident, fault),
               fmt::format("the {} at {} is not listed", fault.kind, format_time(fault.from)),
               incident);
      }
    }
  }

  void verify_announced(const Announcement& fault) {
    const Incident* incident = find_incident(fault);
    if (incident == nullptr) {
      return;
    }
    ++stats_.announced_faults;
    const bool is_one_of_several = incident->kind == "quorum-lost" && count_faults(*incident) > 1;
    expect(incident->cause == causes_by_announcement.at(fault.kind) || is_one_of_several,
           "the fault is not the cause",
           *incident);
    expect(
        to_sim_time(incident->from_us) == fault.from, "the fault began at another time", *incident);
    expect(end_of(*incident) >= fault.to.value_or(now_),
           "the incident ends before its fault",
           *incident);
    if (!fault.to || !is_undisturbed(fault.from - notice_lag(), *fault.to + notice_lag(), fault)) {
      return;
    }
    // The cluster has recovered once the fault has ended and the elections that it caused are over.
    Duration recovered = *fault.to;
    for (const auto& entry : truth_.elections) {
      const auto& election = entry.second;
      if (std::ranges::any_of(incident->steps,
                              [&](const Step& step) { return shows(step, election); })) {
        recovered = std::max(recovered, election.at);
      }
    }
    expect(end_of(*incident) <= recovered + notice_lag(), "the incident ends late", *incident);
    // A leader that is replaced during the fault can commit only what was already under way.
    if (incident->kind.starts_with("leader-") && fault.kind != "disk-slow" &&
        truth_.elections.contains(incident->term) &&
        truth_.elections.at(incident->term).at > fault.from &&
        truth_.elections.at(incident->term).at < *fault.to) {
      expect(incident->outage &&
                 to_sim_time(incident->outage->from_us) <= fault.from + truth_.election_timeout / 4,
             "the outage begins too late",
             *incident);
    }
    for (const Incident& other : timeline_.incidents) {
      const Duration from = to_sim_time(other.from_us);
      expect(&other == incident || is_about_membership(other) || from < fault.from ||
                 from > *fault.to + notice_lag(),
             fmt::format("the {} at {} has a second incident", fault.kind, format_time(fault.from)),
             other);
    }
  }

  void verify_cause(const Incident& incident) {
    // A cause precedes the election that it brings about.
    const auto elected = std::ranges::find(incident.steps, Icon::elected, &Step::icon);
    const Duration from = to_sim_time(incident.from_us) - notice_lag();
    const Duration to =
        elected != incident.steps.end() ? to_sim_time(elected->at_us) : end_of(incident);
    const auto is_true = [&](const Faults& faults, Duration until) {
      const auto has_fault = [&](const std::string& member) {
        return confirm(member, faults, from, until);
      };
      if (incident.kind.starts_with("leader-")) {
        return !incident.members.empty() && has_fault(incident.members.front());
      }
      return std::ranges::any_of(incident.members, has_fault);
    };
    if (const auto kind = faults_by_kind.find(incident.kind); kind != faults_by_kind.end()) {
      expect(is_true(kind->second, end_of(incident)), "the kind is false", incident);
    }
    const bool is_announced =
        std::ranges::count(truth_.announcements, incident.id, &Announcement::event) > 0;
    if (incident.cause.value_or(CauseCode::unknown) != CauseCode::unknown &&
        !is_about_membership(incident) && (!is_announced || incident.kind.starts_with("leader-"))) {
      const auto cause = faults_by_cause.find(*incident.cause);
      // Peers need a second to tell a process that has exited from one that is silent, so an exit
      // within that time stands for the silence before it.
      const Duration redial =
          incident.cause == CauseCode::process_stopped ? std::chrono::seconds(1) : Duration{};
      const bool is_silent_first = is_true({ServerFault::paused}, to);
      expect(cause != faults_by_cause.end() &&
                 is_true(cause->second, is_silent_first ? to + redial : to),
             "the cause is false",
             incident);
    }
  }

  // ---- The states of the members, and the writes ----

  // Only an announcement makes a member paused or cut off, so those states have no lag. Others wait
  // for a report, and a leader needs an election timeout to tell that a peer is reachable.
  Duration lag_of(Standing standing) const {
    if (standing == Standing::unreachable) {
      return notice_lag();
    }
    return standing == Standing::down ? report_lag : 2 * GroundTruth::sample_interval;
  }

  bool is_true_at(const std::string& member, Standing standing, Duration at) {
    const auto faults = faults_by_standing.find(standing);
    return faults == faults_by_standing.end() ||
           confirm(member, faults->second, at - lag_of(standing), at);
  }

  void verify_moments() {
    const viz::timeline::Moments& moments = timeline_.moments;
    for (std::size_t i = 0; i < moments.size(); ++i) {
      const Duration from = to_sim_time(moments[i]->mark.at_us);
      const Duration to = i + 1 < moments.size() ? to_sim_time(moments[i + 1]->mark.at_us) : now_;
      for (const auto& [member, standing] : moments[i]->members) {
        Duration at = from;
        while (at < to && is_true_at(member, standing, at)) {
          at += truth_.election_timeout / 10;
        }
        if (at < to) {
          errors_.push_back(fmt::format("{} is said to be {} from {} to {}, but was not at {}",
                                        member,
                                        describe(standing),
                                        format_time(from),
                                        format_time(to),
                                        format_time(at)));
        }
      }
    }
  }

  void verify_steps(const Incident& incident) {
    for (const Step& step : incident.steps) {
      const Duration at = to_sim_time(step.at_us);
      for (std::size_t i = 0; i < step.states.size(); ++i) {
        if (!is_true_at(timeline_.members.at(i), step.states[i].standing, at)) {
          expect(
              false,
              fmt::format("the state of {} at {} is false", timeline_.members[i], format_time(at)),
              incident);
        }
      }
      if (step.icon == Icon::stop) {
        expect(truth_.had(step.member, ServerFault::down, at - report_lag, at + report_lag),
               step.member + " did not stop",
               incident);
      }
    }
  }

  // An outage that is still open is known only up to the latest report.
  void verify_outage(const Incident& incident) {
    if (!incident.outage) {
      return;
    }
    ++stats_.outages;
    const Duration from = to_sim_time(incident.outage->from_us);
    const Duration to =
        incident.outage->to_us ? to_sim_time(*incident.outage->to_us) : now_ - report_lag;
    const auto write = std::ranges::find_if(truth_.writes, [&](const GroundTruth::Interval& each) {
      return each.from > from && each.to < to;
    });
    if (write != truth_.writes.end()) {
      expect(false,
             fmt::format("a write succeeded at {}, in the outage from {} to {}",
                         format_time(write->to),
                         format_time(from),
                         format_time(to)),
             incident);
    }
  }

  const Timeline& timeline_;
  const GroundTruth& truth_;
  TimelineStats& stats_;
  const Duration now_;
  std::vector<std::string> errors_;
};

}  // namespace

std::vector<std::string> verify_timeline(const Timeline& timeline,
                                         const GroundTruth& truth,
                                         TimelineStats& stats) {
  return Verifier(timeline, truth, stats).verify_final();
}

std::vector<std::string> verify_live_timeline(const Timeline& timeline, const GroundTruth& truth) {
  TimelineStats stats;
  return Verifier(timeline, truth, stats).verify_live();
}

std::string describe(const Incident& incident) {
  std::string text = fmt::format("{} to {} {} ({}): {} {}",
                                 format_time(to_sim_time(incident.from_us)),
                                 incident.to_us ? format_time(to_sim_time(*incident.to_us)) : "now",
                                 incident.kind,
                                 incident.cause ? name_of(*incident.cause) : "no cause",
                                 to_text(incident.title),
                                 to_text(incident.explanation));
  for (const Step& step : incident.steps) {
    text += fmt::format("\n    {} {}", format_time(to_sim_time(step.at_us)), to_text(step.text));
  }
  return text;
}

}  // namespace graftd::sim
