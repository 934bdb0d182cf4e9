#pragma once

#include "cmd/command_spec.hpp"

#include <string>
#include <vector>

namespace graftd {

// A script writes `put KEY "$value"`, and the value is -h or -x: the last word of put, where a
// value is due, is the value, whatever it looks like. Returns the arguments with "--" before it
// then. Only what names a flag and its value in one word, as -o=json, stays a flag.
std::vector<std::string> with_value_marked(std::vector<std::string> arguments,
                                           const std::vector<FlagText>& flags);

}  // namespace graftd
