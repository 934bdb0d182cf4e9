#pragma once

#include <fmt/core.h>

#include <stdexcept>
#include <string>

namespace graftd::sim {

// A rule was broken: the run ends here.
class InvariantViolation : public std::runtime_error {
 public:
  InvariantViolation(const std::string& invariant, const std::string& detail)
      : std::runtime_error(fmt::format("{}: {}", invariant, detail)) {}
};

template <class Detail>
[[noreturn, gnu::noinline]] void throw_violation(const char* invariant, const Detail& detail) {
  throw InvariantViolation(invariant, detail());
}

// The detail is built only when the rule is broken: these checks run after every event.
template <class Detail>
[[gnu::always_inline]] inline void require(bool condition,
                                           const char* invariant,
                                           const Detail& detail) {
  if (!condition) [[unlikely]] {
    throw_violation(invariant, detail);
  }
}

}  // namespace graftd::sim
