#include "cmd/chaos/units.hpp"

#include "cmd/chaos/options.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "core/text/number.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>
#include <optional>
#include <ranges>

namespace graftd::chaos {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t scale;
};

// tc has no units for minutes or hours.
constexpr std::array<Unit, 4> tc_time_units = {
    {{"ns", 1}, {"us", 1'000}, {"ms", 1'000'000}, {"s", 1'000'000'000}}};
constexpr std::array<Unit, 4> rate_units = {
    {{"bit", 1}, {"kbit", 1'000}, {"mbit", 1'000'000}, {"gbit", 1'000'000'000}}};
constexpr double rate_max = 4e18;  // Bits per second; fits in an int64_t.

std::string invalid_value_message(std::string_view label,
                                  std::string_view text,
                                  const std::string& reason) {
  return fmt::format("{} \"{}\" {}", label, text, reason);
}

bool is_number_char(char c) { return (c >= '0' && c <= '9') || c == '.'; }

std::optional<double> parse_decimal(std::string_view text) {
  const auto value = parse_number<double>(text, std::chars_format::fixed);
  if (!value || !std::ranges::all_of(text, is_number_char)) {
    return std::nullopt;
  }
  return *value;
}

// Formats `value` with the fewest digits that parse back to the same number, without an exponent.
std::string format_decimal(double value) {
  std::array<char, 512> digits{};
  const auto [end, error] =
      std::to_chars(digits.data(), digits.data() + digits.size(), value, std::chars_format::fixed);
  return {digits.data(), error == std::errc() ? end : digits.data()};
}

std::string format_in_largest_unit(const std::array<Unit, 4>& units, std::int64_t value) {
  const Unit* best = &units.front();
  for (const Unit& unit : units) {
    if (value % unit.scale == 0 && unit.scale >= best->scale) {
      best = &unit;
    }
  }
  return std::to_string(value / best->scale) + std::string(best->name);
}

using Args = std::vector<std::string>;

// Validates and normalizes a time for tc. With -seed-compatible, a time that tc accepts is kept as
// typed, so that the command is identical to that of the original Go demo.
std::string time_arg(const Options& options, const std::string& text) {
  const std::string time = format_tc_time(parse_time("the time", text));
  const std::size_t digits = text.find_first_not_of("0123456789");
  const std::string unit = text.substr(std::min(digits, text.size()));
  const bool unit_supported = unit == "s" || unit == "ms" || unit == "us";
  return options.seed_compatible && unit_supported ? text : time;
}

std::string percent_arg(std::string_view label, std::string_view text) {
  return format_tc_percent(parse_percent(label, text));
}

void require_operands(const Options& options,
                      std::size_t min_count,
                      std::size_t max_count,
                      const std::string& usage) {
  for (const std::string& operand : options.operands) {
    const bool is_name =
        !operand.empty() && std::isalpha(static_cast<unsigned char>(operand[0])) != 0;
    if (is_name && options.target.empty()) {
      throw cli::UsageError(fmt::format("{0} takes {1}; if \"{2}\" is a node, write -on {2}",
                                        options.subcommand,
                                        usage,
                                        operand));
    }
  }
  if (options.operands.size() < min_count || options.operands.size() > max_count) {
    throw cli::UsageError(fmt::format("usage: graftd chaos {} {}", options.subcommand, usage));
  }
}

Args delay_args(const Options& options) {
  require_operands(options, 1, 3, "TIME [JITTER [CORRELATION%]]");
  Args args = {"delay", time_arg(options, options.operands[0])};
  if (options.operands.size() > 1) {
    args.push_back(time_arg(options, options.operands[1]));
  }
  if (options.operands.size() > 2) {
    args.push_back(percent_arg("the correlation", options.operands[2]));
  }
  const std::string& distribution = options.distribution;
  if (distribution.empty() || distribution == "uniform") {
    return args;  // The kernel's default distribution is uniform.
  }
  if (distribution != "normal" && distribution != "pareto" && distribution != "paretonormal") {
    throw cli::UsageError(fmt::format(
        "-distribution \"{}\" must be one of normal, pareto, paretonormal, uniform", distribution));
  }
  if (options.operands.size() < 2) {
    throw cli::UsageError(
        "-distribution requires a jitter: graftd chaos delay TIME JITTER -distribution " +
        distribution);
  }
  args.insert(args.end(), {"distribution", distribution});
  return args;
}

