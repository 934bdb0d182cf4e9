#include "viz/logformat/fields.hpp"

#include "viz/json_value.hpp"
#include "viz/scanner.hpp"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>

namespace graftd::viz::foreign {

namespace {

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

void skip_blanks(std::string_view text, std::size_t& at) {
  while (at < text.size() && is_blank(text[at])) {
    ++at;
  }
}

// Where the string that begins at `at`, behind its quote, ends.
std::size_t string_end(std::string_view text, std::size_t at) {
  for (std::size_t end = text.find('"', at); end != nowhere; end = text.find('"', end + 1)) {
    std::size_t slashes = 0;
    while (end - slashes > at && text[end - slashes - 1] == '\\') {
      ++slashes;
    }
    if (slashes % 2 == 0) {
      return end;
    }
  }
  return nowhere;
}

// Behind the object or list that begins at `at`.
std::size_t bracket_end(std::string_view text, std::size_t at) {
  std::size_t depth = 0;
  for (; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      at = string_end(text, at + 1);
      if (at == nowhere) {
        return nowhere;
      }
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if ((c == '}' || c == ']') && --depth == 0) {
      return at + 1;
    }
  }
  return nowhere;
}

// Takes a value; `at` stands behind it then.
bool take_value(std::string_view text, std::size_t& at, std::string_view name, Fields& fields) {
  if (at >= text.size()) {
    return false;
  }
  const std::size_t begin = at;
  if (text[at] == '"') {
    const std::size_t end = string_end(text, at + 1);
    if (end == nowhere) {
      return false;
    }
    fields.add(name, text.substr(begin + 1, end - begin - 1), true);
    at = end + 1;
    return true;
  }
  at = text[at] == '{' || text[at] == '[' ? bracket_end(text, at)
                                          : text.find_first_of(",} \t\r\n", at);
  if (at == nowhere || at == begin) {
    return false;
  }
  fields.add(name, text.substr(begin, at - begin));
  return true;
}

std::string decoded(std::string_view value) {
  boost::json::monotonic_resource storage;
  const auto read = parse_json("\"" + std::string(value) + "\"", &storage);
  return read && read->is_string() ? std::string(read->get_string()) : std::string(value);
}

bool is_key(std::string_view text) {
  return !text.empty() && text.size() <= 64 && std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '@' || c == '/';
  });
}

// Behind another pair a name may have two words: "peer=10.0.0.3:8300 backoff time=10ms".
bool is_name(std::string_view text, bool first) {
  const std::size_t blank = first ? nowhere : text.find(' ');
  return is_key(text.substr(0, blank)) && (blank == nowhere || is_key(text.substr(blank + 1)));
}

bool take_pair(std::string_view& text, bool first, Fields& fields) {
  const std::size_t equals = text.find('=');
  if (equals == nowhere || !is_name(text.substr(0, equals), first)) {
    return false;
  }
  const std::string_view name = text.substr(0, equals);
  text.remove_prefix(equals + 1);
  const bool quoted = text.starts_with('"');
  const bool listed = text.starts_with('[');
  const std::size_t end = quoted   ? string_end(text, 1)
                          : listed ? text.find(']')
                                   : std::min(text.find(' '), text.size());
  if (end == nowhere) {
    return false;
  }
  const std::size_t behind = quoted || listed ? end + 1 : end;
  fields.add(name, quoted ? text.substr(1, end - 1) : text.substr(0, behind), quoted);
  text.remove_prefix(behind);
  if (!text.empty() && text.front() != ' ') {
    return false;
  }
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return true;
}

}  // namespace

void Fields::clear() {
  size_ = 0;
  decoded_.clear();
}

void Fields::add(std::string_view name, std::string_view value, bool is_json_text) {
  if (size_ < fields_max) {
    fields_[size_++] = {name, value, is_json_text};
  }
}

std::string_view Fields::operator[](std::string_view name) {
  const auto end = fields_.begin() + static_cast<std::ptrdiff_t>(size_);
  const auto field =
      std::find_if(fields_.begin(), end, [&](const Field& it) { return it.name == name; });
  if (field == end) {
    return {};
  }
  if (field->is_json_text && field->value.find('\\') != nowhere) {
    field->value = decoded_.emplace_back(decoded(field->value));
  }
  field->is_json_text = false;
  return field->value;
}

bool Fields::has(std::string_view name) const {
  const auto end = fields_.begin() + static_cast<std::ptrdiff_t>(size_);
  return std::any_of(fields_.begin(), end, [&](const Field& it) { return it.name == name; });
}

bool take_object(std::string_view& text, Fields& fields) {
  const std::string_view whole = text;
  text = {};
  std::size_t at = 1;
  while (true) {
    skip_blanks(whole, at);
    if (at < whole.size() && whole[at] == ',') {
      ++at;
      skip_blanks(whole, at);
    }
    if (at >= whole.size() || (whole[at] != '"' && whole[at] != '}')) {
      return false;
    }
    if (whole[at] == '}') {
      text = whole.substr(at + 1);
      return true;
    }
    const std::size_t end = string_end(whole, at + 1);
    if (end == nowhere) {
      return false;
    }
    const std::string_view name = whole.substr(at + 1, end - at - 1);
    at = end + 1;
    skip_blanks(whole, at);
    if (at >= whole.size() || whole[at++] != ':') {
      return false;
    }
    skip_blanks(whole, at);
    if (!take_value(whole, at, name, fields)) {
      return false;
    }
  }
}

bool read_pairs(std::string_view text, Fields& fields) {
  const std::size_t before = fields.size();
  while (!text.empty()) {
    if (!take_pair(text, fields.size() == before, fields)) {
      fields.keep(before);
      return false;
    }
  }
  return true;
}

}  // namespace graftd::viz::foreign
