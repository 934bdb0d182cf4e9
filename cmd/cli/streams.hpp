#pragma once

#include "cmd/cli/environment.hpp"

#include <iosfwd>
#include <string>

namespace graftd {

// Where a command reads and writes, and who is there.
struct Streams {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  bool in_brings_data = false;  // a pipe or a file
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  bool colours = false;  // on `out`
};

// Those of the process. Colours are for terminals, unless NO_COLOR is set (no-color.org) or the
// terminal is a dumb one.
Streams process_streams(const Environment& environment);

enum class Colour : std::uint8_t { red, green, yellow, grey };

// The text as it is when there are no colours.
std::string coloured(const Streams& streams, Colour colour, const std::string& text);

// One line on standard error that says how far long work is, over and over in the same place. On
// a terminal only: in a log it would be noise.
class ProgressLine {
 public:
  explicit ProgressLine(const Streams& streams);
  ~ProgressLine();  // takes the line away
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void tell(const std::string& text);

 private:
  std::ostream* err_;  // nullptr: nobody looks
  bool told_ = false;
};

}  // namespace graftd
