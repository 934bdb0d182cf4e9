#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <variant>

namespace graftd {

// The reason why parse_duration() rejected its input.
enum class DurationError : std::uint8_t {
  empty,
  negative,
  no_number,  // A component does not begin with a number, as in "ms".
  no_unit,    // A number has no unit, as in "15".
  unknown_unit,
  too_precise,  // The value is not an integral number of nanoseconds.
  overflow,     // The value exceeds 64-bit nanoseconds, about 292 years.
};

// Parses a duration such as "150ms", "1.5s" or "1m30s": one or more decimal numbers, each followed
// by a unit (ns, us, µs, ms, s, m, h, or d for 24h). Returns the sum, or the reason why the text is
// invalid. A number without a unit is ambiguous and is rejected, even "0".
std::variant<std::chrono::nanoseconds, DurationError> parse_duration(std::string_view text);

// A unit suffix of a duration, such as "ms", and the length of that unit in nanoseconds.
struct TimeUnit {
  std::string_view name;
  std::int64_t ns;
};

// The units of Go's durations, from longest to shortest. Microseconds have two names. Days are
// accepted but never printed, because etcd and earlier releases do not know them.
constexpr std::array<TimeUnit, 7> time_units = {{{"h", 3'600'000'000'000},
                                                 {"m", 60'000'000'000},
                                                 {"s", 1'000'000'000},
                                                 {"ms", 1'000'000},
                                                 {"us", 1'000},
                                                 {"µs", 1'000},
                                                 {"ns", 1}}};

}  // namespace graftd
