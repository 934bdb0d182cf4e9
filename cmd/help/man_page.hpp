#pragma once

#include <string>
#include <vector>

namespace graftd {

class CliCommand;

// The page of section 1, in roff, of graftd itself or of one of its programs. `date` as 2026-01-31.
std::string man_page(const CliCommand& graftd, const CliCommand& program, const std::string& date);

// Of that name, as "graftd-node" or "node"; nullptr when there is no such page.
const CliCommand* program_of_page(const CliCommand& graftd, const std::string& page);

// The day that SOURCE_DATE_EPOCH names in the environment, as builds set it that can be repeated;
// else today.
std::string date_of_pages();

}  // namespace graftd
