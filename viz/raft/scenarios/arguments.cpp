#include "viz/raft/scenarios/arguments.hpp"

#include "core/text/number.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <sstream>

namespace graftd::scenarios {

namespace {

constexpr std::size_t name_length_max = 8;
// About 30 years. Longer durations could overflow a clock.
constexpr std::uint64_t milliseconds_max = 1'000'000'000'000;

}  // namespace

std::uint64_t parse_number(std::string_view word) {
  const auto number = graftd::parse_number<std::uint64_t>(word);
  if (!number && number.error() == std::errc::result_out_of_range) {
    throw CommandError(fmt::format("{} is too large; write a smaller number", word));
  }
  if (!number) {
    throw CommandError(fmt::format("\"{}\" is not a number; write only digits", word));
  }
  return *number;
}

NodeId parse_name(std::string_view word) {
  const auto is_alphanumeric = [](unsigned char c) { return std::isalnum(c) != 0; };
  if (word.empty() || word.size() > name_length_max ||
      std::isdigit(static_cast<unsigned char>(word.front())) != 0 ||
      !std::ranges::all_of(word, is_alphanumeric)) {
    throw CommandError(fmt::format(
        "\"{}\" is not a server's name; use up to {} letters and digits, beginning with a letter",
        word,
        name_length_max));
  }
  return {std::string(word)};
}

Arguments::Arguments(std::string_view line) {
  std::istringstream in{std::string(line)};
  for (std::string word; in >> word;) {
    words_.push_back(word);
  }
}

bool Arguments::take_keyword(std::string_view keyword) {
  if (words_.empty() || words_.front() != keyword) {
    return false;
  }
  words_.pop_front();
  return true;
}

std::string Arguments::take_word() {
  if (words_.empty()) {
    fail("an argument is missing");
  }
  std::string word = std::move(words_.front());
  words_.pop_front();
  return word;
}

std::string Arguments::take_choice(std::initializer_list<std::string_view> choices) {
  std::string word = take_word();
  if (!std::ranges::contains(choices, word)) {
    throw CommandError(fmt::format("\"{}\" is not one of {}", word, fmt::join(choices, ", ")));
  }
  return word;
}

Duration Arguments::take_duration() {
  const std::uint64_t milliseconds = take_number();
  if (milliseconds > milliseconds_max) {
    throw CommandError(fmt::format("a duration can be at most {} ms", milliseconds_max));
  }
  return std::chrono::milliseconds(milliseconds);
}

void Arguments::expect_end() const {
  if (!words_.empty()) {
    fail(fmt::format("\"{}\" is one argument too many", words_.front()));
  }
}

void Arguments::fail(std::string_view problem) const {
  throw CommandError(fmt::format("{}; write {}", problem, usage_));
}

}  // namespace graftd::scenarios
