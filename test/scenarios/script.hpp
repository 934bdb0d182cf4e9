#pragma once

#include <string>
#include <vector>

namespace graftd::scenarios {

// One step of a scenario file: commands, the line "---", and the output that the commands must
// print, which ends at the next empty line. The commands are described in commands.hpp.
//
//   # A comment.
//   status n0
//   ---
//   n0: follower t1, log 1, commit 0, vote none
struct Block {
  std::string prose;  // The comment and empty lines before the commands, with their newlines.
  std::vector<std::string> commands;  // One per line, without the newline.
  std::string expected;               // The expected output; each line ends with a newline.
};

// A parsed *.scenario file.
struct Script {
  std::vector<Block> blocks;
  std::string trailing_prose;  // The comment and empty lines after the last block.
};

// Splits the text of a scenario file into blocks. Never fails, and does not validate the commands.
// Drops comments and empty lines that follow a block's first command. Final commands without a
// "---" line form a block with an empty expected output, which never matches.
Script parse_script(const std::string& text);
// Returns the text of the scenario file for `script`; the inverse of parse_script().
std::string format_script(const Script& script);

}  // namespace graftd::scenarios
