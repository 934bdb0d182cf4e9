#pragma once

#include <string>
#include <vector>

namespace graftd::cli {
class Command;
}

namespace graftd::help {

// The page of section 1, in roff, of graftd itself or of one of its programs. `date` as 2026-01-31.
std::string render_man_page(const cli::Command& graftd,
                            const cli::Command& program,
                            const std::string& date);

// Of that name, as "graftd-node" or "node"; nullptr when there is no such page.
const cli::Command* find_program_for_page(const cli::Command& graftd, const std::string& page);

// The day that SOURCE_DATE_EPOCH names in the environment, as builds set it that can be repeated;
// else today.
std::string man_page_date();

}  // namespace graftd::help
