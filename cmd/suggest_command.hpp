#pragma once

#include "cmd/command_spec.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace graftd {

// The first words of some, and what was probably meant by them.
struct Guess {
  std::size_t typed = 0;
  std::vector<std::string> meant;
  // What changes something is led to only by its own name or by what other programs call it; else
  // it is not sure enough to be typed, and only its help may be offered.
  bool sure = true;
};

// `words` begin with none of the commands at the end of the path. Of what graftd has not, only a
// habit may tell what comes near to it.
std::optional<Guess> guess_command(const std::vector<const Manual*>& path,
                                   const std::vector<std::string>& words,
                                   bool only_habits);

// The sentence for a command that others have and graftd has not, if `words` begin with it; the
// longest counts.
std::string_view lack_at(const Manual& manual, const std::vector<std::string>& words);

// The same for a flag, without dashes.
std::string_view lack_of_flag(const std::vector<const Manual*>& path, const std::string& flag);

}  // namespace graftd
