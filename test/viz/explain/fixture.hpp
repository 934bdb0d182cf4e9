#pragma once

#include "viz/explain/logs.hpp"
#include "viz/timeline/observation.hpp"
#include "viz/timeline/timeline.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::test {

// A log as somebody has it.
struct LogFile {
  std::string name;
  std::string text;
};

inline constexpr std::int64_t log_now_us = 1'797'800'000'000'000;  // 2026-12-20T20:53:20Z

struct Analysis {
  viz::explain::ParseStats stats;
  std::vector<viz::timeline::Observation> observations;
  viz::timeline::Timeline timeline;
  std::vector<std::string> members_without_logs;
  std::uint64_t violations = 0;
};

Analysis analyze_logs(const std::vector<LogFile>& files);

// Without where they stand: "21:17:37.350 node0 t3 leader ...", to compare one way of writing logs
// with another.
std::vector<std::string> describe_observations(const Analysis& analysis);

// The runs that were recorded with real members of etcd; empty, with a loud line, without them.
std::vector<std::string> recorded_runs();
std::vector<LogFile> recorded_logs(const std::string& run);

}  // namespace graftd::test
