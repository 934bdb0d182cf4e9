#pragma once

#include "cmd/cli/environment.hpp"

#include <iosfwd>
#include <string>

namespace graftd::cli {

// Where a command reads and writes, and who is there.
struct Streams {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  bool in_is_redirected = false;  // a pipe or a file
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  bool use_color = false;  // on `out`
};

// Those of the process. Colours are for terminals, unless NO_COLOR is set (no-color.org) or the
// terminal is a dumb one.
Streams process_streams(const Environment& environment);

enum class Color : std::uint8_t { red, green, yellow, gray };

// The text as it is when there are no colours.
std::string colorize(const Streams& streams, Color color, const std::string& text);

// One line on standard error that says how far long work is, over and over in the same place. On
// a terminal only: in a log it would be noise.
class ProgressLine {
 public:
  explicit ProgressLine(const Streams& streams);
  ~ProgressLine();  // takes the line away
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void update(const std::string& text);

 private:
  std::ostream* err_;  // nullptr: nobody looks
  bool is_visible_ = false;
};

}  // namespace graftd::cli
