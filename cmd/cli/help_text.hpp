#pragma once

#include <string>
#include <string_view>

namespace graftd::cli {

class Command;

// Returns what --help prints for the command.
std::string help_text(const Command& command);

// Returns "graftd client put [flags] KEY VALUE".
std::string usage_line(const Command& command);

// Breaks lines between words so that, where possible, none is longer than `width`. All lines except
// the first begin with `indent` spaces.
std::string wrap_text(std::string_view text, std::size_t indent, std::size_t width);

}  // namespace graftd::cli
