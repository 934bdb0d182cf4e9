#pragma once

#include "viz/check/checker.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::viz::compare {

// Something that happened once in a run.
struct Milestone {
  std::string description;
  std::string id;              // of the event that tells it
  std::int64_t offset_us = 0;  // since the run's first event
};

struct AppliedEntry {
  std::uint64_t log_hash = 0;  // the hash of the entry and all before it
  std::string id;
  std::int64_t offset_us = 0;
};

// What a recorded run did, as far as it can be laid beside another: of different nodes, at another
// pace and with other clocks.
struct RunSummary {
  std::uint64_t events = 0;
  std::int64_t duration_us = 0;  // from the first event to the last
  std::vector<Milestone> leaders;
  std::map<std::string, std::vector<Milestone>> roles;  // by node
  std::map<std::uint64_t, AppliedEntry> entries;        // as they were applied first
  std::vector<Milestone> commits;                       // index 1, 10, 100, and so on
  std::vector<Milestone> faults;
  std::uint64_t nodes = 0;
  std::uint64_t term_max = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t messages_sent = 0;
  std::uint64_t messages_lost = 0;
  std::uint64_t truncations = 0;
  std::uint64_t snapshots_installed = 0;
  std::uint64_t responses_ok = 0;
  std::uint64_t responses_other = 0;
  std::vector<std::uint64_t> latencies_us;
  check::Verdict verdict = check::Verdict::unknown;
};

// Of recorded event lines, as viz/check/check_files.hpp reads them.
RunSummary summarize_run(std::string_view text);

}  // namespace graftd::viz::compare
