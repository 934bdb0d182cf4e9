#pragma once

#include "cmd/demo/rounds/history.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace graftd::demo {

enum class RoundOutcome : std::uint8_t { passed, failed, not_exercised, interrupted };

// Everything that the report says about one round.
struct RoundResult {
  const Round* round = nullptr;
  int exit_code = 0;
  bool was_interrupted = false;
  std::int64_t started_us = 0;  // When the program started, by the wall clock.
  RoundEffects effects{};
  std::string repeat_command{};
  std::string replay_command{};  // Empty if there is no recording.

  RoundOutcome outcome() const;
};

// Returns one line for each round. Below a round that has failed or was interrupted, it has the
// rule, what the fault did, and how to repeat the round.
std::string format_report(const std::vector<RoundResult>& results);

// Returns true if no round has failed, and at least one was exercised.
bool has_passed(const std::vector<RoundResult>& results);

}  // namespace graftd::demo
