#include "test/stress/modelcheck/checker.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace graftd::modelcheck {
namespace {

// A run that checked fewer items than this proves too little to pass.
constexpr std::pair<const char*, std::size_t> minimum_counts[] = {{"writes", 50},
                                                                  {"transactions", 10},
                                                                  {"linearizable reads", 20},
                                                                  {"reads at a past revision", 1},
                                                                  {"watch events", 100}};

// Marks the report as inconclusive if the timeline ends early or too few items were checked.
void check_coverage(const History& history, const Timeline& timeline, Report& report) {
  if (history.final_revision == 0) {
    report.inconclusive.emplace_back("the store did not accept a write at the end of the run");
  } else if (timeline.horizon() < history.final_revision) {
    report.inconclusive.push_back(
        fmt::format("watches delivered all events only up to revision {} of {}, so later responses "
                    "were not compared with the model",
                    timeline.horizon(),
                    history.final_revision));
  }
  for (const auto& [name, minimum] : minimum_counts) {
    if (const std::size_t count = report.checked[name]; count < minimum) {
      report.inconclusive.push_back(
          fmt::format("only {} {} were checked (minimum: {}); look at the failed requests, or "
                      "increase -duration",
                      count,
                      name,
                      minimum));
    }
  }
}

}  // namespace

Report check_history(const History& history) {
  Report report;
  std::vector<WatchLog> watches;
  for (const WatchStream& stream : history.streams) {
    for (WatchLog& watch : split_stream(stream, report)) {
      watches.push_back(std::move(watch));
    }
  }
  const Timeline timeline = build_timeline(history, watches, report);
  check_calls(history, timeline, report);
  check_watches(history, timeline, watches, report);
  check_quota(history, report);
  check_coverage(history, timeline, report);
  return report;
}

}  // namespace graftd::modelcheck
