#include "cmd/cli/help_text.hpp"

#include "cmd/cli/command.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace graftd::cli {
namespace {

constexpr std::size_t line_width = 100;
constexpr std::size_t command_column = 34;
constexpr std::size_t flag_column = 26;

// Formats one two-column entry. `right` begins at `column`, on the next line if `left` is too long.
std::string format_entry(const std::string& left, std::size_t column, const std::string& right) {
  std::string text = "  " + left;
  if (right.empty()) {
    return text + "\n";
  }
  text += text.size() + 2 > column ? "\n" + std::string(column, ' ')
                                   : std::string(column - text.size(), ' ');
  return fmt::format("{}{}\n", text, wrap_text(right, column, line_width - column));
}

std::string format_entry(const Flag* flag) {
  // A list of choices is abbreviated to "...", because the description explains them.
  const std::string name = flag->value_name();
  const std::string value = name.find('|') == std::string::npos ? name : "...";
  const std::string suffix = value.empty()                ? ""
                             : flag->has_optional_value() ? fmt::format("[={}]", value)
                                                          : " " + value;
  return format_entry(fmt::format("-{}{}", flag->name(), suffix), flag_column, flag->help());
}

std::string format_entry(const Command* command) {
  const std::string& operands = command->spec().operands;
  return format_entry(command->name() + (operands.empty() ? "" : " " + operands),
                      command_column,
                      command->spec().summary);
}

template <class Entries>
std::string format_section(const std::string& title, const Entries& entries) {
  std::string text;
  for (const auto& item : entries) {
    text += format_entry(item);
  }
  return text.empty() ? "" : fmt::format("\n{}:\n{}", title, text);
}

std::string indent_lines(const std::string& lines) {
  std::string text = "  ";
  for (const char c : lines) {
    text += c;
    text += c == '\n' ? "  " : "";
  }
  return text;
}

// Returns the inherited help sections, followed by the command's own.
std::string format_extra_sections(const Command& command) {
  const bool inherits = command.parent() != nullptr && !command.spec().standalone;
  std::string text = inherits ? format_extra_sections(*command.parent()) : "";
  for (const HelpSection& section : command.spec().sections) {
    text += fmt::format(
        "\n{}\n", wrap_text(fmt::format("{}: {}", section.title, section.text), 0, line_width));
  }
  return text;
}

}  // namespace

std::string usage_line(const Command& command) {
  std::string text = command.full_name();
  const std::string& operands = command.spec().operands;
  if (!command.listed_flags().empty() && operands.find("[flags]") == std::string::npos) {
    text += " [flags]";
  }
  return text + (operands.empty() ? "" : " " + operands);
}

std::string help_text(const Command& command) {
  const CommandSpec& spec = command.spec();
  std::string text =
      wrap_text(fmt::format("{}: {}", command.full_name(), command.spec().summary), 0, line_width) +
      "\n";
  if (!spec.description.empty()) {
    text += fmt::format("\n{}\n", wrap_text(spec.description, 0, line_width));
  }
  text += fmt::format("\nUsage: {}\n", usage_line(command));
  if (!spec.aliases.empty()) {
    text += fmt::format("Aliases: {}\n", fmt::join(spec.aliases, ", "));
  }
  text += format_section("Commands", command.commands()) +
          format_section("Flags", command.listed_flags());
  text += format_extra_sections(command);
  if (!spec.examples.empty()) {
    text += "\nExample:\n" + indent_lines(spec.examples) + "\n";
  }
  return text;
}

std::string wrap_text(std::string_view text, std::size_t indent, std::size_t width) {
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

}  // namespace graftd::cli
