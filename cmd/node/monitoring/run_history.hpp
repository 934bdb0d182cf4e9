#pragma once

#include "net/health/member_report.hpp"

#include <string>
#include <string_view>

// Records when the member's latest processes started and how they ended, in the file `runs` of its
// directory. A process begins a line at its start and completes it at its end, so an incomplete
// line means that it was killed. The file only serves diagnosis: it is not synced, errors are
// ignored, and it may be missing.

namespace graftd::node {

// Records the start of this process in the file at `path`, and arranges to record a crash. Later
// calls do nothing. Call it on the main thread.
void record_start(const std::string& path);

// Records that `signal`, which is SIGTERM or SIGINT, has started a shutdown. Async-signal-safe.
void record_signal(int signal);

// The end of a process that completed a requested shutdown.
inline constexpr std::string_view clean_exit = "shut down";

// Records how this process ends, in words that follow "the process". Only the first call after
// record_start() counts. Async-signal-safe.
void record_exit(std::string_view how);

// Fills in the restarts and exits of `report`, whose `uptime_us` must be set. Main thread only.
void report_restarts(health::MemberReport& report);

}  // namespace graftd::node
