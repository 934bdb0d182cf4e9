#pragma once

#include <string>

namespace graftd::cli {
class Command;
}

namespace graftd::help {

// Returns docs/reference/flags.md: a Markdown page with the visible flags of every command below
// the root command `graftd`.
std::string render_flag_reference(const cli::Command& graftd);

}  // namespace graftd::help
