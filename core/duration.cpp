#include "core/duration.hpp"

#include "core/ascii.hpp"

#include <algorithm>
#include <optional>

namespace graftd {

namespace {

class DurationParser {
 public:
  explicit DurationParser(std::string_view text) : input_(text) {}

  std::variant<std::chrono::nanoseconds, DurationError> parse() {
    if (input_.empty()) {
      return DurationError::empty;
    }
    while (!input_.empty()) {
      if (const std::optional<DurationError> error = parse_component()) {
        return *error;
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
  std::optional<DurationError> parse_component() {
    if (input_.starts_with('-')) {
      return DurationError::negative;
    }
    const std::string_view integer = consume_while(is_digit);
    std::string_view fraction;
    if (input_.starts_with('.')) {
      input_.remove_prefix(1);
      fraction = consume_while(is_digit);
    }
    if (integer.empty() && fraction.empty()) {
      return DurationError::no_number;
    }
    if (input_.empty() || is_digit(input_.front())) {
      return DurationError::no_unit;
    }
    const std::string_view name =
        consume_while([](char c) { return !is_digit(c) && c != '.' && c != '-' && c != ' '; });
    if (name == "d") {
      return add(integer, fraction, std::chrono::nanoseconds(std::chrono::days(1)).count());
    }
    const auto unit = std::ranges::find(time_units, name, &TimeUnit::name);
    return unit == time_units.end() ? DurationError::unknown_unit
                                    : add(integer, fraction, unit->ns);
  }

  // Adds the decimal number `integer`.`fraction`, in a unit of `ns` nanoseconds, to the total.
  std::optional<DurationError> add(std::string_view integer,
                                   std::string_view fraction,
                                   std::int64_t ns) {
    std::int64_t number = 0;
    for (const char digit : integer) {
      if (__builtin_mul_overflow(number, 10, &number) ||
          __builtin_add_overflow(number, digit - '0', &number)) {
        return DurationError::overflow;
      }
    }
    if (__builtin_mul_overflow(number, ns, &number) ||
        __builtin_add_overflow(total_ns_, number, &total_ns_)) {
      return DurationError::overflow;
    }
    for (const char digit : fraction) {
      if (ns % 10 != 0 && digit != '0') {
        return DurationError::too_precise;
      }
      ns /= 10;
      if (__builtin_add_overflow(total_ns_, (digit - '0') * ns, &total_ns_)) {
        return DurationError::overflow;
      }
    }
    return std::nullopt;
  }

  std::string_view input_;
  std::int64_t total_ns_ = 0;
};

}  // namespace

std::variant<std::chrono::nanoseconds, DurationError> parse_duration(std::string_view text) {
  return DurationParser(text).parse();
}

}  // namespace graftd
