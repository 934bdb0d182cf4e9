#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Parses the times, percentages and rates on the command line, and formats them for tc.

namespace graftd::chaos {

struct Options;

using Nanoseconds = std::chrono::nanoseconds;

// Parses a duration such as "200ms", "1.5s" or "1m30s"; the units are ns, us, ms, s, m and h. A
// number without a unit is rejected, because versions of tc interpret it differently; the error
// then proposes `suggested_unit`. Throws cli::UsageError with a message that begins with `label`.
Nanoseconds parse_time(std::string_view label,
                       std::string_view text,
                       std::string_view suggested_unit = "ms");

// Formats `time` for any version of tc, in the largest of ns, us, ms and s that represents it
// exactly: "10s", "200ms".
std::string format_tc_time(Nanoseconds time);

// Parses a percentage such as "5%" or "5" and returns a value from 0 to 100; "0.05" means 0.05%.
// Throws cli::UsageError with a message that begins with `label`.
double parse_percent(std::string_view label, std::string_view text);

// Formats a percentage from 0 to 100 for tc, without an exponent: "5%", "0.05%".
std::string format_tc_percent(double percent);

// Parses a rate such as "1mbit" and returns it in bits per second. A unit is required: bit, kbit,
// mbit or gbit (powers of 1000). Throws cli::UsageError with a message that begins with `label`.
std::uint64_t parse_rate(std::string_view label, std::string_view text);

// Formats a rate for tc in the largest unit that represents it exactly: "1mbit", "1500kbit".
std::string format_tc_rate(std::uint64_t bits_per_second);

// Returns the tc arguments that follow "netem" for the fault on the command line, for example
// {"delay", "200ms", "20ms"}. Throws cli::UsageError for invalid operands or flags. Requires: the
// subcommand is delay, loss, duplicate, corrupt, reorder or rate.
std::vector<std::string> build_netem_args(const Options& options);

// Throws cli::UsageError for a value that tc or netem would silently replace with another. These
// limits do not apply to in-process faults. Requires: build_netem_args() accepts `options`.
void check_netem_limits(const Options& options);

}  // namespace graftd::chaos
