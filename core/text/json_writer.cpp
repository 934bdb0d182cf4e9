#include "core/text/json_writer.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>

namespace graftd {

namespace {

template <class Number>
void append_digits(std::string& out, Number value) {
  std::array<char, 32> digits;
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  out.append(digits.data(), end);
}

// Appends `value` as exactly `width` lowercase hexadecimal digits, which must suffice.
void append_hex_digits(std::string& out, std::uint64_t value, std::size_t width) {
  std::array<char, 16> digits;
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value, 16).ptr;
  const auto size = static_cast<std::size_t>(end - digits.data());
  out.append(width - size, '0').append(digits.data(), size);
}

// One decoded UTF-8 character. The default value stands for a single invalid byte.
struct Character {
  std::uint32_t code = 0xfffd;
  std::size_t size = 1;
  bool valid = false;
};

std::size_t utf8_sequence_size(char32_t lead) {
  if (lead >= 0xf0) {
    return 4;
  }
  if (lead >= 0xe0) {
    return 3;
  }
  return 2;
}

// Decodes the first character of `text`, which must not be empty. Overlong forms, surrogates and
// code points above U+10FFFF are invalid (RFC 3629).
Character first_character(std::string_view text) {
  const auto byte = [&](std::size_t pos) {
    return static_cast<std::uint32_t>(static_cast<unsigned char>(text[pos]));
  };
  const std::uint32_t lead = byte(0);
  if (lead < 0x80) {
    return {lead, 1, true};
  }
  const std::size_t size = utf8_sequence_size(lead);
  if (lead < 0xc2 || lead > 0xf4 || text.size() < size) {
    return {};
  }
  std::uint32_t code = lead & (0xffU >> (size + 1));
  for (std::size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xc0U) != 0x80) {
      return {};
    }
    code = (code << 6) | (byte(i) & 0x3fU);
  }
  constexpr std::array<std::uint32_t, 5> min_code = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  if (code < min_code[size] || code > 0x10ffff || surrogate) {
    return {};
  }
  return {code, size, true};
}

// Copies runs of bytes that satisfy `is_plain` to `out` in bulk, and calls `append(character,
// bytes)` for every other character.
template <class IsPlain, class Append>
void append_runs(std::string& out, std::string_view text, IsPlain is_plain, Append append) {
  std::size_t pos = 0;
  while (pos < text.size()) {
    std::size_t end = pos;
    while (end < text.size() && is_plain(text[end])) {
      ++end;
    }
    out.append(text, pos, end - pos);
    if (end == text.size()) {
      return;
    }
    const Character character = first_character(text.substr(end));
    append(character, text.substr(end, character.size));
    pos = end + character.size;
  }
}

// This is a lambda and not a function because it is called for every byte, and only a callable with
// its own type is reliably inlined.
constexpr auto needs_no_escape = [](char c) {
  return c >= ' ' && c <= '~' && c != '"' && c != '\\';
};

void append_utf16_escape(std::string& out, std::uint32_t unit) {
  out += "\\u";
  append_hex_digits(out, unit, 4);
}

// Appends the JSON escape of a code point, using a surrogate pair above U+FFFF.
void append_escaped(std::string& out, std::uint32_t code) {
  if (code == '"' || code == '\\') {
    out += '\\';
    out += static_cast<char>(code);
  } else if (code == '\n') {
    out += "\\n";
  } else if (code == '\t') {
    out += "\\t";
  } else if (code < 0x10000) {
    append_utf16_escape(out, code);
  } else {
    append_utf16_escape(out, 0xd800 + ((code - 0x10000) >> 10));
    append_utf16_escape(out, 0xdc00 + ((code - 0x10000) & 0x3ffU));
  }
}

