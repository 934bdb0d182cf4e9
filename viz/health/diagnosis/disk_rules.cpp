#include "viz/health/diagnosis/disk_rules.hpp"

#include "core/time/duration.hpp"
#include "viz/health/diagnosis/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace graftd::viz::diagnosis {
namespace {

// A disk that was full stays so up to a margin of at most an eighth above its reserve, and one
// write can be large. Only beyond both can a lack of space be ruled out.
bool has_ample_space(const MemberReport& report) {
  constexpr std::int64_t large_write_bytes = 32 << 20;
  return report.disk_free_bytes > report.disk_reserve_bytes / 8 * 9 + large_write_bytes;
}

// Returns how long `headroom_bytes` last at the current rate, or nullopt if that is long enough.
std::optional<Duration> find_time_until_full(std::int64_t headroom_bytes,
                                             std::int64_t bytes_per_second) {
  if (bytes_per_second <= 0) {
    return std::nullopt;
  }
  const std::chrono::seconds time(headroom_bytes / bytes_per_second);
  return time < threshold::disk_full_in ? std::optional<Duration>(time) : std::nullopt;
}

void check_disk_filling(Evaluation& evaluation,
                        const MemberReport& report,
                        std::int64_t free_bytes) {
  const std::int64_t headroom = std::max<std::int64_t>(free_bytes - report.disk_reserve_bytes, 0);
  const std::int64_t rate = report.disk_fill_bytes_per_second;
  const std::optional<Duration> time_left = find_time_until_full(headroom, rate);
  if (!time_left &&
      headroom >= std::max(report.disk_reserve_bytes, threshold::disk_headroom_bytes)) {
    return;
  }
  const std::string forecast = time_left ? fmt::format(", which lasts for {} at the current rate",
                                                       describe_duration(*time_left))
                                         : "";
  evaluation.add(
      {.cause = CauseCode::disk_filling,
       .members = {report.id},
       .explanation = fmt::format(
           "The disk of {} will soon be full: it has {} of free space above the reserve of {}{}.",
           report.id,
           size_text(headroom),
           size_text(report.disk_reserve_bytes),
           forecast),
       .consequence = "If a majority of the members reach their reserve, the cluster rejects "
                      "writes that add data.",
       .advice = "Free space on the file system of the data directory, or enlarge it.",
       .sample = fmt::format("disk_free_bytes={} disk_fill_bytes_per_second={}", free_bytes, rate)},
      -headroom);
}

// The durations of a member's recent log writes.
struct FsyncTimes {
  Duration median;
  Duration pending;     // The age of the write in progress.
  Duration worst;       // The p99, or `pending` if that is longer.
  Duration slow_total;  // The completed slow writes, and the one in progress.
};

constexpr Duration slow_fsync(health::slow_fsync_us);

FsyncTimes fsync_times_of(const MemberReport& report) {
  const Duration pending(report.fsync_pending_us);
  return {.median = Duration(report.fsync_p50_us.value_or(0)),
          .pending = pending,
          .worst = std::max(Duration(report.fsync_p99_us.value_or(0)), pending),
          .slow_total = Duration(report.fsync_slow_us) + pending};
}

std::string describe_slow_fsyncs(const FsyncTimes& times) {
  if (times.worst < slow_fsync) {
    return "recent slow fsyncs took a total of " + describe_duration(times.slow_total);
  }
  if (times.worst == times.pending) {
    return "an fsync has not finished after " + describe_duration(times.worst);
  }
  return "fsync p99 is " + describe_duration(times.worst);
}

}  // namespace

void check_disk_space(Evaluation& evaluation, const MemberReport& report) {
  const bool is_below_reserve =
      report.disk_free_bytes && *report.disk_free_bytes < report.disk_reserve_bytes;
  if (report.disk_full && has_ample_space(report)) {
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
  } else if (report.disk_full || is_below_reserve) {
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
  const FsyncTimes times = fsync_times_of(report);
  const bool is_median_slow =
      report.fsyncs >= threshold::slow_fsync_count && times.median >= slow_fsync;
  if (report.disk_full || (times.slow_total < threshold::slow_fsync_total && !is_median_slow)) {
    return;
  }
  const bool has_stalled = times.worst >= threshold::stalled_fsync;
  if (evaluation.is_starved(report.id) && !has_stalled) {
    return;  // The time of a write includes the time in which the process could not run.
  }
  evaluation.add(
      {.cause = CauseCode::slow_disk,
       .severity = has_stalled ? Severity::critical : Severity::warning,
       .members = {report.id},
       .worst_us = times.worst.count(),
       .explanation =
           fmt::format("{} has a slow disk: {}.", report.id, describe_slow_fsyncs(times)),
       .consequence = "Every write waits for an fsync on a majority of the members, so writes "
                      "are slow whenever that majority needs this disk.",
       .advice = "Check the disk with `iostat -x 1` for competing I/O or throttling. Put the "
                 "data directory on a dedicated SSD.",
       .sample = fmt::format("fsyncs={} fsync_p99_us={} fsync_slow_us={} fsync_pending_us={}",
                             report.fsyncs,
                             times.worst.count(),
                             report.fsync_slow_us,
                             report.fsync_pending_us)},
      times.worst.count(),
      times.slow_total.count());
}

}  // namespace graftd::viz::diagnosis
