#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::cli {

// One line of a configuration file, such as `election-timeout = 1s`.
struct Setting {
  std::string name;      // The flag's name without dashes.
  std::string value;     // Without surrounding quotes and trailing comment.
  std::string location;  // For error messages: "line 3 of /etc/graftd/node0.conf".
};

// The size limit of a configuration file, also of etcd's.
constexpr std::size_t config_bytes_max = 1 << 20;

// Returns the settings in `text`, in order. Each line has the form `name = value`, and the value
// may be in single or double quotes. Empty lines are ignored. A '#' at the start of a line or after
// a blank begins a comment, which need not be UTF-8. `path` is used only in locations. Fails if a
// line is malformed. Does not check that the names are known flags.
std::expected<std::vector<Setting>, std::string> parse_settings(std::string_view text,
                                                                const std::string& path);
// Returns the settings in the file at `path`. Also fails if the file cannot be read.
std::expected<std::vector<Setting>, std::string> read_settings(const std::string& path);

}  // namespace graftd::cli
