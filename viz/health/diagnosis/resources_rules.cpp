#include "viz/health/diagnosis/resources_rules.hpp"

#include "core/cluster/server_state.hpp"
#include "core/time/duration.hpp"
#include "core/time/time_format.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>

namespace graftd::viz::diagnosis {

namespace {

// Returns the cure for a store that is filling its quota.
std::string quota_advice(const MemberReport& report) {
  const char* enlarge = "raise `-quota-bytes` on every member";
  if (report.is_memory_scarcer) {
    enlarge = "give the smallest member more memory";
  } else if (report.uses_etcd_flags) {
    enlarge = "raise `--quota-backend-bytes` on every member";
  }
  const char* disarm =
      report.alarm == health::SpaceAlarm::strict ? " Then run `etcdctl alarm disarm`." : "";
  if (report.history_bytes > report.live_bytes) {
    return fmt::format(
        "Compact the history with `graftd client compact`.{} To keep it small, set "
        "`{}` on every member.",
        disarm,
        report.uses_etcd_flags ? "--auto-compaction-retention" : "-auto-compaction");
  }
  return fmt::format(
      "Delete keys{}, or {}.{} `graftd client du` shows where they are.",
      report.is_quota_strict ? " and release their space with `graftd client compact`" : "",
      enlarge,
      disarm);
}

std::string describe_limit(const health::LimitUse& use, const std::string& member) {
  const auto amount = [&](std::int64_t value) {
    return use.is_bytes ? size_text(value) : std::to_string(value);
  };
  std::string text =
      fmt::format("{} {} its limit on {}: it uses {} of {}",
                  member,
                  use.full_seconds >= threshold::full_seconds ? "has been near" : "is approaching",
                  use.what,
                  amount(use.used),
                  amount(use.limit));
  if (use.growth_per_minute > 0) {
    text += fmt::format(", and {} more each minute", amount(use.growth_per_minute));
  }
  return text + (use.consumer.empty() ? "." : ". The largest consumer is " + use.consumer + ".");
}

void check_disk_filling(Evaluation& evaluation,
                        const MemberReport& report,
                        std::int64_t free_bytes) {
  const std::int64_t headroom = std::max<std::int64_t>(free_bytes - report.disk_reserve_bytes, 0);
  const std::int64_t rate = report.disk_fill_bytes_per_second;
  const bool fills_soon = rate > 0 && headroom / rate < threshold::disk_full_in_seconds;
  if (!fills_soon &&
      headroom >= std::max(report.disk_reserve_bytes, threshold::disk_headroom_bytes)) {
    return;
  }
  evaluation.add(
      {.cause = CauseCode::disk_filling,
       .members = {report.id},
       .explanation = fmt::format(
           "The disk of {} will soon be full: it has {} of free space above the reserve of {}{}.",
           report.id,
           size_text(headroom),
           size_text(report.disk_reserve_bytes),
           fills_soon
               ? ", which lasts for " + describe_duration(Duration(headroom / rate * 1'000'000)) +
                     " at the current rate"
               : ""),
       .consequence = "If a majority of the members reach their reserve, the cluster rejects "
                      "writes that add data.",
       .advice = "Free space on the file system of the data directory, or enlarge it.",
       .sample = fmt::format("disk_free_bytes={} disk_fill_bytes_per_second={}", free_bytes, rate)},
      -headroom);
}

}  // namespace

// A member whose certificate has expired may be unable to deliver further reports, so the expiry
// is also derived from an old report.
void check_certificate(Evaluation& evaluation, const MemberReport& report) {
  if (!report.cert_expires_us) {
    return;
  }
  const std::int64_t time_us =
      report.cluster_time_us() + (evaluation.now_us() - report.observed_us);
  const auto is_overdue = [time_us](std::optional<std::int64_t> overdue_us) {
    return overdue_us && time_us >= *overdue_us;
  };
  const bool is_own_overdue = is_overdue(report.cert_overdue_us);
  const bool is_ca = report.ca_expires_us && is_overdue(report.ca_overdue_us) &&
                     (!is_own_overdue || *report.ca_expires_us <= *report.cert_expires_us);
  if (!is_own_overdue && !is_ca) {
    return;
  }
  const std::int64_t expires_us = is_ca ? *report.ca_expires_us : *report.cert_expires_us;
  const std::int64_t left_us = expires_us - time_us;
  const bool expired = left_us <= 0;
  const std::string date = format_rfc3339(std::max<std::int64_t>(expires_us, 0) / 1'000'000);
  const std::string expiry =
      expired ? "expired at " + date : "expires in " + describe_duration(Duration(left_us));
  const char* subject = "certificate";
  const char* file = "tls.crt";
  const char* advice =
      "Issue a new certificate with `graftd cert renew` or your own CA; the member's log names "
      "the file. The member reloads it without a restart.";
  if (is_ca) {
    subject = "CA certificate";
    file = "ca.crt";
    advice =
        "Rotate the CA with `graftd cert` or the tool that created it. Members reload their "
        "certificates without a restart.";
  }
  evaluation.add({.cause = CauseCode::peer_certificate,
                  .severity = expired ? Severity::critical : Severity::warning,
                  .members = {report.id},
                  .explanation = fmt::format("The {} of {} {}.", subject, report.id, expiry),
                  .consequence =
                      "With an expired certificate, all new TLS connections with peers and "
                      "clients fail. Established connections continue.",
                  .advice = advice,
                  .sample = fmt::format("{} notAfter={}", file, date)});
}

void check_starvation(Evaluation& evaluation, const MemberReport& report) {
  if (report.starved_seconds >= threshold::starved_seconds) {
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
}

void check_disk_space(Evaluation& evaluation, const MemberReport& report) {
  // A disk that was full stays so up to a margin above its reserve, and one write can be large.
  constexpr std::int64_t ample_bytes = 32 << 20;
  if (report.disk_full &&
      report.disk_free_bytes > report.disk_reserve_bytes / 8 * 9 + ample_bytes) {
    evaluation.add(
        {.cause = CauseCode::disk_full,
         .severity = Severity::critical,
         .members = {report.id},
         .explanation = fmt::format(
             "{} cannot write to its data directory, although its disk has free space.", report.id),
         .consequence = "The member hands over its leadership. If a majority is affected, the "
                        "cluster accepts no writes.",
         .advice = "Check the free inodes (df -i) and the disk quota. If any of its files were "
                   "deleted or moved, do not stop the member, and follow the hint in its log.",
         .sample = "disk_full=true"});
  } else if (report.disk_full ||
             (report.disk_free_bytes && *report.disk_free_bytes < report.disk_reserve_bytes)) {
    evaluation.add(
        {.cause = CauseCode::disk_full,
         .severity = Severity::critical,
         .members = {report.id},
         .explanation = fmt::format("The disk of {} is full.", report.id),
         .consequence =
             "The member hands over its leadership, and stops storing entries when no space is "
             "left. Writes that add data need a majority of voters that run and have space.",
         .advice = "Free space on the file system of the data directory, or enlarge it. The "
                   "member recovers without a restart.",
         .sample = "disk_full=true"});
  } else if (report.disk_free_bytes) {
    check_disk_filling(evaluation, report, *report.disk_free_bytes);
  }
}

// A write to a full disk is retried until it succeeds, which says nothing about the disk's speed.
void check_disk_latency(Evaluation& evaluation, const MemberReport& report) {
  const std::int64_t slow_us = report.fsync_slow_us + report.fsync_pending_us;
  const bool is_median_slow = report.fsyncs >= threshold::slow_fsync_count &&
                              report.fsync_p50_us.value_or(0) >= health::slow_fsync_us;
  if (report.disk_full || (slow_us < threshold::slow_fsync_total_us && !is_median_slow)) {
    return;
  }
  const std::int64_t worst_us = std::max(report.fsync_p99_us.value_or(0), report.fsync_pending_us);
  if (evaluation.is_starved(report.id) && worst_us < threshold::stalled_fsync_us) {
    return;  // The time of a write includes the time in which the process could not run.
  }
  std::string symptom;
  if (worst_us < health::slow_fsync_us) {
    symptom = "recent slow fsyncs took a total of " + describe_duration(Duration(slow_us));
  } else if (worst_us == report.fsync_pending_us) {
    symptom = "an fsync has not finished after " + describe_duration(Duration(worst_us));
  } else {
    symptom = "fsync p99 is " + describe_duration(Duration(worst_us));
  }
  evaluation.add(
      {.cause = CauseCode::slow_disk,
       .severity = worst_us >= threshold::stalled_fsync_us ? Severity::critical : Severity::warning,
       .members = {report.id},
       .worst_us = worst_us,
       .explanation = fmt::format("{} has a slow disk: {}.", report.id, symptom),
       .consequence = "Every write waits for an fsync on a majority of the members, so writes "
                      "are slow whenever that majority needs this disk.",
       .advice = "Check the disk with `iostat -x 1` for competing I/O or throttling. Put the "
                 "data directory on a dedicated SSD.",
       .sample = fmt::format("fsyncs={} fsync_p99_us={} fsync_slow_us={} fsync_pending_us={}",
                             report.fsyncs,
                             worst_us,
                             report.fsync_slow_us,
                             report.fsync_pending_us)},
      worst_us,
      slow_us);
}

void check_pause(Evaluation& evaluation, const MemberReport& report) {
  if (report.pause_us < threshold::pause_us) {
    return;
  }
  Finding& finding = evaluation.add(
      {.cause = CauseCode::process_paused,
       .members = {report.id},
       .worst_us = report.pause_us,
       .explanation = fmt::format(
           "{} was paused for {}.", report.id, describe_duration(Duration(report.pause_us))),
       .consequence = "A paused member responds to neither clients nor peers, "
                      "and a paused leader is replaced.",
       .advice = "Check the machine for CPU throttling, swapping, a virtual "
                 "machine migration or SIGSTOP.",
       .sample = fmt::format("pause_us={}", report.pause_us)},
      report.pause_us);
  finding.ongoing = false;
  finding.last_us = report.observed_us - report.pause_age_us;
  finding.first_us = finding.last_us - report.pause_us;
}

void check_clock(Evaluation& evaluation, const MemberReport& report) {
  const std::int64_t skew_us = std::abs(report.clock_offset_us);
  if (skew_us >= threshold::clock_offset_us) {
    evaluation.add(
        {.cause = CauseCode::clock_skew,
         .members = {report.id},
         .explanation = fmt::format("The clock of {} is {} {} the cluster's median clock.",
                                    report.id,
                                    describe_duration(Duration(skew_us)),
                                    report.clock_offset_us > 0 ? "ahead of" : "behind"),
         .consequence = "Raft is not affected, but log timestamps disagree, and tokens and "
                        "certificates expire at the wrong time.",
         .advice = "Check time synchronization on all members, for example with `timedatectl`.",
         .sample = fmt::format("clock_offset_us={}", report.clock_offset_us)},
        skew_us);
  }
}

// A loop is over once the process has clearly outlived its predecessors.
void check_restarts(Evaluation& evaluation, const MemberReport& report) {
  const std::int64_t uptime_us = report.uptime_us.value_or(0);
  const char* advice =
      report.was_exit_clean
          ? "Unless the restarts were planned, find out what stops it, such as a failing "
            "liveness probe or a changing manifest."
          : "Read the end of its previous log, the service manager's events and `dmesg`.";
  if (report.restarts >= threshold::restarts &&
      uptime_us < std::max(2 * report.restart_gap_us, threshold::restart_us)) {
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
         .advice = advice},
        report.restarts);
  } else if (report.restarts > 0 && !report.was_exit_clean) {
    Finding& finding =
        evaluation.add({.cause = CauseCode::process_stopped,
                        .severity = Severity::info,
                        .members = {report.id},
                        .explanation = fmt::format(
                            "{} restarted after its process {}.", report.id, report.last_exit),
                        .consequence = "Its clients had to reconnect.",
                        .advice = advice});
    finding.ongoing = false;
    finding.last_us = report.observed_us - uptime_us;
    finding.first_us = finding.last_us - threshold::report_age_us;
  }
}

