#include "viz/raft/scenarios/script.hpp"

#include "net/encoding/text.hpp"

#include <utility>

namespace graftd::scenarios {

namespace {

// No command has a colon in its first word, so such a word is a heading, even if it is misspelled.
bool is_prose(std::string_view line) {
  return line.empty() || line.front() == '#' || (line.front() >= 'A' && line.front() <= 'Z') ||
         line.substr(0, line.find(' ')).ends_with(':');
}

std::string_view take_line(std::string_view& text) {
  const std::size_t end = text.find('\n');
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  return line;
}

}  // namespace

std::string_view trim(std::string_view text) {
  constexpr std::string_view space = " \t\r";
  const std::size_t first = text.find_first_not_of(space);
  if (first == std::string_view::npos) {
    return {};
  }
  return text.substr(first, text.find_last_not_of(space) + 1 - first);
}

Script parse_script(std::string_view text) {
  text = net::skip_byte_order_mark(text);
  Script script;
  Block block;
  bool is_in_output = false;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view raw_line = take_line(text);
    const std::string line(trim(raw_line));
    if (line.empty() && !block.commands.empty()) {
      script.push_back(std::exchange(block, {}));
      is_in_output = false;
    }
    block.last_line = number;
    if (is_in_output) {
      block.expected += std::string(raw_line) + "\n";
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
