#pragma once

#include <string>
#include <vector>

namespace graftd::cli {
class Command;
}

namespace graftd::help {

// Returns the names of all man pages of the root command `graftd`, such as "graftd-node".
std::vector<std::string> man_page_names(const cli::Command& graftd);

// Returns the man page (section 1, in roff) for `program`, which is either the root command
// `graftd` or a top-level command such as `client`. `date` has the form "2026-01-31".
std::string render_man_page(const cli::Command& graftd,
                            const cli::Command& program,
                            const std::string& date);

// Returns the command that the man page `page` documents: the root `graftd` for "graftd", or a
// top-level command for a name such as "graftd-node" or "node". Returns null if there is no such
// page.
const cli::Command* find_program_for_page(const cli::Command& graftd, const std::string& page);

// Returns the date to print in a man page, as "2026-01-31": that of the environment variable
// SOURCE_DATE_EPOCH, which reproducible builds set, or else today's.
std::string man_page_date();

}  // namespace graftd::help
