#pragma once

#include <cstdint>

namespace graftd::integrity {

// What is damaged in a member (monitor.hpp), in ascending order of severity.
enum class Fault : std::uint8_t {
  state_file,
  log_file,
  values,      // The disk has lost values, or their replacements are not saved yet.
  unreadable,  // The state could not be loaded at the start.
  memory,
  outvoted,
};

}  // namespace graftd::integrity