Args loss_model_args(const std::string& name, const std::string& list, std::size_t max_count) {
  Args args = {"loss", name};
  for (const auto item : std::views::split(list, ',')) {
    args.push_back(percent_arg("-" + name, std::string_view(item)));
  }
  if (args.size() > 2 + max_count) {
    throw cli::UsageError(fmt::format("-{} takes at most {} percentages", name, max_count));
  }
  return args;
}

Args loss_args(const Options& options) {
  Args args;
  const bool has_model = !options.state.empty() || !options.gemodel.empty();
  if (has_model &&
      (!options.operands.empty() || (!options.state.empty() && !options.gemodel.empty()))) {
    throw cli::UsageError("loss takes exactly one of PERCENT, -state and -gemodel");
  }
  if (!options.state.empty()) {
    args = loss_model_args("state", options.state, 5);
  } else if (!options.gemodel.empty()) {
    args = loss_model_args("gemodel", options.gemodel, 4);
  } else {
    require_operands(options, 1, 2, "PERCENT [CORRELATION%]");
    args = {"loss", percent_arg("the loss", options.operands[0])};
    if (options.operands.size() > 1) {
      args.push_back(percent_arg("the correlation", options.operands[1]));
    }
  }
  if (options.ecn) {
    args.emplace_back("ecn");
  }
  return args;
}

Args reorder_args(const Options& options) {
  require_operands(options, 1, 2, "PERCENT [CORRELATION%] -delay TIME");
  if (options.delay.empty()) {
    throw cli::UsageError(
        "reorder requires -delay TIME, because packets are reordered by overtaking delayed ones");
  }
  Args args = {"delay", time_arg(options, options.delay), "reorder"};
  args.push_back(percent_arg("the percentage", options.operands[0]));
  if (options.operands.size() > 1) {
    args.push_back(percent_arg("the correlation", options.operands[1]));
  }
  if (options.gap) {
    args.insert(args.end(), {"gap", std::to_string(*options.gap)});
  }
  return args;
}

Args subcommand_netem_args(const Options& options) {
  if (options.subcommand == "delay") {
    return delay_args(options);
  }
  if (options.subcommand == "loss") {
    return loss_args(options);
  }
  if (options.subcommand == "reorder") {
    return reorder_args(options);
  }
  if (options.subcommand == "rate") {
    require_operands(options, 1, 1, "RATE");
    return {"rate", format_tc_rate(parse_rate("the rate", options.operands[0]))};
  }
  require_operands(options, 1, 1, "PERCENT");
  return {options.subcommand, percent_arg("the percentage", options.operands[0])};
}

// The tc of iproute2 6.1 reads a time into 32 bits of microseconds, which wrap after 71 minutes
// (get_time() in lib/utils.c).
void check_netem_delay(std::string_view label, const std::string& text) {
  if (parse_time(label, text) > std::chrono::hours(1)) {
    throw cli::UsageError(invalid_value_message(
        label, text, "is above 1h, which some versions of tc silently shorten; use a shorter one"));
  }
}

// The kernel caps the jitter at INT_MAX nanoseconds (netem_change() in net/sched/sch_netem.c).
void check_netem_jitter(const std::string& text) {
  if (parse_time("the jitter", text).count() > std::numeric_limits<std::int32_t>::max()) {
    throw cli::UsageError(invalid_value_message(
        "the jitter",
        text,
        "is more than netem can apply; use at most 2.147s, or an in-process fault with -on NODE"));
  }
}

// tc rounds a rate down to bytes per second (get_rate64() in lib/utils_math.c), and netem takes
// zero for no limit.
void check_netem_rate(const std::string& text) {
  const std::uint64_t bits = parse_rate("the rate", text);
  if (bits % 8 != 0) {
    throw cli::UsageError(invalid_value_message(
        "the rate",
        text,
        "is not a whole number of bytes per second, which netem requires; use " +
            format_tc_rate(bits - bits % 8 + 8)));
  }
}

}  // namespace

