#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <variant>

namespace graftd {

enum class DurationError : std::uint8_t {
  empty,
  negative,
  no_number,
  no_unit,
  unknown_unit,
  too_precise,  // for whole nanoseconds
  overflow,     // more than 292 years
};

// "150ms", "1s", "1.5s", "1m30s", "500us": numbers with units ns, us, ms, s, m, h. A bare number
// has no unit, since nobody agrees on it; "0" is no exception.
std::variant<std::chrono::nanoseconds, DurationError> parse_duration(std::string_view text);

struct TimeUnit {
  std::string_view name;
  std::int64_t ns;
};

// From hours down; µs has two names.
constexpr std::array<TimeUnit, 7> time_units = {{{"h", 3'600'000'000'000},
                                                 {"m", 60'000'000'000},
                                                 {"s", 1'000'000'000},
                                                 {"ms", 1'000'000},
                                                 {"us", 1'000},
                                                 {"µs", 1'000},
                                                 {"ns", 1}}};

}  // namespace graftd
