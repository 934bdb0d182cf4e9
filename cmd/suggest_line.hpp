#pragma once

#include "cmd/command_spec.hpp"

#include <optional>
#include <string>
#include <vector>

namespace graftd {

// A wrong line behind "graftd" as it was probably meant, to be typed into a shell. It is held
// against what the commands say of themselves: typing errors, habits of other programs, commands
// that stand elsewhere. Nothing when there is nothing to correct in it, nobody can tell, or the
// line would not work either. What changes something is never offered for a word that is only
// similar.
std::optional<std::string> corrected_line(const Manual& graftd,
                                          const std::vector<std::string>& words);

// "graftd client put --help", for a line that begins with client put or nearly so.
std::string line_for_help(const Manual& graftd, const std::vector<std::string>& words);

// The sentence for the first word of the line that others know and graftd has nothing for; empty
// when there is none.
std::string lack_in(const Manual& graftd, const std::vector<std::string>& words);

}  // namespace graftd