Nanoseconds parse_time(std::string_view label,
                       std::string_view text,
                       std::string_view suggested_unit) {
  const auto parsed = parse_duration(text);
  if (parsed) {
    return *parsed;
  }
  const DurationError error = parsed.error();
  if (error == DurationError::no_unit && std::ranges::all_of(text, is_number_char)) {
    throw cli::UsageError(invalid_value_message(
        label, text, fmt::format("needs a unit: write {}{}", text, suggested_unit)));
  }
  throw cli::UsageError(invalid_value_message(
      label,
      text,
      error == DurationError::overflow
          ? "is too long"
          : "is not a valid duration; use a form such as 200ms, 1.5s or 1m30s"));
}

std::string format_tc_time(Nanoseconds time) {
  return time.count() == 0 ? "0ms" : format_in_largest_unit(tc_time_units, time.count());
}

double parse_percent(std::string_view label, std::string_view text) {
  std::string_view digits = text;
  if (digits.ends_with('%')) {
    digits.remove_suffix(1);
  }
  const std::optional<double> percent = parse_decimal(digits);
  if (!percent || *percent < 0 || *percent > 100) {
    throw cli::UsageError(invalid_value_message(
        label, text, "is not a valid percentage; use a value such as 5%, from 0% to 100%"));
  }
  return *percent;
}

std::string format_tc_percent(double percent) { return format_decimal(percent) + "%"; }

std::uint64_t parse_rate(std::string_view label, std::string_view text) {
  const auto digits =
      static_cast<std::size_t>(std::ranges::find_if_not(text, is_number_char) - text.begin());
  const std::optional<double> number = parse_decimal(text.substr(0, digits));
  const std::string_view unit = text.substr(digits);
  if (number && unit.ends_with("bps")) {
    const std::string bit = std::string(unit.substr(0, unit.size() - 3)) + "bit";
    throw cli::UsageError(invalid_value_message(
        label,
        text,
        fmt::format("is ambiguous: bps means bytes per second in tc but bits per second elsewhere; "
                    "write {}{} for bits or {}{} for bytes",
                    format_decimal(*number),
                    bit,
                    format_decimal(*number * 8),
                    bit)));
  }
  if (number && unit.empty()) {
    throw cli::UsageError(invalid_value_message(
        label, text, fmt::format("needs a unit: write {}kbit or {}mbit", text, text)));
  }
  const auto scale = std::ranges::find(rate_units, unit, &Unit::name);
  if (!number || scale == rate_units.end()) {
    throw cli::UsageError(invalid_value_message(
        label, text, "is not a valid rate; use a form such as 500kbit, 1mbit or 1gbit"));
  }
  const double bits = *number * static_cast<double>(scale->scale);
  if (bits < 1 || bits > rate_max) {
    throw cli::UsageError(invalid_value_message(label, text, "is out of range"));
  }
  return static_cast<std::uint64_t>(std::llround(bits));
}

std::string format_tc_rate(std::uint64_t bits_per_second) {
  return format_in_largest_unit(rate_units, static_cast<std::int64_t>(bits_per_second));
}

std::vector<std::string> build_netem_args(const Options& options) {
  Args args = subcommand_netem_args(options);
  if (options.seed) {
    args.insert(args.end(), {"seed", std::to_string(*options.seed)});
  }
  return args;
}

void check_netem_limits(const Options& options) {
  if (options.subcommand == "delay") {
    check_netem_delay("the delay", options.operands[0]);
    if (options.operands.size() > 1) {
      check_netem_jitter(options.operands[1]);
    }
  } else if (options.subcommand == "reorder") {
    check_netem_delay("-delay", options.delay);
    if (options.gap == 0U) {
      throw cli::UsageError("-gap 0 would become 1 in tc; use a gap of at least 1");
    }
  } else if (options.subcommand == "rate") {
    check_netem_rate(options.operands[0]);
  }
}

}  // namespace graftd::chaos
