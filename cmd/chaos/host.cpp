#include "cmd/chaos/host.hpp"

#include "cmd/cli/terminal/quoting.hpp"

#include <fmt/format.h>

namespace graftd::chaos {

std::string to_shell(const Command& command) {
  std::string text;
  for (const std::string& arg : command.argv) {
    text += (text.empty() ? "" : " ") + cli::shell_quote(arg);
  }
  return command.input.empty() ? text : fmt::format("{} <<'END'\n{}END", text, command.input);
}

}  // namespace graftd::chaos
