#include "cmd/cli/help_text.hpp"

#include "cmd/cli/command.hpp"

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

std::string entry(const CLI::Option* flag) {
  // The description lists the choices.
  const std::string name = value_name(*flag);
  const std::string value = name.find('|') == std::string::npos ? name : "...";
  const std::string suffix = value.empty()               ? ""
                             : has_optional_value(*flag) ? "[=" + value + "]"
                                                         : " " + value;
  return entry("-" + flag_name(*flag) + suffix, flag_column, flag->get_description());
}

std::string entry(const CliCommand* command) {
  const std::string& operands = command->spec().operands;
  return entry(command->get_name() + (operands.empty() ? "" : " " + operands),
               command_column,
               command->get_description());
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

// Returns the inherited notes, followed by the command's own.
std::string notes_text(const CliCommand& command) {
  const bool inherits = command.parent() != nullptr && !command.spec().standalone;
  std::string text = inherits ? notes_text(*command.parent()) : "";
  for (const HelpNote& note : command.spec().notes) {
    text += "\n" + wrapped(note.title + ": " + note.text, 0, line_width) + "\n";
  }
  return text;
}

}  // namespace

std::string usage_line(const CliCommand& command) {
  std::string text = command.full_name();
  const std::string& operands = command.spec().operands;
  if (!command.listed_flags().empty() && operands.find("[flags]") == std::string::npos) {
    text += " [flags]";
  }
  return text + (operands.empty() ? "" : " " + operands);
}

std::string help_text(const CliCommand& command) {
  const CommandSpec& spec = command.spec();
  std::string text =
      wrapped(command.full_name() + ": " + command.get_description(), 0, line_width) + "\n";
  if (!spec.text.empty()) {
    text += "\n" + wrapped(spec.text, 0, line_width) + "\n";
  }
  text += "\nUsage: " + usage_line(command) + "\n";
  if (!spec.aliases.empty()) {
    text += "Aliases: " + CLI::detail::join(spec.aliases, ", ") + "\n";
  }
  text += section("Commands", command.commands()) + section("Flags", command.listed_flags());
  text += notes_text(command);
  if (!spec.examples.empty()) {
    text += "\nExample:\n" + indented(spec.examples) + "\n";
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
