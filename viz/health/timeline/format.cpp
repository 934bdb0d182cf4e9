#include "viz/health/timeline/format.hpp"

#include "core/text/list_text.hpp"
#include "core/time/duration.hpp"

#include <fmt/format.h>

#include <array>
#include <cctype>
#include <utility>

namespace graftd::viz::timeline {

std::string format_count(std::uint64_t count) {
  constexpr std::array numerals = {"no",
                                   "one",
                                   "two",
                                   "three",
                                   "four",
                                   "five",
                                   "six",
                                   "seven",
                                   "eight",
                                   "nine",
                                   "ten",
                                   "eleven",
                                   "twelve"};
  return count < numerals.size() ? numerals.at(count) : std::to_string(count);
}

std::string format_count(std::uint64_t count, std::string_view singular, std::string_view plural) {
  return fmt::format("{} {}", format_count(count), count == 1 ? singular : plural);
}

std::string form_of_be(std::size_t count, bool is_present) {
  if (is_present) {
    return count > 1 ? "are" : "is";
  }
  return count > 1 ? "were" : "was";
}

std::string capitalize(std::string text) {
  if (!text.empty()) {
    text.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text.front())));
  }
  return text;
}

std::string format_list(const std::vector<std::string>& names) {
  constexpr std::size_t unabridged_max = 5;
  constexpr std::size_t abridged_count = 3;
  if (names.size() <= unabridged_max) {
    return list_text(names);
  }
  std::vector<std::string> shown(names.begin(), names.begin() + abridged_count);
  shown.push_back(format_count(names.size() - abridged_count) + " others");
  return list_text(shown);
}

TextSpan plain(std::string text) { return {.text = std::move(text), .evidence = {}}; }

TextSpan link(std::string text, const Mark& mark) {
  TextSpan span = plain(std::move(text));
  if (!mark.evidence.empty()) {
    span.evidence = {mark.evidence};
  }
  return span;
}

TextSpan duration_span(std::int64_t duration_us) {
  return plain(describe_duration(Duration(duration_us)));
}

TextSpan strong(std::string text) {
  return {.text = std::move(text), .evidence = {}, .strong = true};
}

TextSpan term_span(std::uint64_t term) {
  return {.text = fmt::format("term {}", term), .evidence = {}, .term = term};
}

namespace {

bool is_plain(const TextSpan& span) {
  return span.evidence.empty() && span.term == 0 && !span.strong;
}

// Appends `span`, merging adjacent plain spans into one.
void append_span(Text& text, const TextSpan& span) {
  if (!text.empty() && is_plain(text.back()) && is_plain(span)) {
    text.back().text += span.text;
  } else {
    text.push_back(span);
  }
}

}  // namespace

Text format_text(std::string_view pattern, std::initializer_list<TextSpan> spans) {
  Text text;
  const TextSpan* next = spans.begin();
  while (true) {
    const std::size_t pos = pattern.find("{}");
    if (pos > 0 && !pattern.empty()) {
      append_span(text, {.text = std::string(pattern.substr(0, pos)), .evidence = {}});
    }
    if (pos == std::string_view::npos) {
      return text;
    }
    if (next != spans.end()) {
      append_span(text, *next++);
    }
    pattern.remove_prefix(pos + 2);
  }
}

void add_sentence(Text& text, const Text& sentence) {
  if (!text.empty() && !sentence.empty()) {
    append_span(text, {.text = " ", .evidence = {}});
  }
  for (const TextSpan& span : sentence) {
    append_span(text, span);
  }
}

}  // namespace graftd::viz::timeline
