#include "cmd/chaos/host.hpp"

#include "cmd/cli/terminal/quoting.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

namespace graftd::chaos {

std::string to_shell(const Command& command) {
  const auto quote = [](const std::string& arg) { return cli::shell_quote(arg); };
  const std::string text =
      fmt::to_string(fmt::join(command.argv | std::views::transform(quote), " "));
  return command.input.empty() ? text : fmt::format("{} <<'END'\n{}END", text, command.input);
}

}  // namespace graftd::chaos
