#pragma once

#include "viz/diagnosis/finding.hpp"
#include "viz/explain/bursts.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

// Findings from logs. classify_line() looks each line up in the catalog (catalog.hpp),
// BurstCollector condenses the results, isolate_root_causes() removes symptoms and planned events,
// and diagnose_bursts() attributes what remains to members and words it.

namespace graftd::viz::explain {

// The problems in a set of logs.
struct LogFindings {
  // Maximum number of entries in `other_warnings`.
  static constexpr std::size_t other_warnings_max = 30;

  std::vector<diagnosis::Finding> findings;  // Worst first.
  // The warnings and errors that are not in the catalog or are too few to support a finding, with
  // one entry per message and member. Errors come first, and then the most frequent.
  std::vector<Burst> other_warnings;
  std::uint64_t unlisted_lines = 0;  // Further such lines, beyond the limits.
};

// Returns the findings that `bursts` support. Their members must have their final names. Set
// `is_excerpt` if the input is so short that a person probably selected its lines; a single
// symptom then suffices for a finding.
LogFindings diagnose_bursts(std::vector<Burst> bursts, bool is_excerpt);

// Converts an entry of LogFindings::other_warnings to a finding with an unknown cause and the
// severity `info`, which is how the web UI shows it.
diagnosis::Finding warning_to_finding(const Burst& warning);

}  // namespace graftd::viz::explain
