#include "viz/raft/scenarios/script.hpp"

#include "net/encoding/text.hpp"

#include <boost/algorithm/string/trim.hpp>

#include <sstream>
#include <utility>

namespace graftd::scenarios {

namespace {

// No command has a colon in its first word, so such a word is a heading, even if it is misspelled.
bool is_prose(std::string_view line) {
  return line.empty() || line.front() == '#' || (line.front() >= 'A' && line.front() <= 'Z') ||
         line.substr(0, line.find(' ')).ends_with(':');
}

}  // namespace

std::string_view trim(std::string_view text) {
  return boost::trim_copy_if(text, [](char c) { return c == ' ' || c == '\t' || c == '\r'; });
}

Script parse_script(std::string_view text) {
  std::istringstream in{std::string(net::skip_byte_order_mark(text))};
  Script script;
  Block block;
  bool is_in_output = false;
  std::string raw_line;
  for (std::size_t number = 1; std::getline(in, raw_line); ++number) {
    const std::string line(trim(raw_line));
    if (line.empty() && !block.commands.empty()) {
      script.push_back(std::exchange(block, {}));
      is_in_output = false;
    }
    block.last_line = number;
    if (is_in_output) {
      block.expected += raw_line + "\n";
    } else if (line == "---" && !block.commands.empty()) {
      is_in_output = true;
    } else if (is_prose(line)) {
      block.prose.push_back({number, line});
    } else {
      block.commands.push_back({number, line});
    }
  }
  if (block.last_line > 0) {
    script.push_back(std::move(block));
  }
  return script;
}

std::string format_script(const Script& script) {
  std::string text;
  for (const Block& block : script) {
    for (const Line& line : block.prose) {
      text += line.text + "\n";
    }
    for (const Line& line : block.commands) {
      text += line.text + "\n";
    }
    if (!block.expected.empty()) {
      text += "---\n" + block.expected;
    }
  }
  return text;
}

}  // namespace graftd::scenarios
