#pragma once

#include <string_view>

namespace graftd {

// Stops the process with the broken rule on stderr. An invariant that does not hold means that the
// next step could lose data, so there is nothing to catch. On in every build.
[[noreturn]] void abort_on_invariant_violation(std::string_view invariant,
                                               const char* file,
                                               int line);

// One condition per call; `rule` says what must hold.
inline void ensure(bool condition,
                   std::string_view invariant,
                   const char* file = __builtin_FILE(),
                   int line = __builtin_LINE()) {
  if (!condition) [[unlikely]] {
    abort_on_invariant_violation(invariant, file, line);
  }
}

}  // namespace graftd
