#include "cmd/command_spec.hpp"

#include <algorithm>

namespace graftd {
namespace {

constexpr std::size_t line_width = 100;
constexpr std::size_t command_column = 34;
constexpr std::size_t flag_column = 26;

// Two columns; the right one begins on a line of its own when the left one is too long.
std::string entry(const std::string& left, std::size_t column, const std::string& right) {
  std::string text = "  " + left;
  if (right.empty()) {
    return text + "\n";
  }
  text += text.size() + 2 > column ? "\n" + std::string(column, ' ')
                                   : std::string(column - text.size(), ' ');
  return text + wrapped(right, column, line_width - column) + "\n";
}

std::string entry(const FlagText& flag) {
  // Choices are in the sentence.
  const std::string value = flag.value.find('|') == std::string::npos ? flag.value : "...";
  const std::string behind = value.empty()         ? ""
                             : flag.value_optional ? "[=" + value + "]"
                                                   : " " + value;
  return entry("-" + flag.name + behind, flag_column, flag.what);
}

std::string entry(const Manual& command) {
  const std::string operands = command.operands.empty() ? "" : " " + command.operands;
  return entry(command.name + operands, command_column, command.summary);
}

template <class Entries>
std::string section(const std::string& title, const Entries& entries) {
  std::string text;
  for (const auto& one : entries) {
    text += entry(one);
  }
  return text.empty() ? "" : "\n" + title + ":\n" + text;
}

std::string indented(const std::string& lines) {
  std::string text = "  ";
  for (const char c : lines) {
    text += c;
    text += c == '\n' ? "  " : "";
  }
  return text;
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) {
    text += (text.empty() ? "" : ", ") + word;
  }
  return text;
}

}  // namespace

bool is_called(const Manual& manual, std::string_view word) {
  return manual.name == word || std::ranges::find(manual.aliases, word) != manual.aliases.end();
}

const Manual* find_command(const Manual& manual, std::string_view word) {
  const auto found = std::ranges::find_if(
      manual.commands, [&](const Manual& command) { return is_called(command, word); });
  return found == manual.commands.end() ? nullptr : &*found;
}

std::vector<const Manual*> path_of(const Manual& program, const std::vector<std::string>& words) {
  std::vector<const Manual*> path = {&program};
  for (const std::string& word : words) {
    const Manual* next = find_command(*path.back(), word);
    if (next == nullptr) {
      break;
    }
    path.push_back(next);
  }
  return path;
}

std::string fault_of_path(const Manual& program, const std::vector<std::string>& words) {
  const std::vector<const Manual*> path = path_of(program, words);
  if (path.size() > words.size()) {
    return "";
  }
  std::string names;
  for (const Manual& command : path.back()->commands) {
    names += (names.empty() ? "; the commands are " : ", ") + command.name;
  }
  return words_of(path) + " has no command \"" + words[path.size() - 1] + "\"" + names;
}

std::vector<FlagText> flags_of(const std::vector<const Manual*>& path) {
  std::vector<FlagText> flags;
  for (const Manual* manual : path) {
    if (manual->of_its_own) {
      flags.clear();
    }
    std::erase_if(flags, [](const FlagText& flag) { return flag.alone; });
    flags.insert(flags.end(), manual->flags.begin(), manual->flags.end());
  }
  return flags;
}

std::vector<Note> notes_of(const std::vector<const Manual*>& path) {
  std::vector<Note> notes;
  for (const Manual* manual : path) {
    if (manual->of_its_own) {
      notes.clear();
    }
    notes.insert(notes.end(), manual->notes.begin(), manual->notes.end());
  }
  return notes;
}

std::string words_of(const std::vector<const Manual*>& path) {
  std::string text = "graftd";
  for (const Manual* manual : path) {
    text += manual->name == "graftd" ? "" : " " + manual->name;
  }
  return text;
}

std::string usage_of(const std::vector<const Manual*>& path) {
  std::string text = words_of(path);
  const std::string& operands = path.back()->operands;
  if (!flags_of(path).empty() && operands.find("[flags]") == std::string::npos) {
    text += " [flags]";
  }
  return text + (operands.empty() ? "" : " " + operands);
}

std::string help_text(const Manual& program, const std::vector<std::string>& words) {
  const std::vector<const Manual*> path = path_of(program, words);
  const Manual& manual = *path.back();
  std::string text = wrapped(words_of(path) + ": " + manual.summary, 0, line_width) + "\n";
  if (!manual.text.empty()) {
    text += "\n" + wrapped(manual.text, 0, line_width) + "\n";
  }
  text += "\nUsage: " + usage_of(path) + "\n";
  if (!manual.aliases.empty()) {
    text += "Aliases: " + joined(manual.aliases) + "\n";
  }
  text += section("Commands", manual.commands) + section("Flags", flags_of(path));
  for (const Note& note : notes_of(path)) {
    text += "\n" + wrapped(note.title + ": " + note.text, 0, line_width) + "\n";
  }
  if (!manual.examples.empty()) {
    text += "\nExample:\n" + indented(manual.examples) + "\n";
  }
  return text;
}

std::string wrapped(std::string_view text, std::size_t indent, std::size_t width) {
  std::string result;
  std::size_t column = 0;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of(" \n"), text.size());
    const std::string_view word = text.substr(0, end);
    if (column > 0 && column + 1 + word.size() > width) {
      result += "\n" + std::string(indent, ' ');
      column = 0;
    }
    result += column > 0 ? " " : "";
    result += word;
    column += (column > 0 ? 1 : 0) + word.size();
    if (end < text.size() && text[end] == '\n') {
      result += "\n" + std::string(indent, ' ');
      column = 0;
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return result;
}

}  // namespace graftd
