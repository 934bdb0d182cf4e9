#pragma once

#include <iosfwd>
#include <string>
#include <vector>

namespace graftd::cli {

// A line of a file of settings: `election-timeout = 1s`.
struct Setting {
  std::string name;
  std::string value;
  std::string location;  // "line 3 of /etc/graftd/node0.conf"
};

// Empty lines say nothing, nor does what stands behind a '#' at the beginning or after a blank; a
// value may stand in double quotes. Throws BadUsage when the file cannot be read or a line is none
// of these.
std::vector<Setting> read_settings(const std::string& path);
std::vector<Setting> read_settings(std::istream& in, const std::string& path);

}  // namespace graftd::cli
