#pragma once

#include <fmt/format.h>

#include <stdexcept>
#include <string>

namespace graftd::sim {

// Thrown when a simulator check fails, which ends the run. what() returns "invariant: detail".
class InvariantViolation : public std::runtime_error {
 public:
  // `invariant` states the rule that was violated, and `detail` describes this failure. what()
  // returns "invariant: detail".
  InvariantViolation(const std::string& invariant, const std::string& detail)
      : std::runtime_error(fmt::format("{}: {}", invariant, detail)) {}
};

// Throws InvariantViolation with the text that `detail()` returns. This is the failure path of
// require(), kept out of line.
template <class Detail>
[[noreturn, gnu::noinline]] void throw_violation(const char* invariant, const Detail& detail) {
  throw InvariantViolation(invariant, detail());
}

// Throws InvariantViolation unless `condition` is true. `invariant` states the rule that must hold,
// and `detail` is a callable that returns a string describing the failure. `detail` is called only
// on failure, because these checks run after every event.
template <class Detail>
[[gnu::always_inline]] inline void require(bool condition,
                                           const char* invariant,
                                           const Detail& detail) {
  if (!condition) [[unlikely]] {
    throw_violation(invariant, detail);
  }
}

}  // namespace graftd::sim