// Returns true for the code points that a terminal may act on instead of displaying them.
bool is_control(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || code == 0x61c || code == 0x200e ||
         code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

void append_key(std::string& out, std::string_view name) {
  out += ",\"";
  out += name;
  out += "\":";
}

void append_utf8(std::string& out, const Character& character, std::string_view bytes) {
  out += character.valid ? bytes : "\xef\xbf\xbd";
}

// The form of one character inside a JSON string. It is copied whole, which is faster than copying
// `size` bytes.
struct JsonCharacter {
  std::array<char, 7> text{};
  std::uint8_t size = 0;
};

// Returns the \u escape of `code`, which must be below U+10000. Its digits are uppercase, which
// std::to_chars cannot write.
constexpr JsonCharacter unicode_escape(std::uint32_t code) {
  const auto digit = [code](unsigned shift) { return "0123456789ABCDEF"[(code >> shift) & 0xfU]; };
  return {{'\\', 'u', digit(12), digit(8), digit(4), digit(0)}, 6};
}

constexpr std::array<JsonCharacter, 0x80> ascii_in_json = [] {
  std::array<JsonCharacter, 0x80> table{};
  for (std::uint32_t code = 0; code < table.size(); ++code) {
    const auto c = static_cast<char>(code);
    table[code] = needs_no_escape(c) ? JsonCharacter{{c}, 1} : unicode_escape(code);
  }
  table['"'] = {{'\\', '"'}, 2};
  table['\\'] = {{'\\', '\\'}, 2};
  table['\n'] = {{'\\', 'n'}, 2};
  table['\r'] = {{'\\', 'r'}, 2};
  table['\t'] = {{'\\', 't'}, 2};
  return table;
}();

constexpr JsonCharacter replacement_character = {{'\xef', '\xbf', '\xbd'}, 3};

}  // namespace

void append_number(std::string& out, std::int64_t value) { append_digits(out, value); }

void append_number(std::string& out, std::uint64_t value) { append_digits(out, value); }

void append_number(std::string& out, double value) {
  append_digits(out, std::isfinite(value) ? value : 0.0);
}

void append_hex(std::string& out, std::uint64_t value) { append_hex_digits(out, value, 16); }

std::string escape_controls(std::string_view text) {
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  std::string out;
  out.reserve(text.size());
  append_runs(out, text, is_printable, [&](const Character& character, std::string_view bytes) {
    if (!character.valid) {
      out += "\\x";
      append_hex_digits(out, static_cast<unsigned char>(bytes.front()), 2);
    } else if (is_control(character.code)) {
      append_escaped(out, character.code);
    } else {
      out += bytes;
    }
  });
  return out;
}

// Clients choose the text, so a character that is escaped must cost about as little as any other.
bool append_json_string(std::string& out, std::string_view text) {
  std::array<char, 1024> buffer;
  std::size_t used = 0;
  const auto write = [&](const JsonCharacter& character) {
    std::memcpy(&buffer[used], &character, sizeof(character));
    used += character.size;
  };
  bool lossless = true;
  out += '"';
  while (!text.empty()) {
    if (const auto byte = static_cast<unsigned char>(text.front()); byte < ascii_in_json.size()) {
      write(ascii_in_json[byte]);
      text.remove_prefix(1);
    } else {
      const Character character = first_character(text);
      if (!character.valid) {
        write(replacement_character);
        lossless = false;
      } else if (is_control(character.code)) {
        write(unicode_escape(character.code));
      } else {
        used += text.copy(&buffer[used], character.size);
      }
      text.remove_prefix(character.size);
    }
    if (text.empty() || used + sizeof(JsonCharacter) > buffer.size()) {
      out.append(buffer.data(), used);
      used = 0;
    }
  }
  out += '"';
  return lossless;
}

void append_ascii_json_string(std::string& out, std::string_view text) {
  out += '"';
  append_runs(out, text, needs_no_escape, [&](const Character& character, std::string_view) {
    append_escaped(out, character.code);
  });
  out += '"';
}

void append_field(std::string& out, std::string_view name, std::string_view text) {
  append_key(out, name);
  append_ascii_json_string(out, text);
}

void append_field(std::string& out, std::string_view name, std::uint64_t number) {
  append_key(out, name);
  append_number(out, number);
}

std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) {
    return text;
  }
  const auto is_continuation = [&](std::size_t pos) {
    return (static_cast<unsigned char>(text[pos]) & 0xc0U) == 0x80;
  };
  std::size_t end = bytes_max;
  // Back up to the start of the character. A longer run of continuation bytes is not a character,
  // so it is cut at `bytes_max`.
  for (int back = 0; back < 4 && end > 0 && is_continuation(end); ++back) {
    --end;
  }
  return text.substr(0, end > 0 && is_continuation(end) ? bytes_max : end);
}

std::string to_valid_utf8(std::string_view text) {
  const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
  std::string out;
  out.reserve(text.size());
  append_runs(out, text, is_ascii, [&](const Character& character, std::string_view bytes) {
    append_utf8(out, character, bytes);
  });
  return out;
}

}  // namespace graftd
