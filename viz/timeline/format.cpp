#include "viz/timeline/format.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <utility>

namespace graftd::viz::story {

namespace {

constexpr std::int64_t minute = 60 * second;
constexpr std::int64_t hour = 60 * minute;

std::string with_digits(std::int64_t us, int digits) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, static_cast<double>(us) / 1e6);
  return text.data();
}

std::string rounded(std::int64_t us, std::int64_t unit, const char* name) {
  return std::to_string((us + unit / 2) / unit) + " " + name;
}

// Seconds without their unit; each number has as many digits as people need.
std::string seconds_text(std::int64_t us) {
  return with_digits(us, us < 995 * ms ? 2 : us < 9950 * ms ? 1 : 0);
}

}  // namespace

Span between(const When& from, const When& to) {
  return {std::max<std::int64_t>(0, to.from_us - from.to_us),
          std::max<std::int64_t>(0, to.to_us - from.from_us)};
}

std::string duration_text(std::int64_t us) {
  constexpr std::int64_t many = 90;
  if (us < 99 * ms + ms / 2) {
    return us < ms / 2 ? "less than 1 ms" : rounded(us, ms, "ms");
  }
  if (us < many * second) {
    return seconds_text(us) + " s";
  }
  if (us < many * minute) {
    return rounded(us, minute, "minutes");
  }
  return us < 36 * hour ? rounded(us, hour, "hours") : rounded(us, 24 * hour, "days");
}

std::string duration_text(Span span) {
  const std::int64_t open_by = span.most_us - span.least_us;
  const std::string least = duration_text(span.least_us);
  const std::string most = duration_text(span.most_us);
  if (least == most || open_by * 50 < span.most_us) {
    return most;
  }
  if (span.most_us >= 90 * second || span.least_us < second / 10) {
    return span.least_us < second / 10 ? "up to " + most : "about " + most;
  }
  const int digits = span.most_us < 5 * second ? 1 : 0;
  const std::string from = with_digits(span.least_us, digits);
  const std::string to = with_digits(span.most_us, digits);
  return from == to ? to + " s" : from + " to " + to + " s";
}

std::string count_text(std::uint64_t count) {
  constexpr std::array words = {"no",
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
  return count < words.size() ? words.at(count) : std::to_string(count);
}

std::string count_text(std::uint64_t count, std::string_view one, std::string_view many) {
  return count_text(count) + " " + std::string(count == 1 ? one : many);
}

std::string capital(std::string text) {
  if (!text.empty()) {
    text.front() = static_cast<char>(std::toupper(static_cast<unsigned char>(text.front())));
  }
  return text;
}

std::string list_text(const std::vector<std::string>& names) {
  constexpr std::size_t all_max = 5;
  constexpr std::size_t few = 3;
  const std::size_t named = names.size() > all_max ? few : names.size();
  std::string text;
  for (std::size_t i = 0; i < named; ++i) {
    text += i == 0 ? "" : i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  return named == names.size() ? text : text + " and " + count_text(names.size() - few) + " others";
}

Part plain(std::string text) { return {.text = std::move(text), .proof = {}}; }

Part proved(std::string text, const std::vector<std::string>& proof) {
  Part part{.text = std::move(text), .proof = {}};
  for (const std::string& id : proof) {
    if (!id.empty() && std::find(part.proof.begin(), part.proof.end(), id) == part.proof.end()) {
      part.proof.push_back(id);
    }
  }
  return part;
}

Part strong(std::string text) { return {.text = std::move(text), .proof = {}, .strong = true}; }

Part named_term(std::uint64_t term) {
  return {.text = "term " + std::to_string(term), .proof = {}, .term = term};
}

namespace {

bool is_plain(const Part& part) { return part.proof.empty() && part.term == 0 && !part.strong; }

// What leads nowhere is one piece, however it was put together.
void add(Text& text, const Part& part) {
  if (!text.empty() && is_plain(text.back()) && is_plain(part)) {
    text.back().text += part.text;
  } else {
    text.push_back(part);
  }
}

}  // namespace

Text phrase(std::string_view form, std::initializer_list<Part> parts) {
  Text text;
  const Part* next = parts.begin();
  while (true) {
    const std::size_t place = form.find("{}");
    if (place > 0 && !form.empty()) {
      add(text, {.text = std::string(form.substr(0, place)), .proof = {}});
    }
    if (place == std::string_view::npos) {
      return text;
    }
    if (next != parts.end()) {
      add(text, *next++);
    }
    form.remove_prefix(place + 2);
  }
}

void add_sentence(Text& text, const Text& sentence) {
  if (!text.empty() && !sentence.empty()) {
    add(text, {.text = " ", .proof = {}});
  }
  for (const Part& part : sentence) {
    add(text, part);
  }
}

}  // namespace graftd::viz::story
