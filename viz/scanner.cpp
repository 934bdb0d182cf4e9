#include "viz/scanner.hpp"

#include <algorithm>
#include <charconv>

namespace graftd::viz::foreign {

bool Words::take(std::string_view words) {
  if (!text_.starts_with(words)) {
    return false;
  }
  text_.remove_prefix(words.size());
  return true;
}

std::optional<std::uint64_t> Words::number() {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text_.data(), text_.data() + text_.size(), value);
  if (error != std::errc()) {
    return std::nullopt;
  }
  text_.remove_prefix(static_cast<std::size_t>(end - text_.data()));
  return value;
}

std::string_view Words::hex() {
  constexpr std::size_t digits_max = 16;
  const std::size_t end = std::min(text_.find_first_not_of("0123456789abcdef"), text_.size());
  if (end == 0 || end > digits_max) {
    return {};
  }
  const std::string_view id = text_.substr(0, end);
  text_.remove_prefix(end);
  return id;
}

std::string_view Words::until(std::string_view end) {
  const std::size_t at = text_.find(end);
  if (at == std::string_view::npos) {
    return {};
  }
  const std::string_view taken = text_.substr(0, at);
  text_.remove_prefix(at + end.size());
  return taken;
}

std::string_view between(std::string_view text, std::string_view begin, std::string_view end) {
  Words words(text);
  return words.take(begin) || !words.until(begin).empty() ? words.until(end) : std::string_view();
}

std::uint64_t number_behind(std::string_view text, std::string_view label) {
  const std::size_t at = text.find(label);
  return at == std::string_view::npos ? 0
                                      : Words(text.substr(at + label.size())).number().value_or(0);
}

}  // namespace graftd::viz::foreign
