#pragma once

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/command_spec.hpp"

#include <map>
#include <sstream>
#include <string>
#include <vector>

// Helpers that run a command line on a part of graftd's command tree.
namespace graftd {

using Variables = std::map<std::string, std::string>;
using DeclareCommands = std::function<void(CliCommand& graftd)>;

// Runs `words`, followed by `more`, and returns the exit code. All output goes to `out`.
inline int run_words(const DeclareCommands& declare,
                     std::vector<std::string> words,
                     const std::vector<std::string>& more,
                     std::ostream& out,
                     const Variables& variables = {}) {
  const Environment environment = [&](const std::string& name) {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional(found->second);
  };
  words.insert(words.end(), more.begin(), more.end());
  std::istringstream in;
  return run_command(declare, words, environment, {.in = in, .out = out, .err = out});
}

// Runs `words` and returns the output.
inline std::string output_of(const DeclareCommands& declare,
                             const std::vector<std::string>& words) {
  std::ostringstream out;
  run_words(declare, words, {}, out);
  return out.str();
}

// Returns the options with which `graftd PROGRAM ARGUMENTS...` would run. `declare` takes the root
// of the tree and an OptionsHandler<Options>. Throws BadUsage.
template <class Options, class Declare>
Options parsed_options(Declare declare,
                       const std::string& program,
                       const std::vector<std::string>& arguments,
                       const Variables& variables = {}) {
  std::optional<Options> result;
  const auto keep = [&](const Options& options, const Invocation&) {
    result = options;
    return 0;
  };
  std::ostringstream out;
  run_words(
      [&](CliCommand& graftd) { declare(graftd, keep); }, {program}, arguments, out, variables);
  return result.value();
}

}  // namespace graftd