void check_quota(Evaluation& evaluation, const MemberReport& report) {
  const std::int64_t used_bytes = report.live_bytes + report.history_bytes;
  const std::int64_t percent = report.quota_bytes > 0 ? used_bytes * 100 / report.quota_bytes : 0;
  const bool has_alarm = report.alarm != health::SpaceAlarm::none;
  if (!has_alarm && percent < health::nearly_full_percent) {
    return;
  }
  const std::string& member = report.quota_member.empty() ? report.id : report.quota_member;
  const char* fullness = "nearly full";
  const char* consequence = "At the quota, all members will reject writes that add data.";
  if (has_alarm) {
    fullness = "full";
    consequence =
        "The NOSPACE alarm makes all members reject writes that add data. Reads and deletes "
        "still work.";
  }
  const char* largest_part = report.history_bytes > report.live_bytes ? "history" : "live data";
  Finding& finding = evaluation.add(
      {.cause = CauseCode::quota_exceeded,
       .severity = has_alarm ? Severity::critical : Severity::warning,
       .members = {member},
       .explanation = fmt::format("The cluster's {} quota, set by member {}, is {}: {} "
                                  "of {} is in use, mostly by {}.",
                                  report.is_memory_scarcer ? "memory" : "storage",
                                  member,
                                  fullness,
                                  size_text(used_bytes),
                                  size_text(report.quota_bytes),
                                  largest_part),
       .consequence = consequence,
       .advice = quota_advice(report),
       .sample = fmt::format("live_bytes={} history_bytes={} quota_bytes={}",
                             report.live_bytes,
                             report.history_bytes,
                             report.quota_bytes)},
      percent);
  if (!report.names.largest_prefix.empty()) {
    finding.explanation += fmt::format(" The largest prefix is {}, with {}% of that.",
                                       report.names.largest_prefix,
                                       report.largest_prefix_percent);
  }
  if (const health::PeerMetrics* peer = report.find_peer(member); peer != nullptr && peer->lost) {
    finding.advice += fmt::format(
        " The quota of {} applies even while it is down, so a larger one takes effect only once "
        "it runs again.",
        member);
  }
  if (report.alarm == health::SpaceAlarm::manual) {
    finding.members = evaluation.current_members();
    finding.explanation = "An operator raised the NOSPACE alarm.";
    finding.advice = "Clear the alarm with `etcdctl alarm disarm`.";
  } else if (report.alarm == health::SpaceAlarm::strict && percent < health::nearly_full_percent) {
    finding.explanation =
        fmt::format("The NOSPACE alarm is active, although only {} of {} is in use.",
                    size_text(used_bytes),
                    size_text(report.quota_bytes));
    finding.advice = "Clear the alarm with `etcdctl alarm disarm`.";
  }
}

