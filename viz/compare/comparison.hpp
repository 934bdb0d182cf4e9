#pragma once

#include "viz/compare/run_summary.hpp"

#include <string>
#include <vector>

// Compares two recorded runs of a cluster, for example before and after a code change. It backs
// `graftd vizor compare` and the comparison view of the web UI.
//
// Two recordings cannot be compared line by line, because their timestamps, event IDs and
// interleavings differ even when the cluster behaved identically. Instead, summarize_run()
// (run_summary.hpp) reduces each recording to a RunSummary, and compare_runs() turns two summaries
// into rows in three sections:
//
// * "First difference": where the histories first diverge. There is one row for the sequence of
//   leaders, one for the applied entries (by log hash), and one for the roles of each node.
// * "Milestone": when each run elected its leaders, committed index 1, 10, 100 and so on, and
//   began its faults. Times are relative to the run's first leader.
// * "Statistic": values such as message counts, latencies and the safety checker's verdict.
//
// Only the first section decides whether the runs count as the same, so timing alone never makes
// them differ. render_json() and render_table() format the result. All functions are pure.

namespace graftd::viz::compare {

// One row of a comparison: a label, and the display text for each of the two runs.
struct Row {
  std::string section;  // "First difference", "Milestone" or "Statistic".
  std::string label;
  std::string left;
  std::string right;
  std::string left_id;   // The ID of the event that `left` describes; empty if there is none.
  std::string right_id;  // The ID of the event that `right` describes; empty if there is none.
  bool same = false;     // True if the runs agree in this row.
};

// The result of comparing two recorded runs side by side.
struct Comparison {
  std::vector<Row> rows;  // In display order, grouped by section.
  // True if the runs have the same leaders, role changes and applied entries. Timing and statistics
  // do not affect it.
  bool same_histories = true;
};

// Compares the summaries of two runs. The rows show where their leaders, applied entries and roles
// first differ, followed by milestones and statistics.
Comparison compare_runs(const RunSummary& left, const RunSummary& right);

// Returns `comparison` as a JSON object, {"names":[left_name,right_name],"rows":[...]}.
// docs/internals/web-ui.md lists the fields of a row.
std::string render_json(const Comparison& comparison,
                        const std::string& left_name,
                        const std::string& right_name);
// Returns `comparison` as a plain-text table whose columns are headed `left_name` and `right_name`.
// Rows in which the runs differ are marked with "*".
std::string render_table(const Comparison& comparison,
                         const std::string& left_name,
                         const std::string& right_name);

}  // namespace graftd::viz::compare
