#pragma once

#include "net/health/member_report.hpp"

#include <chrono>
#include <cstdint>

namespace graftd::health {

// The thresholds of the rules in viz/health/diagnosis. They are here because a member reports some
// things only beyond their threshold. docs/operations/troubleshooting.md lists them for operators.
namespace threshold {

// A report describes the present for this long.
inline constexpr std::int64_t report_age_us = 3'000'000;
// A log shipper polls, backs off and collects batches, so its reports must last longer.
inline constexpr std::int64_t shipped_report_age_us = 8'000'000;
// An election is overdue after three election timeouts, but not before this time.
inline constexpr std::int64_t election_us = 3'000'000;
// A link is broken after this long without a message. Members probe each other every second.
inline constexpr std::int64_t silence_us = 3'500'000;
// A member that shut down cleanly may stay away for this long.
inline constexpr std::int64_t restart_us = 60'000'000;
// A disk is slow if slow writes took this long in total within the latency window,
inline constexpr std::chrono::milliseconds slow_fsync_total{2500};
// or if the median of at least this many writes is slow.
inline constexpr std::int64_t slow_fsync_count = 3;
// A log write of this length makes a slow disk critical, because a request that needs two times
// out.
inline constexpr std::chrono::milliseconds stalled_fsync{2500};
// A process counts as paused if it did not run for this long.
inline constexpr std::int64_t pause_us = 2'000'000;
// A follower lags if it lacks an entry that was committed this long ago.
inline constexpr std::int64_t lag_us = 10'000'000;
// A link is slow from this round-trip time, or from round_trip_limit_us() if that is less.
inline constexpr std::int64_t round_trip_us = 250'000;
// An injected delay that adds less to a round trip does not even explain slow requests.
inline constexpr std::int64_t injected_round_trip_us = 50'000;
// An injected loss of this share of the messages can cause elections and failed requests.
inline constexpr std::int64_t disruptive_loss_percent = 20;
// The leader churns from this many unplanned elections within election_window_us.
inline constexpr std::int64_t elections = 3;
// A clock is skewed from this distance to the members' median clock.
inline constexpr std::chrono::seconds clock_offset{1};
// A process is starved if this many seconds of the starvation window were.
inline constexpr std::int64_t starved_seconds = 4;
// A link is lossy if it lost packets in this many seconds of the loss window.
inline constexpr std::int64_t lossy_seconds = 6;
// One black hole can also be a partition that has just ended.
inline constexpr std::int64_t black_holes = 2;
// Requests are slow if slow ones dominated this many of the last five periods.
inline constexpr std::int64_t slow_periods = 3;
// A client is expensive if its large requests take this share of a member's time.
inline constexpr std::int64_t busy_percent = 20;
// A watcher has stalled if it has left events unread for this long.
inline constexpr std::int64_t watch_stall_us = 10'000'000;
// Leases pile up if this many have no keys,
inline constexpr std::int64_t empty_leases = 2000;
// or if their number has grown by this much in the last minute.
inline constexpr std::int64_t lease_growth = 5000;
// A disk will soon be full if the space above its reserve is less than the reserve or than this,
inline constexpr std::int64_t disk_headroom_bytes = 32 << 20;
// or lasts for less than this at the current rate.
inline constexpr std::chrono::minutes disk_full_in{10};
// A member may take this long to join or recover, and an attempt may fail for this long.
inline constexpr std::int64_t grace_us = 10'000'000;
// A member that applies no entry for this long lets requests time out.
inline constexpr std::int64_t stalled_us = 5'000'000;
// A member is in a restart loop from this many restarts within restart_window_us.
inline constexpr std::int64_t restarts = 3;
// A limit is running out if it was nearly reached in this many of the last 10 seconds.
inline constexpr std::int64_t full_seconds = 5;
// A limit is steadily approached if it is this many minutes away. Sizes have less time than counts,
// because they normally grow between compactions.
inline constexpr std::int64_t size_full_in_minutes = 10;
inline constexpr std::int64_t count_full_in_minutes = 60;

}  // namespace threshold

// Returns true if the limit is nearly reached or steadily approached.
bool is_running_out(const LimitUse& use);

}  // namespace graftd::health
