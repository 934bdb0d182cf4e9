#include "core/dial_error.hpp"

#include <array>
#include <cstddef>
#include <utility>

namespace graftd {
namespace {

// In the order of DialError.
constexpr auto dial_error_codes = std::to_array<std::string_view>(
    {"", "refused", "reset", "unreachable", "tls-timeout", "certificate", "other"});

DialError dial_error_without_code(std::string_view text) {
  constexpr std::array phrases = {std::pair("certificate", DialError::certificate),
                                  std::pair("refused", DialError::refused),
                                  std::pair("reset", DialError::reset),
                                  std::pair("timed out", DialError::unreachable),
                                  std::pair("unreachable", DialError::unreachable),
                                  std::pair("TLS handshake timeout", DialError::tls_timeout)};
  for (const auto& [phrase, error] : phrases) {
    if (text.find(phrase) != std::string_view::npos) {
      return error;
    }
  }
  return text.empty() ? DialError::none : DialError::other;
}

}  // namespace

std::string_view dial_error_code(DialError error) {
  return dial_error_codes.at(static_cast<std::size_t>(error));
}

DialError parse_dial_error(std::string_view code, std::string_view text) {
  if (code.empty()) {
    return dial_error_without_code(text);
  }
  for (std::size_t i = 0; i < dial_error_codes.size(); ++i) {
    if (code == dial_error_codes[i]) {
      return static_cast<DialError>(i);
    }
  }
  return DialError::other;
}

}  // namespace graftd
