#pragma once

#include "core/integrity/fault.hpp"

#include <string>

namespace graftd::replica {

// The input that reports damage which a disk thread has found. With Fault::values, the cells of
// the values say which ones are damaged.
struct DamageFound {
  integrity::Fault fault{};
  std::string description;
  bool is_repaired = false;  // The finder has already written the file again.
};

}  // namespace graftd::replica
