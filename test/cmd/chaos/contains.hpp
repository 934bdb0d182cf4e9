#pragma once

#include <string_view>

namespace graftd::chaos::testing {

inline bool contains(std::string_view text, std::string_view substring) {
  return text.find(substring) != std::string_view::npos;
}

}  // namespace graftd::chaos::testing
