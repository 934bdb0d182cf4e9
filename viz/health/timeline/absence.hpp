#pragma once

#include "viz/health/timeline/raft_history.hpp"
#include "viz/health/timeline/records.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// Reads the intervals in which members or a quorum were missing from the moments.

namespace graftd::viz::timeline {

// An interval in which a member had one standing for which diagnosis::is_absent() holds. A restart
// that no verdict noticed is an absence of length 0, with the standing `starting`.
struct Absence {
  std::string member;
  Standing standing = Standing::down;
  Mark begin;
  std::optional<Mark> end{};

  std::int64_t end_us() const { return end ? end->at_us : never_us; }
};

// An interval in which at least half of the voters were absent.
struct QuorumLoss {
  std::int64_t from_us = 0;
  std::int64_t to_us = never_us;
  std::size_t voter_count = 0;
  diagnosis::Standings missing{};  // At the latest moment at which the most voters were absent.
  Mark last_absence{};  // The beginning of the absence that completed it; see find_failures().
};

// Both return their intervals in the order of their beginnings.
std::vector<Absence> find_absences(const Records& records, const RaftHistory& history);
std::vector<QuorumLoss> find_quorum_losses(const Moments& moments);

}  // namespace graftd::viz::timeline
