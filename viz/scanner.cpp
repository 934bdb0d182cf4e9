#include "viz/scanner.hpp"

#include <algorithm>
#include <charconv>

namespace graftd::viz {

bool Scanner::consume(std::string_view prefix) {
  if (!text_.starts_with(prefix)) {
    return false;
  }
  text_.remove_prefix(prefix.size());
  return true;
}

std::optional<std::uint64_t> Scanner::consume_number() {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text_.data(), text_.data() + text_.size(), value);
  if (error != std::errc()) {
    return std::nullopt;
  }
  text_.remove_prefix(static_cast<std::size_t>(end - text_.data()));
  return value;
}

std::string_view Scanner::consume_hex() {
  constexpr std::size_t digits_max = 16;
  const std::size_t end = std::min(text_.find_first_not_of("0123456789abcdef"), text_.size());
  if (end == 0 || end > digits_max) {
    return {};
  }
  const std::string_view id = text_.substr(0, end);
  text_.remove_prefix(end);
  return id;
}

std::string_view Scanner::consume_until(std::string_view delimiter) {
  const std::size_t pos = text_.find(delimiter);
  if (pos == std::string_view::npos) {
    return {};
  }
  const std::string_view token = text_.substr(0, pos);
  text_.remove_prefix(pos + delimiter.size());
  return token;
}

std::string_view text_between(std::string_view text, std::string_view begin, std::string_view end) {
  Scanner scanner(text);
  return scanner.consume(begin) || !scanner.consume_until(begin).empty()
             ? scanner.consume_until(end)
             : std::string_view();
}

std::uint64_t number_after(std::string_view text, std::string_view label) {
  const std::size_t pos = text.find(label);
  return pos == std::string_view::npos
             ? 0
             : Scanner(text.substr(pos + label.size())).consume_number().value_or(0);
}

}  // namespace graftd::viz
