#include "cmd/chaos/units.hpp"

#include "cmd/chaos/options.hpp"
#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/flag_values.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <optional>

namespace graftd::chaos {
namespace {

struct Unit {
  std::string_view name;
  std::int64_t scale;
};

// tc knows neither minutes nor hours.
constexpr std::array<Unit, 4> time_units = {
    {{"ns", 1}, {"us", 1'000}, {"ms", 1'000'000}, {"s", 1'000'000'000}}};
constexpr std::array<Unit, 4> rate_units = {
    {{"bit", 1}, {"kbit", 1'000}, {"mbit", 1'000'000}, {"gbit", 1'000'000'000}}};
constexpr double rate_max = 4e18;  // more than any link carries

std::string sentence(std::string_view what, std::string_view text, const std::string& why) {
  return std::string(what) + " \"" + std::string(text) + "\" " + why;
}

bool is_number_char(char c) { return (c >= '0' && c <= '9') || c == '.'; }

std::optional<double> read_number(std::string_view text) {
  double value = 0;
  const auto [end, error] =
      std::from_chars(text.data(), text.data() + text.size(), value, std::chars_format::fixed);
  if (text.empty() || !std::ranges::all_of(text, is_number_char) || error != std::errc() ||
      end != text.data() + text.size()) {
    return std::nullopt;
  }
  return value;
}

// The shortest digits that mean the same number.
std::string decimal(double value) {
  std::array<char, 512> digits{};
  const auto [end, error] =
      std::to_chars(digits.data(), digits.data() + digits.size(), value, std::chars_format::fixed);
  return {digits.data(), error == std::errc() ? end : digits.data()};
}

std::string in_largest_unit(const std::array<Unit, 4>& units, std::int64_t value) {
  const Unit* best = &units.front();
  for (const Unit& unit : units) {
    if (value % unit.scale == 0 && unit.scale >= best->scale) {
      best = &unit;
    }
  }
  return std::to_string(value / best->scale) + std::string(best->name);
}

using Words = std::vector<std::string>;

// A time as typed, if tc reads it alike: the seed's command is repeated letter by letter.
std::string time_word(const ChaosOptions& options, const std::string& typed) {
  const std::string time = tc_time(parse_time("the time", typed));
  const std::size_t digits = typed.find_first_not_of("0123456789");
  const std::string unit = typed.substr(std::min(digits, typed.size()));
  const bool known = unit == "s" || unit == "ms" || unit == "us";
  return options.seed_compatible && known ? typed : time;
}

std::string percent_word(const std::string& what, const std::string& typed) {
  return tc_percent(parse_percent(what, typed));
}

void expect_words(const ChaosOptions& options,
                  std::size_t at_least,
                  std::size_t at_most,
                  const std::string& form) {
  if (options.words.size() < at_least || options.words.size() > at_most) {
    throw BadUsage("usage: graftd chaos " + options.verb + " " + form);
  }
}

Words delay_words(const ChaosOptions& options) {
  expect_words(options, 1, 3, "TIME [JITTER [CORRELATION%]]");
  Words words = {"delay", time_word(options, options.words[0])};
  if (options.words.size() > 1) {
    words.push_back(time_word(options, options.words[1]));
  }
  if (options.words.size() > 2) {
    words.push_back(percent_word("the correlation", options.words[2]));
  }
  const std::string& distribution = options.distribution;
  if (distribution.empty() || distribution == "uniform") {
    return words;  // uniform is what the kernel does by itself
  }
  if (distribution != "normal" && distribution != "pareto" && distribution != "paretonormal") {
    throw BadUsage("-distribution \"" + distribution +
                   "\" must be one of normal, pareto, paretonormal, uniform");
  }
  if (options.words.size() < 2) {
    throw BadUsage(
        "-distribution requires a jitter: graftd chaos delay TIME JITTER -distribution " +
        distribution);
  }
  words.insert(words.end(), {"distribution", distribution});
  return words;
}

Words model_words(const std::string& name, const std::string& list, std::size_t at_most) {
  Words words = {"loss", name};
  std::size_t begin = 0;
  while (begin <= list.size()) {
    const std::size_t comma = std::min(list.find(',', begin), list.size());
    words.push_back(percent_word("-" + name, list.substr(begin, comma - begin)));
    begin = comma + 1;
  }
  if (words.size() > 2 + at_most) {
    throw BadUsage("-" + name + " takes at most " + std::to_string(at_most) + " percentages");
  }
  return words;
}

Words loss_words(const ChaosOptions& options) {
  Words words;
  const bool model = !options.state.empty() || !options.gemodel.empty();
  if (model && (!options.words.empty() || (!options.state.empty() && !options.gemodel.empty()))) {
    throw BadUsage("loss takes exactly one of PERCENT, -state and -gemodel");
  }
  if (!options.state.empty()) {
    words = model_words("state", options.state, 5);
  } else if (!options.gemodel.empty()) {
    words = model_words("gemodel", options.gemodel, 4);
  } else {
    expect_words(options, 1, 2, "PERCENT [CORRELATION%]");
    words = {"loss", percent_word("the loss", options.words[0])};
    if (options.words.size() > 1) {
      words.push_back(percent_word("the correlation", options.words[1]));
    }
  }
  if (options.ecn) {
    words.emplace_back("ecn");
  }
  return words;
}

Words reorder_words(const ChaosOptions& options) {
  expect_words(options, 1, 2, "PERCENT [CORRELATION%] -delay TIME");
  if (options.delay.empty()) {
    throw BadUsage(
        "reorder requires -delay TIME, because packets are reordered by overtaking delayed ones");
  }
  Words words = {"delay", time_word(options, options.delay), "reorder"};
  words.push_back(percent_word("the percentage", options.words[0]));
  if (options.words.size() > 1) {
    words.push_back(percent_word("the correlation", options.words[1]));
  }
  if (options.gap) {
    words.insert(words.end(), {"gap", std::to_string(*options.gap)});
  }
  return words;
}

Words words_of_verb(const ChaosOptions& options) {
  if (options.verb == "delay") {
    return delay_words(options);
  }
  if (options.verb == "loss") {
    return loss_words(options);
  }
  if (options.verb == "reorder") {
    return reorder_words(options);
  }
  if (options.verb == "rate") {
    expect_words(options, 1, 1, "RATE");
    return {"rate", tc_rate(parse_rate("the rate", options.words[0]))};
  }
  expect_words(options, 1, 1, "PERCENT");
  return {options.verb, percent_word("the percentage", options.words[0])};
}

}  // namespace

Nanoseconds parse_time(std::string_view what, std::string_view text, std::string_view usual_unit) {
  const auto read = read_time(text);
  if (const auto* time = std::get_if<Nanoseconds>(&read)) {
    return *time;
  }
  const TimeFault fault = std::get<TimeFault>(read);
  if (fault == TimeFault::no_unit && std::ranges::all_of(text, is_number_char)) {
    throw BadUsage(
        sentence(what, text, "needs a unit: write " + std::string(text) + std::string(usual_unit)));
  }
  throw BadUsage(
      sentence(what,
               text,
               fault == TimeFault::too_long
                   ? "is too long"
                   : "is not a valid duration; use a form such as 200ms, 1.5s or 1m30s"));
}

std::string tc_time(Nanoseconds time) {
  return time.count() == 0 ? "0ms" : in_largest_unit(time_units, time.count());
}

double parse_percent(std::string_view what, std::string_view text) {
  std::string_view digits = text;
  if (digits.ends_with('%')) {
    digits.remove_suffix(1);
  }
  const std::optional<double> percent = read_number(digits);
  if (!percent || *percent < 0 || *percent > 100) {
    throw BadUsage(
        sentence(what, text, "is not a valid percentage; use a value such as 5%, from 0% to 100%"));
  }
  return *percent;
}

std::string tc_percent(double percent) { return decimal(percent) + "%"; }

std::uint64_t parse_rate(std::string_view what, std::string_view text) {
  const auto digits =
      static_cast<std::size_t>(std::ranges::find_if_not(text, is_number_char) - text.begin());
  const std::optional<double> number = read_number(text.substr(0, digits));
  const std::string_view unit = text.substr(digits);
  if (number && unit.ends_with("bps")) {
    const std::string bit = std::string(unit.substr(0, unit.size() - 3)) + "bit";
    throw BadUsage(sentence(
        what,
        text,
        "is ambiguous: bps means bytes per second in tc but bits per second elsewhere; write " +
            decimal(*number) + bit + " for bits or " + decimal(*number * 8) + bit + " for bytes"));
  }
  if (number && unit.empty()) {
    throw BadUsage(sentence(
        what,
        text,
        "needs a unit: write " + std::string(text) + "kbit or " + std::string(text) + "mbit"));
  }
  const auto scale = std::ranges::find(rate_units, unit, &Unit::name);
  if (!number || scale == rate_units.end()) {
    throw BadUsage(
        sentence(what, text, "is not a valid rate; use a form such as 500kbit, 1mbit or 1gbit"));
  }
  const double bits = *number * static_cast<double>(scale->scale);
  if (bits < 1 || bits > rate_max) {
    throw BadUsage(sentence(what, text, "is out of range"));
  }
  return static_cast<std::uint64_t>(std::llround(bits));
}

std::string tc_rate(std::uint64_t bits_per_second) {
  return in_largest_unit(rate_units, static_cast<std::int64_t>(bits_per_second));
}

std::vector<std::string> netem_words(const ChaosOptions& options) {
  Words words = words_of_verb(options);
  if (options.seed) {
    words.insert(words.end(), {"seed", std::to_string(*options.seed)});
  }
  return words;
}

}  // namespace graftd::chaos
