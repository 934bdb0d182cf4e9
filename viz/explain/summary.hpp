#pragma once

#include "viz/explain/logs.hpp"
#include "viz/timeline/timeline.hpp"

#include <boost/json/array.hpp>

#include <cstdint>
#include <string>

namespace graftd::viz::explain {

// What the logs tell. The command and the page both ask here: the same files have one story. Throws
// std::runtime_error, with a sentence, when no line is of a log that is known.
timeline::Timeline build_timeline(LogAnalyzer& analyzer);

// "3 files of etcd 3.4.23"
std::string format_sources(const ParseStats& stats);

// What was read, and what it lacks, as lines for people. Valid after Logs::each_sign().
std::string format_summary(const LogAnalyzer& analyzer);
// Which rules of Raft such logs can show to be broken, and how often that was looked at.
std::string format_checks(const LogAnalyzer& analyzer);
// The same for programs, as vizor tells its own checks (docs/reference/invariants.md). An empty
// list when nothing was looked at.
boost::json::array checks_to_json(const LogAnalyzer& analyzer);

// "2026-12-18T21:17:37.350Z"
std::string format_time_us(std::int64_t us);

}  // namespace graftd::viz::explain
