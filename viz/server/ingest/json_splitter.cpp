#include "viz/server/ingest/json_splitter.hpp"

#include "core/text/ascii.hpp"
#include "net/encoding/text.hpp"

#include <boost/algorithm/string/trim.hpp>

#include <algorithm>
#include <ranges>

namespace graftd::viz::ingest {

namespace {

bool is_space(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

// Returns the size in bytes of the object or array at the start of `text`, or nullopt if its
// brackets do not close.
std::optional<std::size_t> bracketed_size(std::string_view text) {
  std::size_t depth = 0;
  bool in_string = false;
  for (std::size_t pos = 0; pos < text.size(); ++pos) {
    const char c = text[pos];
    if (in_string) {
      if (c == '\\') {
        ++pos;
      } else if (c == '"') {
        in_string = false;
      }
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      --depth;
      if (depth == 0) {
        return pos + 1;
      }
    }
  }
  return std::nullopt;
}

// Removes a leading terminal echo of a control key, such as the two characters "^C". Returns false
// if there is none.
bool skip_echo(std::string_view& line) {
  if (line.size() < 2 || line[0] != '^' || (line[1] != 'C' && line[1] != 'Z' && line[1] != '\\')) {
    return false;
  }
  line.remove_prefix(2);
  return true;
}

// Removes a leading ANSI control sequence: ESC, '[', parameters, and a final byte from '@' to '~'.
// Returns false if there is none.
bool skip_control_sequence(std::string_view& line) {
  constexpr std::string_view introducer = "\x1b[";
  if (!line.starts_with(introducer)) {
    return false;
  }
  const auto is_final = [](char c) { return c >= '@' && c <= '~'; };
  const auto final_byte = std::find_if(line.begin() + 2, line.end(), is_final);
  if (final_byte == line.end()) {
    return false;
  }
  line.remove_prefix(static_cast<std::size_t>(final_byte - line.begin()) + 1);
  return true;
}

}  // namespace

JsonSplitter::JsonSplitter(std::string_view body, std::size_t element_bytes_max)
    : input_(net::skip_byte_order_mark(body)), element_bytes_max_(element_bytes_max) {
  skip_separators();
  if (input_.starts_with('[')) {
    input_.remove_prefix(1);
    in_array_ = true;
  }
}

std::optional<std::string_view> JsonSplitter::next() {
  skip_separators();
  if (input_.empty()) {
    return std::nullopt;
  }
  if (!by_line_) {
    if (const std::optional<std::string_view> value = next_value()) {
      return value;
    }
    by_line_ = true;
  }
  return next_line();
}

void JsonSplitter::skip_separators() {
  const auto is_separator = [&](char c) {
    return is_space(c) || c == ',' || (in_array_ && c == ']');
  };
  input_.remove_prefix(static_cast<std::size_t>(
      std::find_if_not(input_.begin(), input_.end(), is_separator) - input_.begin()));
}

std::optional<std::string_view> JsonSplitter::next_value() {
  if (input_.front() != '{' && input_.front() != '[') {
    return std::nullopt;
  }
  const std::optional<std::size_t> size = bracketed_size(input_.substr(0, element_bytes_max_ + 1));
  if (!size || *size > element_bytes_max_) {
    return std::nullopt;
  }
  const std::string_view value = input_.substr(0, *size);
  input_.remove_prefix(*size);
  return value;
}

std::string_view JsonSplitter::next_line() {
  const std::size_t end = std::min(input_.find('\n'), input_.size());
  const std::string_view line = input_.substr(0, end);
  input_.remove_prefix(end);
  constexpr std::string_view too_long = "too long";
  return line.size() > element_bytes_max_ ? too_long : line;
}

std::string_view clean_line(std::string_view line) {
  line = boost::trim_right_copy_if(line, is_char_of("\r\n"));
  line = boost::trim_left_copy_if(line, is_char_of("\r"));
  while (skip_echo(line) || skip_control_sequence(line)) {
  }
  return line;
}

std::vector<std::string_view> split_joined_lines(std::string_view message) {
  const std::string_view cleaned = clean_line(message);
  std::vector<std::string_view> lines;
  for (const auto piece : std::views::split(cleaned, '\n')) {
    const std::string_view line = clean_line(std::string_view(piece));
    if (line.empty()) {
      continue;
    }
    if (line.front() != '{' || lines.size() == joined_lines_max) {
      return {cleaned};
    }
    lines.push_back(line);
  }
  return lines;
}

}  // namespace graftd::viz::ingest