void check_limits(Evaluation& evaluation) {
  const auto scarcity = [](const health::LimitUse& use) {
    return is_running_out(use) ? use.used : 0;
  };
  for (const auto& [what, same] :
       evaluation.group(&MemberReport::limits, &health::LimitUse::what, scarcity)) {
    const health::LimitUse& use = *same.worst;
    if (use.name == "quota" && 100 * use.used >= health::nearly_full_percent * use.limit) {
      continue;  // check_quota(evaluation) knows the cure.
    }
    evaluation.add(
        {.cause = CauseCode::saturation,
         .members = same.members,
         .subject = what,
         .explanation = describe_limit(use, same.worst_member),
         .consequence = "At the limit, further work is delayed, refused or lost.",
         .advice =
             fmt::format("Reduce the use{}. `graftd client top` shows the load of each client.",
                         use.setting.empty() ? "" : ", or raise " + use.setting),
         .sample = fmt::format("queue={} used={} limit={}", use.name, use.used, use.limit)},
        use.used);
  }
}

void check_warnings(Evaluation& evaluation) {
  const auto duration = [](const health::RepeatedWarning& warning) { return warning.duration_us; };
  for (const auto& [message, same] :
       evaluation.group(&MemberReport::warnings, &health::RepeatedWarning::message, duration)) {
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
                   warning.duration_us,
                   warning.duration_us);
  }
}

}  // namespace graftd::viz::diagnosis
