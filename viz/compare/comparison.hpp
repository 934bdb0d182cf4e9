#pragma once

#include "viz/compare/run_summary.hpp"

#include <string>
#include <vector>

namespace graftd::viz::compare {

// A line of the comparison: what it is about, and what each of the runs has there.
struct Row {
  std::string section;  // "First difference", "Milestone" or "Figure"
  std::string label;
  std::string left;
  std::string right;
  std::string left_id;  // of the event that tells it; empty for none
  std::string right_id;
  bool same = false;
};

// Two runs laid side by side. Clocks differ from run to run, so times count from the first leader,
// and times are never a difference.
struct Comparison {
  std::vector<Row> rows;
  bool same_histories = true;  // leaders, roles and entries
};

Comparison compare_runs(const RunSummary& left, const RunSummary& right);

// {"names":[...],"rows":[{...}]}; docs/internals/web-ui.md describes it.
std::string render_json(const Comparison& comparison,
                        const std::string& left_name,
                        const std::string& right_name);
// The same as a table for people.
std::string render_table(const Comparison& comparison,
                         const std::string& left_name,
                         const std::string& right_name);

}  // namespace graftd::viz::compare
