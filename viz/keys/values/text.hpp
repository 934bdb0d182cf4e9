#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

// Shows arbitrary bytes as lines.

namespace graftd::viz::values {

// A value is shown only up to this many lines, because a line can take a hundred times the memory
// of the bytes that it shows. A function that stops early returns more lines than this.
constexpr std::size_t line_count_max = 50'000;

// Returns true if `bytes` is UTF-8 without control characters, other than tabs and line ends.
bool is_plain_text(std::string_view bytes);

// Returns the lines of plain text, and otherwise a hexadecimal dump.
std::vector<std::string> to_lines(std::string_view bytes);

}  // namespace graftd::viz::values
