#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace graftd::scenarios {

// A line of a scenario file.
struct Line {
  std::size_t number = 0;  // Counts from 1.
  std::string text;        // Without the line break.
};

// One step of a scenario file: prose, commands, and optionally the line "---" with the output that
// the commands must print. An empty line ends the step.
//
//   # A comment.
//   status n0
//   ---
//   n0: follower t1, log 1, commit 0, vote none
struct Block {
  // The empty lines, the comments, and the lines that begin with a capital letter or a heading,
  // which only a lesson interprets (viz/raft/lessons/outline.hpp).
  std::vector<Line> prose;
  std::vector<Line> commands;
  std::string expected;       // Each line ends with a newline. Empty if there is no "---".
  std::size_t last_line = 0;  // The number of the block's last line.
};

// A parsed *.scenario file. Only its last block can lack commands.
using Script = std::vector<Block>;

// Splits the text of a scenario file into blocks. Never fails, and does not validate the commands.
Script parse_script(std::string_view text);
// Returns the text of the scenario file for `script`, with each block's prose before its commands.
std::string format_script(const Script& script);

// Returns `text` without the white space at its ends.
std::string_view trim(std::string_view text);

}  // namespace graftd::scenarios
