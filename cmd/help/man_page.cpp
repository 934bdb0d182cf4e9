#include "cmd/help/man_page.hpp"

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

std::string flag_entries(const std::vector<FlagText>& flags) {
  std::string text;
  for (const FlagText& flag : flags) {
    text += ".TP\n\\fB\\-" + escaped(flag.name) + "\\fR";
    if (!flag.value.empty()) {
      const std::string value = "\\fI" + escaped(flag.value) + "\\fR";
      text += flag.value_optional ? "[=" + value + "]" : " " + value;
    }
    text += "\n" + paragraphs(flag.what);
  }
  return text;
}

std::string literal(const std::string& lines) {
  return ".RS 4\n.nf\n" + as_text(escaped(lines)) + ".fi\n.RE\n";
}

std::string also_called(const Manual& command) {
  std::string names;
  for (const std::string& alias : command.aliases) {
    names += (names.empty() ? "" : ", ") + alias;
  }
  return names.empty() ? "" : ".PP\nAliases: " + escaped(names) + ".\n";
}

// What has commands of its own is followed by them.
std::string command_entries(const Manual& manual, const std::string& before) {
  std::string text;
  for (const Manual& command : manual.commands) {
    const std::string name = before + command.name;
    const std::string operands = command.operands.empty() ? "" : " " + escaped(command.operands);
    text += ".SS " + escaped(name) + operands + "\n" + paragraphs(sentence(command.summary));
    text += command.text.empty() ? "" : ".PP\n" + paragraphs(command.text);
    text += also_called(command) + flag_entries(command.flags);
    text += command.examples.empty() ? "" : ".PP\n" + literal(command.examples);
    text += command_entries(command, name + " ");
  }
  return text;
}

// What has no flags needs no page.
bool has_page(const Manual& program) {
  return !program.flags.empty() || std::ranges::any_of(program.commands, has_page);
}

// On the page of graftd itself: the others say the rest.
std::string program_entries(const Manual& graftd) {
  std::string text;
  for (const Manual& program : graftd.commands) {
    text += ".TP\n\\fB" + escaped(program.name) + "\\fR " + escaped(program.operands) + "\n" +
            paragraphs(sentence(program.summary));
  }
  return text;
}

std::string references(const Manual& graftd, const std::string& page) {
  std::string text;
  const auto refer = [&](const std::string& name) {
    if (name != page) {
      text += (text.empty() ? "" : ",\n") + (".BR " + escaped(name)) + " (1)";
    }
  };
  refer("graftd");
  for (const Manual& program : graftd.commands) {
    if (has_page(program)) {
      refer("graftd-" + program.name);
    }
  }
  return text + "\n";
}

}  // namespace

std::string man_page(const Manual& graftd, const Manual& program, const std::string& date) {
  const bool whole = &program == &graftd;
  const std::string page = whole ? "graftd" : "graftd-" + program.name;
  const auto path = whole ? std::vector{&graftd} : std::vector{&graftd, &program};
  std::string text =
      ".TH \"" + upper(page) + "\" 1 \"" + date + "\" \"graftd " GRAFTD_VERSION "\"\n";
  text += heading("name") + escaped(page) + " \\- " + escaped(program.summary) + "\n";
  text += heading("synopsis") + paragraphs("`" + usage_of(path) + "`");
  text += program.text.empty() ? "" : heading("description") + paragraphs(program.text);
  if (!program.commands.empty()) {
    text += heading("commands") + (whole ? program_entries(program) : command_entries(program, ""));
  }
  text += program.flags.empty() ? "" : heading("options") + flag_entries(program.flags);
  for (const Note& note : program.notes) {
    text += heading(note.title) + paragraphs(sentence(note.text));
  }
  text += program.examples.empty() ? "" : heading("examples") + literal(program.examples);
  return text + heading("see also") + references(graftd, page);
}

const Manual* program_of_page(const Manual& graftd, const std::string& page) {
  constexpr std::string_view prefix = "graftd-";
  if (page == graftd.name) {
    return &graftd;
  }
  const Manual* program =
      find_command(graftd, page.starts_with(prefix) ? page.substr(prefix.size()) : page);
  return program != nullptr && has_page(*program) ? program : nullptr;
}

std::string date_of_pages() {
  const char* epoch = std::getenv("SOURCE_DATE_EPOCH");
  return format_date(epoch == nullptr ? std::time(nullptr) : std::atoll(epoch));
}

}  // namespace graftd
