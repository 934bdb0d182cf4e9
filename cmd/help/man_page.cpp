#include "cmd/help/man_page.hpp"

#include "cmd/cli/command.hpp"
#include "cmd/cli/help_text.hpp"
#include "core/time_format.hpp"

#include <algorithm>
#include <cstdlib>
#include <ctime>

namespace graftd {
namespace {

constexpr std::size_t line_width = 78;

// A word of roff that means itself. What stands between backquotes is typed, so it is bold.
std::string escaped(const std::string& text) {
  std::string result;
  bool typed = false;
  for (const char c : text) {
    if (c == '`') {
      typed = !typed;
      result += typed ? "\\fB" : "\\fR";
    } else {
      result += c == '\\' ? "\\e" : c == '-' ? "\\-" : std::string(1, c);
    }
  }
  return result;
}

// Lines that begin with a dot or an apostrophe would be requests.
std::string as_text(const std::string& lines) {
  std::string result;
  for (const char c : lines) {
    const bool begins = result.empty() || result.back() == '\n';
    result += begins && (c == '.' || c == '\'') ? "\\&" : "";
    result += c;
  }
  return result + "\n";
}

std::string paragraphs(const std::string& text) {
  std::string result;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    result += result.empty() ? "" : ".PP\n";
    result += as_text(wrapped(escaped(text.substr(begin, end - begin)), 0, line_width));
    begin = end + 1;
  }
  return result;
}

std::string upper(std::string text) {
  std::ranges::transform(text, text.begin(), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
  return text;
}

std::string heading(const std::string& title) { return ".SH " + upper(title) + "\n"; }

std::string sentence(std::string words) {
  if (!words.empty() && words[0] >= 'a' && words[0] <= 'z') {
    words[0] = static_cast<char>(words[0] - 'a' + 'A');
  }
  return words + ".";
}

std::string flag_entries(const CliCommand& command) {
  std::string text;
  for (const CLI::Option* flag : command.own_flags()) {
    text += ".TP\n\\fB\\-" + escaped(flag_name(*flag)) + "\\fR";
    if (takes_value(*flag)) {
      const std::string value = "\\fI" + escaped(value_name(*flag)) + "\\fR";
      text += has_optional_value(*flag) ? "[=" + value + "]" : " " + value;
    }
    text += "\n" + paragraphs(flag->get_description());
  }
  return text;
}

std::string literal(const std::string& lines) {
  return ".RS 4\n.nf\n" + as_text(escaped(lines)) + ".fi\n.RE\n";
}

std::string also_called(const CommandSpec& command) {
  std::string names;
  for (const std::string& alias : command.aliases) {
    names += (names.empty() ? "" : ", ") + alias;
  }
  return names.empty() ? "" : ".PP\nAliases: " + escaped(names) + ".\n";
}

// What has commands of its own is followed by them.
std::string command_entries(const CliCommand& parent, const std::string& before) {
  std::string text;
  for (const CliCommand* child : parent.commands()) {
    const CommandSpec& command = child->spec();
    const std::string name = before + command.name;
    const std::string operands = command.operands.empty() ? "" : " " + escaped(command.operands);
    text += ".SS " + escaped(name) + operands + "\n" + paragraphs(sentence(command.summary));
    text += command.text.empty() ? "" : ".PP\n" + paragraphs(command.text);
    text += also_called(command) + flag_entries(*child);
    text += command.examples.empty() ? "" : ".PP\n" + literal(command.examples);
    text += command_entries(*child, name + " ");
  }
  return text;
}

// What has no flags needs no page.
bool has_page(const CliCommand& program) { return !program.subtree_flags().empty(); }

// On the page of graftd itself: the others say the rest.
std::string program_entries(const CliCommand& graftd) {
  std::string text;
  for (const CliCommand* child : graftd.commands()) {
    const CommandSpec& program = child->spec();
    text += ".TP\n\\fB" + escaped(program.name) + "\\fR " + escaped(program.operands) + "\n" +
            paragraphs(sentence(program.summary));
  }
  return text;
}

std::string references(const CliCommand& graftd, const std::string& page) {
  std::string text;
  const auto refer = [&](const std::string& name) {
    if (name != page) {
      text += (text.empty() ? "" : ",\n") + (".BR " + escaped(name)) + " (1)";
    }
  };
  refer("graftd");
  for (const CliCommand* program : graftd.commands()) {
    if (has_page(*program)) {
      refer("graftd-" + program->get_name());
    }
  }
  return text + "\n";
}

}  // namespace

std::string man_page(const CliCommand& graftd, const CliCommand& program, const std::string& date) {
  const CommandSpec& spec = program.spec();
  const bool whole = &program == &graftd;
  const std::string page = whole ? "graftd" : "graftd-" + spec.name;
  std::string text =
      ".TH \"" + upper(page) + "\" 1 \"" + date + "\" \"graftd " GRAFTD_VERSION "\"\n";
  text += heading("name") + escaped(page) + " \\- " + escaped(spec.summary) + "\n";
  text += heading("synopsis") + paragraphs("`" + usage_line(program) + "`");
  text += spec.text.empty() ? "" : heading("description") + paragraphs(spec.text);
  if (!program.commands().empty()) {
    text += heading("commands") + (whole ? program_entries(program) : command_entries(program, ""));
  }
  text += program.own_flags().empty() ? "" : heading("options") + flag_entries(program);
  for (const HelpNote& note : spec.notes) {
    text += heading(note.title) + paragraphs(sentence(note.text));
  }
  text += spec.examples.empty() ? "" : heading("examples") + literal(spec.examples);
  return text + heading("see also") + references(graftd, page);
}

const CliCommand* program_of_page(const CliCommand& graftd, const std::string& page) {
  constexpr std::string_view prefix = "graftd-";
  if (page == graftd.get_name()) {
    return &graftd;
  }
  const CliCommand* program =
      graftd.find_command(page.starts_with(prefix) ? page.substr(prefix.size()) : page);
  return program != nullptr && has_page(*program) ? program : nullptr;
}

std::string date_of_pages() {
  const char* epoch = std::getenv("SOURCE_DATE_EPOCH");
  return format_date(epoch == nullptr ? std::time(nullptr) : std::atoll(epoch));
}

}  // namespace graftd
