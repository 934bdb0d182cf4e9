#include "cmd/help/man_page.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/cli/parsing/environment.hpp"
#include "cmd/cli/parsing/help_text.hpp"
#include "core/text/number.hpp"
#include "core/time/time_format.hpp"

#include <boost/algorithm/string/case_conv.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>
#include <locale>
#include <optional>
#include <sstream>
#include <vector>

namespace graftd::help {
namespace {

constexpr std::size_t line_width = 78;

// Escapes `text` for roff, and sets text between backquotes in bold.
std::string escape_roff(const std::string& text) {
  std::string result;
  bool in_backquotes = false;
  for (const char c : text) {
    if (c == '`') {
      in_backquotes = !in_backquotes;
      result += in_backquotes ? "\\fB" : "\\fR";
    } else {
      if (c == '\\') {
        result += "\\e";
      } else if (c == '-') {
        result += "\\-";
      } else {
        result += c;
      }
    }
  }
  return result;
}

// Escapes lines that begin with a dot or an apostrophe, which roff would read as requests, and
// appends a newline.
std::string escape_control_lines(const std::string& lines) {
  std::string result;
  for (const char c : lines) {
    const bool at_line_start = result.empty() || result.back() == '\n';
    result += at_line_start && (c == '.' || c == '\'') ? "\\&" : "";
    result += c;
  }
  return result + "\n";
}

// Formats each line of `text` as a roff paragraph.
std::string paragraphs(const std::string& text) {
  std::vector<std::string> wrapped;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    wrapped.push_back(escape_control_lines(cli::wrap_text(escape_roff(line), 0, line_width)));
  }
  return fmt::to_string(fmt::join(wrapped, ".PP\n"));
}

std::string to_upper(const std::string& text) {
  return boost::to_upper_copy(text, std::locale::classic());
}

std::string heading(const std::string& title) { return fmt::format(".SH {}\n", to_upper(title)); }

std::string to_sentence(std::string phrase) {
  if (!phrase.empty()) {
    phrase[0] = std::toupper(phrase[0], std::locale::classic());
  }
  return phrase + ".";
}

std::string flag_entries(const cli::Command& command) {
  std::string text;
  for (const cli::Flag* flag : command.own_flags()) {
    text += fmt::format(".TP\n\\fB\\-{}\\fR", escape_roff(flag->name()));
    if (flag->takes_value()) {
      const std::string value = fmt::format("\\fI{}\\fR", escape_roff(flag->value_name()));
      text += flag->has_optional_value() ? fmt::format("[={}]", value) : " " + value;
    }
    text += "\n" + paragraphs(flag->help());
  }
  return text;
}

std::string literal_block(const std::string& lines) {
  return ".RS 4\n.nf\n" + escape_control_lines(escape_roff(lines)) + ".fi\n.RE\n";
}

std::string aliases_paragraph(const cli::CommandSpec& command) {
  const std::string names = fmt::to_string(fmt::join(command.aliases, ", "));
  return names.empty() ? "" : fmt::format(".PP\nAliases: {}.\n", escape_roff(names));
}

// Returns a subsection for each subcommand of `parent`, followed by those of its own subcommands.
std::string command_entries(const cli::Command& parent, const std::string& prefix) {
  std::string text;
  for (const cli::Command* child : parent.commands()) {
    const cli::CommandSpec& command = child->spec();
    const std::string name = prefix + command.name;
    const std::string operands =
        command.operands.empty() ? "" : " " + escape_roff(command.operands);
    text += fmt::format(
        ".SS {}{}\n{}", escape_roff(name), operands, paragraphs(to_sentence(command.summary)));
    text += command.description.empty() ? "" : ".PP\n" + paragraphs(command.description);
    text += aliases_paragraph(command) + flag_entries(*child);
    text += command.examples.empty() ? "" : ".PP\n" + literal_block(command.examples);
    text += command_entries(*child, name + " ");
  }
  return text;
}

// Returns true if a top-level command has its own man page. Commands without flags have none.
bool has_page(const cli::Command& program) { return !program.subtree_flags().empty(); }

// Returns the list of top-level commands for the page graftd(1). Their own pages have the details.
std::string program_entries(const cli::Command& graftd) {
  std::string text;
  for (const cli::Command* child : graftd.commands()) {
    const cli::CommandSpec& program = child->spec();
    text += fmt::format(".TP\n\\fB{}\\fR {}\n{}",
                        escape_roff(program.name),
                        escape_roff(program.operands),
                        paragraphs(to_sentence(program.summary)));
  }
  return text;
}

std::string see_also_entries(const cli::Command& graftd, const std::string& page) {
  std::vector<std::string> references;
  for (const std::string& name : man_page_names(graftd)) {
    if (name != page) {
      references.push_back(fmt::format(".BR {} (1)", escape_roff(name)));
    }
  }
  return fmt::format("{}\n", fmt::join(references, ",\n"));
}

}  // namespace

std::vector<std::string> man_page_names(const cli::Command& graftd) {
  std::vector<std::string> names = {"graftd"};
  for (const cli::Command* program : graftd.commands()) {
    if (has_page(*program)) {
      names.push_back("graftd-" + program->name());
    }
  }
  return names;
}

std::string render_man_page(const cli::Command& graftd,
                            const cli::Command& program,
                            const std::string& date) {
  const cli::CommandSpec& spec = program.spec();
  const bool is_root = &program == &graftd;
  const std::string page = is_root ? "graftd" : "graftd-" + spec.name;
  std::string text =
      ".TH \"" + to_upper(page) + "\" 1 \"" + date + "\" \"graftd " GRAFTD_VERSION "\"\n";
  text +=
      fmt::format("{}{} \\- {}\n", heading("name"), escape_roff(page), escape_roff(spec.summary));
  text += heading("synopsis") + paragraphs(fmt::format("`{}`", cli::usage_line(program)));
  text += spec.description.empty() ? "" : heading("description") + paragraphs(spec.description);
  if (!program.commands().empty()) {
    text +=
        heading("commands") + (is_root ? program_entries(program) : command_entries(program, ""));
  }
  text += program.own_flags().empty() ? "" : heading("options") + flag_entries(program);
  for (const cli::HelpSection& section : spec.sections) {
    text += heading(section.title) + paragraphs(to_sentence(section.text));
  }
  text += spec.examples.empty() ? "" : heading("examples") + literal_block(spec.examples);
  return text + heading("see also") + see_also_entries(graftd, page);
}

const cli::Command* find_program_for_page(const cli::Command& graftd, const std::string& page) {
  constexpr std::string_view prefix = "graftd-";
  if (page == graftd.name()) {
    return &graftd;
  }
  const cli::Command* program =
      graftd.find_command(page.starts_with(prefix) ? page.substr(prefix.size()) : page);
  return program != nullptr && has_page(*program) ? program : nullptr;
}

std::string man_page_date() {
  const std::optional<std::string> epoch = cli::process_environment("SOURCE_DATE_EPOCH");
  return format_date(epoch ? parse_number<std::time_t>(*epoch).value_or(0) : std::time(nullptr));
}

}  // namespace graftd::help
