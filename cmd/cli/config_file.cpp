#include "cmd/cli/config_file.hpp"

#include "cmd/cli/bad_usage.hpp"

#include <cerrno>
#include <fstream>
#include <istream>
#include <system_error>

namespace graftd {
namespace {

constexpr std::size_t settings_max = 10'000;  // no file of settings has more; a log may

std::string trimmed(const std::string& text) {
  constexpr const char* spaces = " \t\r";
  const std::size_t begin = text.find_first_not_of(spaces);
  return begin == std::string::npos ? ""
                                    : text.substr(begin, text.find_last_not_of(spaces) - begin + 1);
}

// A '#' begins a comment where a word could begin: an address may hold one. In quotes it is text.
std::string without_comment(const std::string& text) {
  bool is_quoted = false;
  bool after_blank = true;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '#' && after_blank && !is_quoted) {
      return trimmed(text.substr(0, i));
    }
    is_quoted = is_quoted != (text[i] == '"');
    after_blank = text[i] == ' ' || text[i] == '\t';
  }
  return text;
}

std::string unquoted(const std::string& value) {
  const bool quoted = value.size() > 1 && value.front() == '"' && value.back() == '"';
  return quoted ? value.substr(1, value.size() - 2) : value;
}

Setting read_line(const std::string& line, const std::string& where) {
  const std::size_t equals = line.find('=');
  const std::string name = trimmed(line.substr(0, equals));
  if (equals == std::string::npos || name.empty()) {
    throw BadUsage(where + ": \"" + line +
                   "\" is not a setting; write name = value, as in haddr = 0.0.0.0:11000");
  }
  return {.name = name.substr(std::min(name.find_first_not_of('-'), name.size())),
          .value = unquoted(without_comment(trimmed(line.substr(equals + 1)))),
          .where = where};
}

}  // namespace

std::vector<Setting> read_settings(std::istream& in, const std::string& path) {
  std::vector<Setting> settings;
  std::string line;
  for (std::size_t number = 1; std::getline(in, line); ++number) {
    line = trimmed(line);
    if (line.empty() || line.front() == '#') {
      continue;
    }
    const std::string where = "line " + std::to_string(number) + " of " + path;
    if (settings.size() >= settings_max) {
      throw BadUsage(where + ": more than " + std::to_string(settings_max) + " settings");
    }
    settings.push_back(read_line(line, where));
  }
  return settings;
}

std::vector<Setting> read_settings(const std::string& path) {
  std::ifstream file(path);
  // A directory can be opened, but not read.
  if (!file || file.peek() == std::ifstream::traits_type::eof()) {
    const int error = errno;
    if (!file.is_open() || file.bad()) {
      throw BadUsage("-config: cannot read " + path + ": " + std::system_category().message(error));
    }
  }
  return read_settings(file, path);
}

}  // namespace graftd
