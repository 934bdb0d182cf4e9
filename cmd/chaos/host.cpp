#include "cmd/chaos/host.hpp"

#include "cmd/cli/quoting.hpp"

namespace graftd::chaos {

std::string to_shell(const Command& command) {
  std::string text;
  for (const std::string& word : command.words) {
    text += (text.empty() ? "" : " ") + for_shell(word);
  }
  return command.input.empty() ? text : text + " <<'END'\n" + command.input + "END";
}

}  // namespace graftd::chaos
