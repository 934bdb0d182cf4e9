#include "cmd/cli/parsing/config_file.hpp"

#include "cmd/cli/parsing/usage_error.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <fstream>
#include <istream>
#include <system_error>

namespace graftd::cli {
namespace {

constexpr std::size_t settings_max = 10'000;  // Guards against a wrong file, such as a log.

std::string trim(const std::string& text) {
  constexpr const char* spaces = " \t\r";
  const std::size_t begin = text.find_first_not_of(spaces);
  return begin == std::string::npos ? ""
                                    : text.substr(begin, text.find_last_not_of(spaces) - begin + 1);
}

// Removes a trailing comment. A '#' begins one only at the start of a word and outside quotes,
// because an address may contain '#'.
std::string strip_comment(const std::string& text) {
  bool is_quoted = false;
  bool after_blank = true;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '#' && after_blank && !is_quoted) {
      return trim(text.substr(0, i));
    }
    is_quoted = is_quoted != (text[i] == '"');
    after_blank = text[i] == ' ' || text[i] == '\t';
  }
  return text;
}

std::string unquote(const std::string& value) {
  const bool quoted = value.size() > 1 && value.front() == '"' && value.back() == '"';
  return quoted ? value.substr(1, value.size() - 2) : value;
}

Setting parse_line(const std::string& line, const std::string& location) {
  const std::size_t equals = line.find('=');
  const std::string name = trim(line.substr(0, equals));
  if (equals == std::string::npos || name.empty()) {
    throw UsageError(
        fmt::format("{}: \"{}\" is not a setting; write name = value, as in haddr = 0.0.0.0:11000",
                    location,
                    line));
  }
  return {.name = name.substr(std::min(name.find_first_not_of('-'), name.size())),
          .value = unquote(strip_comment(trim(line.substr(equals + 1)))),
          .location = location};
}

}  // namespace

std::vector<Setting> read_settings(std::istream& in, const std::string& path) {
  std::vector<Setting> settings;
  std::string line;
  for (std::size_t line_number = 1; std::getline(in, line); ++line_number) {
    line = trim(line);
    if (line.empty() || line.front() == '#') {
      continue;
    }
    const std::string location = fmt::format("line {} of {}", line_number, path);
    if (settings.size() >= settings_max) {
      throw UsageError(fmt::format("{}: more than {} settings", location, settings_max));
    }
    settings.push_back(parse_line(line, location));
  }
  return settings;
}

std::vector<Setting> read_settings(const std::string& path) {
  std::ifstream file(path);
  // A directory can be opened, but not read.
  if (!file || file.peek() == std::ifstream::traits_type::eof()) {
    const int error = errno;
    if (!file.is_open() || file.bad()) {
      throw UsageError(
          fmt::format("-config: cannot read {}: {}", path, std::system_category().message(error)));
    }
  }
  return read_settings(file, path);
}

}  // namespace graftd::cli
