#pragma once

#include <cstdint>
#include <string>

namespace graftd {

enum class SizeStyle : std::uint8_t {
  flag,  // One word with up to four significant digits, as flags and log fields have it: "1.25GiB".
  prose,  // Two words with up to one decimal, for a sentence: "1.2 GiB".
};

// Formats a size in the largest of B, KiB, MiB and GiB that it reaches, without trailing zeros.
std::string format_bytes(std::uint64_t bytes, SizeStyle style = SizeStyle::flag);

}  // namespace graftd
