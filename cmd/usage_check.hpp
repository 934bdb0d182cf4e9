#pragma once

#include "cmd/command_spec.hpp"

#include <string>
#include <vector>

namespace graftd {

// A flag as it stands in a line, without dashes.
struct TypedFlag {
  std::string name;
  std::string value;
};

// Whether the command at the end of the path can be carried out with these flags and so many
// operands: it knows them, none is missing, none is too much, and values look like what they are
// called. Only the programs know all that may be wrong with a value.
bool is_whole(const std::vector<const Manual*>& path,
              const std::vector<TypedFlag>& flags,
              std::size_t operands);

}  // namespace graftd
