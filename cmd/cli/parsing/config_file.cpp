#include "cmd/cli/parsing/config_file.hpp"

#include "core/text/ascii.hpp"
#include "core/text/json_writer.hpp"
#include "net/encoding/text.hpp"
#include "store/files/read_file.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>

#include <ranges>

namespace graftd::cli {
namespace {

std::string trim(const std::string& text) { return boost::trim_copy_if(text, is_char_of(" \t\r")); }

// Removes a trailing comment. A '#' begins one only at the start of a word and outside quotes,
// because an address may contain '#'. An apostrophe is a quote only in a value that begins with
// one.
std::string strip_comment(const std::string& text) {
  const char quote = text.starts_with('\'') ? '\'' : '"';
  bool is_quoted = false;
  bool after_blank = true;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '#' && after_blank && !is_quoted) {
      return trim(text.substr(0, i));
    }
    is_quoted = is_quoted != (text[i] == quote);
    after_blank = text[i] == ' ' || text[i] == '\t';
  }
  return text;
}

std::string unquote(const std::string& value) {
  const bool quoted = value.size() > 1 && value.front() == value.back() &&
                      (value.front() == '"' || value.front() == '\'');
  return quoted ? value.substr(1, value.size() - 2) : value;
}

std::expected<Setting, std::string> parse_line(const std::string& line,
                                               const std::string& location) {
  constexpr std::size_t quoted_bytes_max = 100;
  const std::size_t equals = line.find('=');
  const std::string name = trim(line.substr(0, equals));
  const std::string value =
      equals == std::string::npos ? "" : unquote(strip_comment(trim(line.substr(equals + 1))));
  if (!net::is_text(name) || !net::is_text(value)) {
    return std::unexpected(fmt::format("{}: the file {}", location, net::not_text_error));
  }
  if (equals == std::string::npos || name.empty() || name.size() > quoted_bytes_max) {
    return std::unexpected(
        fmt::format("{}: \"{}\" is not a setting; write name = value, as in haddr = 0.0.0.0:11000",
                    location,
                    truncate_utf8(line, quoted_bytes_max)));
  }
  return Setting{.name = boost::trim_left_copy_if(name, is_char_of("-")),
                 .value = value,
                 .location = location};
}

}  // namespace

std::expected<std::vector<Setting>, std::string> parse_settings(std::string_view text,
                                                                const std::string& path) {
  std::vector<Setting> settings;
  std::size_t line_number = 0;
  for (const auto piece : std::views::split(net::skip_byte_order_mark(text), '\n')) {
    ++line_number;
    const std::string line = trim(std::string(std::string_view(piece)));
    if (line.empty() || line.front() == '#') {
      continue;
    }
    const auto setting = parse_line(line, fmt::format("line {} of {}", line_number, path));
    if (!setting) {
      return std::unexpected(setting.error());
    }
    settings.push_back(*setting);
  }
  return settings;
}

std::expected<std::vector<Setting>, std::string> read_settings(const std::string& path) {
  const auto bytes = store::read_file(path, config_bytes_max);
  if (!bytes) {
    return std::unexpected(fmt::format("-config: {} {}", path, bytes.error().message()));
  }
  return parse_settings(*bytes, path);
}

}  // namespace graftd::cli
