#include "core/cluster/dial_error.hpp"

#include <array>
#include <cstddef>

namespace graftd {
namespace {

// In the order of DialError.
constexpr auto dial_error_codes = std::to_array<std::string_view>(
    {"", "refused", "reset", "unreachable", "tls-timeout", "certificate", "dns", "other"});

}  // namespace

std::string_view dial_error_code(DialError error) {
  return dial_error_codes.at(static_cast<std::size_t>(error));
}

DialError parse_dial_error(std::string_view code) {
  for (std::size_t i = 0; i < dial_error_codes.size(); ++i) {
    if (code == dial_error_codes[i]) {
      return static_cast<DialError>(i);
    }
  }
  return DialError::other;
}

}  // namespace graftd
