#include "viz/logformat/fields.hpp"

#include "viz/json_value.hpp"
#include "viz/scanner.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <fmt/core.h>

#include <algorithm>

namespace graftd::viz::logformat {

namespace {

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

void skip_blanks(std::string_view text, std::size_t& pos) {
  while (pos < text.size() && is_blank(text[pos])) {
    ++pos;
  }
}

// Returns the position of the closing quote of the string whose content begins at `pos`, or npos if
// the string is unterminated.
std::size_t find_string_end(std::string_view text, std::size_t pos) {
  for (std::size_t end = text.find('"', pos); end != npos; end = text.find('"', end + 1)) {
    std::size_t backslashes = 0;
    while (end - backslashes > pos && text[end - backslashes - 1] == '\\') {
      ++backslashes;
    }
    if (backslashes % 2 == 0) {
      return end;
    }
  }
  return npos;
}

// Returns the position after the object or array that begins at `pos`, or npos if it is
// unterminated.
std::size_t find_bracket_end(std::string_view text, std::size_t pos) {
  std::size_t depth = 0;
  for (; pos < text.size(); ++pos) {
    const char c = text[pos];
    if (c == '"') {
      pos = find_string_end(text, pos + 1);
      if (pos == npos) {
        return npos;
      }
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return pos + 1;
    }
  }
  return npos;
}

// Adds the JSON value at `pos` to `fields` under `name`, and advances `pos` past it. Returns false
// if the value is missing or truncated.
bool consume_json_value(std::string_view text,
                        std::size_t& pos,
                        std::string_view name,
                        Fields& fields) {
  if (pos >= text.size()) {
    return false;
  }
  const std::size_t begin = pos;
  if (text[pos] == '"') {
    const std::size_t end = find_string_end(text, pos + 1);
    if (end == npos) {
      return false;
    }
    fields.add(name, text.substr(begin + 1, end - begin - 1), true);
    pos = end + 1;
    return true;
  }
  pos = text[pos] == '{' || text[pos] == '[' ? find_bracket_end(text, pos)
                                             : text.find_first_of(",} \t\r\n", pos);
  if (pos == npos || pos == begin) {
    return false;
  }
  fields.add(name, text.substr(begin, pos - begin));
  return true;
}

std::string unescape_json(std::string_view value) {
  boost::json::monotonic_resource storage;
  const auto parsed = parse_json(fmt::format("\"{}\"", value), &storage);
  return parsed && parsed->is_string() ? std::string(parsed->get_string()) : std::string(value);
}

bool is_key(std::string_view text) {
  return !text.empty() && text.size() <= 64 && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '@' || c == '/';
  });
}

// Returns true if `text` is a valid field name. Except in the first pair, a name may have two
// words, as in "peer=10.0.0.3:8300 backoff time=10ms".
bool is_field_name(std::string_view text, bool is_first) {
  const std::size_t blank = is_first ? npos : text.find(' ');
  return is_key(text.substr(0, blank)) && (blank == npos || is_key(text.substr(blank + 1)));
}

bool consume_key_value(std::string_view& text, bool is_first, Fields& fields) {
  const std::size_t equals = text.find('=');
  if (equals == npos || !is_field_name(text.substr(0, equals), is_first)) {
    return false;
  }
  const std::string_view name = text.substr(0, equals);
  text.remove_prefix(equals + 1);
  const bool quoted = text.starts_with('"');
  const bool is_list = text.starts_with('[');
  const std::size_t end = quoted    ? find_string_end(text, 1)
                          : is_list ? text.find(']')
                                    : std::min(text.find(' '), text.size());
  if (end == npos) {
    return false;
  }
  const std::size_t value_end = quoted || is_list ? end + 1 : end;
  fields.add(name, quoted ? text.substr(1, end - 1) : text.substr(0, value_end), quoted);
  text.remove_prefix(value_end);
  if (!text.empty() && text.front() != ' ') {
    return false;
  }
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return true;
}

}  // namespace

void Fields::clear() {
  size_ = 0;
  unescaped_.clear();
}

void Fields::add(std::string_view name, std::string_view value, bool is_escaped) {
  if (size_ < fields_max) {
    fields_[size_++] = {name, value, is_escaped};
  }
}

std::string_view Fields::operator[](std::string_view name) {
  const auto end = fields_.begin() + static_cast<std::ptrdiff_t>(size_);
  const auto field = std::find_if(
      fields_.begin(), end, [&](const Field& candidate) { return candidate.name == name; });
  if (field == end) {
    return {};
  }
  if (field->is_escaped && field->value.find('\\') != npos) {
    field->value = unescaped_.emplace_back(unescape_json(field->value));
  }
  field->is_escaped = false;
  return field->value;
}

bool Fields::has(std::string_view name) const {
  const auto end = fields_.begin() + static_cast<std::ptrdiff_t>(size_);
  return std::any_of(
      fields_.begin(), end, [&](const Field& candidate) { return candidate.name == name; });
}

bool consume_json_object(std::string_view& text, Fields& fields) {
  const std::string_view input = text;
  text = {};
  std::size_t pos = 1;
  while (true) {
    skip_blanks(input, pos);
    if (pos < input.size() && input[pos] == ',') {
      ++pos;
      skip_blanks(input, pos);
    }
    if (pos >= input.size() || (input[pos] != '"' && input[pos] != '}')) {
      return false;
    }
    if (input[pos] == '}') {
      text = input.substr(pos + 1);
      return true;
    }
    const std::size_t end = find_string_end(input, pos + 1);
    if (end == npos) {
      return false;
    }
    const std::string_view name = input.substr(pos + 1, end - pos - 1);
    pos = end + 1;
    skip_blanks(input, pos);
    if (pos >= input.size() || input[pos++] != ':') {
      return false;
    }
    skip_blanks(input, pos);
    if (!consume_json_value(input, pos, name, fields)) {
      return false;
    }
  }
}

bool parse_key_values(std::string_view text, Fields& fields) {
  const std::size_t old_size = fields.size();
  while (!text.empty()) {
    if (!consume_key_value(text, fields.size() == old_size, fields)) {
      fields.truncate(old_size);
      return false;
    }
  }
  return true;
}

}  // namespace graftd::viz::logformat
