#include "core/duration.hpp"

#include "core/ascii.hpp"

#include <algorithm>
#include <optional>

namespace graftd {

namespace {

class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  std::variant<std::chrono::nanoseconds, TimeFault> read() {
    if (rest_.empty()) {
      return TimeFault::empty;
    }
    while (!rest_.empty()) {
      if (const std::optional<TimeFault> fault = read_part()) {
        return *fault;
      }
    }
    return std::chrono::nanoseconds(sum_);
  }

 private:
  template <class Belongs>
  std::string_view take_while(Belongs belongs) {
    const auto end = std::ranges::find_if_not(rest_, belongs);
    const auto length = static_cast<std::size_t>(end - rest_.begin());
    const std::string_view taken = rest_.substr(0, length);
    rest_.remove_prefix(length);
    return taken;
  }

  // A number and its unit.
  std::optional<TimeFault> read_part() {
    if (rest_.starts_with('-')) {
      return TimeFault::negative;
    }
    const std::string_view whole = take_while(is_digit);
    std::string_view fraction;
    if (rest_.starts_with('.')) {
      rest_.remove_prefix(1);
      fraction = take_while(is_digit);
    }
    if (whole.empty() && fraction.empty()) {
      return TimeFault::no_number;
    }
    if (rest_.empty() || is_digit(rest_.front())) {
      return TimeFault::no_unit;
    }
    const std::string_view name =
        take_while([](char c) { return !is_digit(c) && c != '.' && c != '-' && c != ' '; });
    const auto unit = std::ranges::find(time_units, name, &TimeUnit::name);
    return unit == time_units.end() ? TimeFault::unknown_unit : add(whole, fraction, unit->ns);
  }

  std::optional<TimeFault> add(std::string_view whole, std::string_view fraction, std::int64_t ns) {
    std::int64_t number = 0;
    for (const char digit : whole) {
      if (__builtin_mul_overflow(number, 10, &number) ||
          __builtin_add_overflow(number, digit - '0', &number)) {
        return TimeFault::too_long;
      }
    }
    if (__builtin_mul_overflow(number, ns, &number) ||
        __builtin_add_overflow(sum_, number, &sum_)) {
      return TimeFault::too_long;
    }
    for (const char digit : fraction) {
      if (ns % 10 != 0 && digit != '0') {
        return TimeFault::too_fine;
      }
      ns /= 10;
      if (__builtin_add_overflow(sum_, (digit - '0') * ns, &sum_)) {
        return TimeFault::too_long;
      }
    }
    return std::nullopt;
  }

  std::string_view rest_;
  std::int64_t sum_ = 0;  // nanoseconds
};

}  // namespace

std::variant<std::chrono::nanoseconds, TimeFault> read_time(std::string_view text) {
  return TimeReader(text).read();
}

}  // namespace graftd
