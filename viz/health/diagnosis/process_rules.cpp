#include "viz/health/diagnosis/process_rules.hpp"

#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>

namespace graftd::viz::diagnosis {
namespace {

// Returns the time, on the observer's clock, that lies `age` before `report` was made.
WallInstant time_before(const MemberReport& report, Duration age) {
  return WallInstant(Duration(report.observed_us)) - age;
}

Duration uptime_of(const MemberReport& report) { return Duration(report.uptime_us.value_or(0)); }

// A loop is over once the process has clearly outlived its predecessors.
bool is_in_restart_loop(const MemberReport& report) {
  const Duration longest_gap(report.restart_gap_us);
  return report.restarts >= threshold::restarts &&
         uptime_of(report) < std::max(2 * longest_gap, Duration(threshold::restart_us));
}

const char* restart_advice(const MemberReport& report) {
  if (report.was_exit_clean) {
    return "Unless the restarts were planned, find out what stops it, such as a failing "
           "liveness probe or a changing manifest.";
  }
  return "Read the end of its previous log, the service manager's events and `dmesg`.";
}

}  // namespace

void check_starvation(Evaluation& evaluation, const MemberReport& report) {
  if (report.starved_seconds < threshold::starved_seconds) {
    return;
  }
  evaluation.add(
      {.cause = CauseCode::cpu_starvation,
       .members = {report.id},
       .explanation = fmt::format(
           "{} is starved of CPU: its process could not run for {}% of the recent time.",
           report.id,
           report.starved_percent),
       .consequence = "Requests to the member are slow. While it leads, so are all writes and "
                      "linearizable reads.",
       .advice = "Raise its CPU limit if `nr_throttled` in its cgroup's `cpu.stat` grows. "
                 "Otherwise look for busy processes, steal time or swapping with `top`.",
       .sample = fmt::format("starved_percent={} starved_seconds={}",
                             report.starved_percent,
                             report.starved_seconds)},
      report.starved_percent);
}

void check_pause(Evaluation& evaluation, const MemberReport& report) {
  const Duration pause(report.pause_us);
  if (pause < Duration(threshold::pause_us)) {
    return;
  }
  evaluation.add_ended(
      {.cause = CauseCode::process_paused,
       .members = {report.id},
       .worst_us = pause.count(),
       .explanation = fmt::format("{} was paused for {}.", report.id, describe_duration(pause)),
       .consequence = "A paused member responds to neither clients nor peers, "
                      "and a paused leader is replaced.",
       .advice = "Check the machine for CPU throttling, swapping, a virtual "
                 "machine migration or SIGSTOP.",
       .sample = fmt::format("pause_us={}", report.pause_us)},
      time_before(report, Duration(report.pause_age_us)),
      pause,
      pause.count());
}

void check_clock(Evaluation& evaluation, const MemberReport& report) {
  const Duration offset(report.clock_offset_us);
  const Duration skew = std::chrono::abs(offset);
  if (skew < threshold::clock_offset) {
    return;
  }
  evaluation.add(
      {.cause = CauseCode::clock_skew,
       .members = {report.id},
       .explanation = fmt::format("The clock of {} is {} {} the cluster's median clock.",
                                  report.id,
                                  describe_duration(skew),
                                  offset > Duration::zero() ? "ahead of" : "behind"),
       .consequence = "Raft is not affected, but log timestamps disagree, and tokens and "
                      "certificates expire at the wrong time.",
       .advice = "Check time synchronization on all members, for example with `timedatectl`.",
       .sample = fmt::format("clock_offset_us={}", report.clock_offset_us)},
      skew.count());
}

void check_restarts(Evaluation& evaluation, const MemberReport& report) {
  if (is_in_restart_loop(report)) {
    evaluation.add(
        {.cause = CauseCode::restart_loop,
         .members = {report.id},
         .explanation = fmt::format(
             "{} has restarted {} times within {}. Its last process {}.{}",
             report.id,
             report.restarts,
             describe_duration(Duration(health::restart_window_us)),
             report.last_exit,
             report.earlier_exit.empty() ? "" : " An earlier one " + report.earlier_exit + "."),
         .consequence = "Each restart ends the requests and watches of its clients.",
         .advice = restart_advice(report)},
        report.restarts);
  } else if (report.restarts > 0 && !report.was_exit_clean) {
    // A report does not say when the previous process ended, so the outage gets a nominal length.
    constexpr Duration outage(threshold::report_age_us);
    evaluation.add_ended({.cause = CauseCode::process_stopped,
                          .severity = Severity::info,
                          .members = {report.id},
                          .explanation = fmt::format(
                              "{} restarted after its process {}.", report.id, report.last_exit),
                          .consequence = "Its clients had to reconnect.",
                          .advice = restart_advice(report)},
                         time_before(report, uptime_of(report)),
                         outage);
  }
}

void check_warnings(Evaluation& evaluation) {
  const auto magnitude = [](const health::RepeatedWarning& warning) { return warning.duration_us; };
  for (const auto& [message, same] :
       evaluation.group(&MemberReport::warnings, &health::RepeatedWarning::message, magnitude)) {
    const health::RepeatedWarning& warning = *same.worst;
    evaluation.add({.cause = CauseCode::repeated_warning,
                    .members = same.members,
                    .subject = message,
                    .explanation = fmt::format("{} has repeatedly reported \"{}\" over {}{}.",
                                               same.worst_member,
                                               message,
                                               describe_duration(Duration(warning.duration_us)),
                                               warning.fields.empty() ? "" : ": " + warning.fields),
                    .consequence = "The problem can occur again.",
                    .advice = "Search the member's log for this message."},
                   magnitude(warning),
                   warning.duration_us);
  }
}

}  // namespace graftd::viz::diagnosis
