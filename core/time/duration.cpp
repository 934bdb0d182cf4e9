#include "core/time/duration.hpp"

#include "core/text/ascii.hpp"
#include "core/text/number.hpp"

#include <algorithm>
#include <array>

namespace graftd {

namespace {

// A unit suffix of a duration, such as "ms", and the length of that unit in nanoseconds.
struct TimeUnit {
  std::string_view name;
  std::int64_t ns;
};

// The units of Go's durations, and days. Microseconds have two names.
constexpr std::array<TimeUnit, 8> time_units = {{{"d", 86'400'000'000'000},
                                                 {"h", 3'600'000'000'000},
                                                 {"m", 60'000'000'000},
                                                 {"s", 1'000'000'000},
                                                 {"ms", 1'000'000},
                                                 {"us", 1'000},
                                                 {"µs", 1'000},
                                                 {"ns", 1}}};

class DurationParser {
 public:
  explicit DurationParser(std::string_view text) : input_(text) {}

  std::expected<std::chrono::nanoseconds, DurationError> parse() {
    if (input_.empty()) {
      return std::unexpected(DurationError::empty);
    }
    while (!input_.empty()) {
      if (const auto consumed = consume_component(); !consumed) {
        return std::unexpected(consumed.error());
      }
    }
    return std::chrono::nanoseconds(total_ns_);
  }

 private:
  template <class Predicate>
  std::string_view consume_while(Predicate predicate) {
    const auto end = std::ranges::find_if_not(input_, predicate);
    const auto length = static_cast<std::size_t>(end - input_.begin());
    const std::string_view consumed = input_.substr(0, length);
    input_.remove_prefix(length);
    return consumed;
  }

  // Consumes one number and its unit, and adds their value to the total.
  std::expected<void, DurationError> consume_component() {
    if (input_.starts_with('-')) {
      return std::unexpected(DurationError::negative);
    }
    const std::string_view integer = consume_while(is_digit);
    std::string_view fraction;
    if (input_.starts_with('.')) {
      input_.remove_prefix(1);
      fraction = consume_while(is_digit);
    }
    if (integer.empty() && fraction.empty()) {
      return std::unexpected(DurationError::no_number);
    }
    if (input_.empty() || is_digit(input_.front())) {
      return std::unexpected(DurationError::no_unit);
    }
    const std::string_view name =
        consume_while([](char c) { return !is_digit(c) && c != '.' && c != '-' && c != ' '; });
    const auto unit = std::ranges::find(time_units, name, &TimeUnit::name);
    if (unit == time_units.end()) {
      return std::unexpected(DurationError::unknown_unit);
    }
    return accumulate(integer, fraction, unit->ns);
  }

  // Adds the decimal number `integer`.`fraction`, in a unit of `ns` nanoseconds, to the total.
  std::expected<void, DurationError> accumulate(std::string_view integer,
                                                std::string_view fraction,
                                                std::int64_t ns) {
    const auto number = parse_number<std::int64_t>(integer.empty() ? "0" : integer);
    std::int64_t integer_ns = 0;
    if (!number || __builtin_mul_overflow(*number, ns, &integer_ns) ||
        __builtin_add_overflow(total_ns_, integer_ns, &total_ns_)) {
      return std::unexpected(DurationError::overflow);
    }
    for (const char digit : fraction) {
      if (ns % 10 != 0 && digit != '0') {
        return std::unexpected(DurationError::too_precise);
      }
      ns /= 10;
      if (__builtin_add_overflow(total_ns_, (digit - '0') * ns, &total_ns_)) {
        return std::unexpected(DurationError::overflow);
      }
    }
    return {};
  }

  std::string_view input_;
  std::int64_t total_ns_ = 0;
};

// Returns `duration` as an exact decimal number of `unit`, which is a power of ten.
std::string exact_count(Duration duration, Duration unit) {
  std::string text = std::to_string(duration / unit);
  Duration rest = duration % unit;
  if (rest != Duration::zero()) {
    text += '.';
  }
  while (rest != Duration::zero()) {
    rest *= 10;
    text += std::to_string(rest / unit);
    rest %= unit;
  }
  return text;
}

// Returns the number of `unit` that is nearest to `duration`.
std::int64_t nearest_count(Duration duration, Duration unit) {
  const bool rounds_up = 2 * (duration % unit) >= unit;
  return duration / unit + (rounds_up ? 1 : 0);
}

}  // namespace

std::expected<std::chrono::nanoseconds, DurationError> parse_duration(std::string_view text) {
  return DurationParser(text).parse();
}

std::string format_duration(Duration duration) {
  using namespace std::chrono_literals;
  if (duration < 0s) {
    return "-" + format_duration(-std::max(duration, -Duration::max()));
  }
  if (duration == 0s) {
    return "0s";
  }
  if (duration < 1ms) {
    return exact_count(duration, 1us) + "us";
  }
  if (duration < 1s) {
    return exact_count(duration, 1ms) + "ms";
  }
  std::string text;
  if (duration >= 1h) {
    text += std::to_string(duration / 1h) + "h";
  }
  if (duration % 1h >= 1min) {
    text += std::to_string(duration % 1h / 1min) + "m";
  }
  if (duration % 1min != 0s) {
    text += exact_count(duration % 1min, 1s) + "s";
  }
  return text;
}

Duration round_duration(Duration duration) {
  Duration step(1);
  while (step < std::chrono::seconds(1) && duration >= 1000 * step) {
    step *= 10;
  }
  return nearest_count(std::min(duration, Duration::max() - step), step) * step;
}

std::string describe_duration(Duration duration) {
  using namespace std::chrono_literals;
  if (duration <= 0s) {
    return "0 ms";
  }
  if (duration < 1ms) {
    return std::to_string(duration.count()) + " us";
  }
  if (duration < 10ms) {
    return exact_count(nearest_count(duration, 100us) * 100us, 1ms) + " ms";
  }
  if (const std::int64_t milliseconds = nearest_count(duration, 1ms); milliseconds < 1000) {
    return std::to_string(milliseconds) + " ms";
  }
  if (const std::int64_t tenths = nearest_count(duration, 100ms); tenths < 100) {
    return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
  }
  if (duration < 90s) {
    return std::to_string(nearest_count(duration, 1s)) + " s";
  }
  if (duration < 90min) {
    return std::to_string(nearest_count(duration, 1min)) + " minutes";
  }
  if (duration < 36h) {
    return std::to_string(nearest_count(duration, 1h)) + " hours";
  }
  return std::to_string(nearest_count(duration, 24h)) + " days";
}

}  // namespace graftd
