#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace graftd {

// Returns `value` as a size or an offset. A std::size_t has only 32 bits in WebAssembly, where the
// lessons run. A larger value becomes the largest one, so that it cannot pass for a small one.
constexpr std::size_t to_size(std::uint64_t value) {
  return static_cast<std::size_t>(
      std::min<std::uint64_t>(value, std::numeric_limits<std::size_t>::max()));
}

}  // namespace graftd
