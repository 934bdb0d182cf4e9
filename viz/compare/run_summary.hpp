#pragma once

#include "viz/check/checker.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::compare {

// A notable event in a recorded run, such as an election or the start of a fault.
struct Milestone {
  std::string description;     // For example "node0 in term 2".
  std::string id;              // The event's ID, "node/incarnation/seq".
  std::int64_t offset_us = 0;  // Time since the run's first event.
};

// A log entry, as reported by the first node that applied it in a recorded run.
struct AppliedEntry {
  std::uint64_t log_hash = 0;  // The cumulative hash of the log through this entry.
  std::string id;              // The ID of the `apply` event.
  std::int64_t offset_us = 0;  // Time since the run's first event.
};

// The history and statistics of a recorded run, in a form that can be compared with a run that had
// different timing and clocks. Applied entries, messages and responses are recorded only at trace
// level `full`.
struct RunSummary {
  std::uint64_t events = 0;
  std::int64_t duration_us = 0;                         // From the first event to the last.
  std::vector<Milestone> leaders;                       // One per election won, in order.
  std::map<std::string, std::vector<Milestone>> roles;  // The role changes of each node.
  std::map<std::uint64_t, AppliedEntry> entries;        // By log index.
  // When the commit index first reached 1, 10, 100 and so on.
  std::vector<Milestone> commits;
  std::vector<Milestone> faults;  // One per `fault.begin` event.
  std::uint64_t nodes = 0;        // Distinct event sources, including clients and chaos.
  std::uint64_t term_max = 0;
  std::uint64_t commit_index = 0;  // The highest on any node.
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_lost = 0;  // Raft messages that nodes reported as dropped.
  std::uint64_t truncations = 0;    // Log truncations on all nodes.
  std::uint64_t snapshots_installed = 0;
  std::uint64_t responses_ok = 0;           // Client responses with the status "ok" or "missing".
  std::uint64_t responses_other = 0;        // All other client responses.
  std::vector<std::uint64_t> latencies_us;  // Client request latencies, in ascending order.
  check::Verdict verdict = check::Verdict::unknown;  // The safety checker's overall result.
};

// Summarizes a recording and runs the safety checker on it. `text` holds one JSON event per line,
// in any order; lines that are not events are ignored.
RunSummary summarize_run(std::string_view text);

}  // namespace graftd::viz::compare
