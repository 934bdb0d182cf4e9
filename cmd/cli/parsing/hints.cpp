#include "cmd/cli/parsing/hints.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "core/text/ascii.hpp"

#include <boost/algorithm/string/trim.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <string_view>

namespace graftd::cli {
namespace {

// Returns the descendant whose name or alias is nearest to `word`, or null. Ties go to the
// descendant that is closest to `command`.
const Command* similar_command(const Command& command, const std::string& word) {
  std::vector<const Command*> descendants = command.commands();
  std::vector<std::string> names;
  for (std::size_t i = 0; i < descendants.size(); ++i) {
    const Command& descendant = *descendants[i];
    const std::vector<const Command*> children = descendant.commands();
    descendants.insert(descendants.end(), children.begin(), children.end());
    std::ranges::copy(descendant.names(), std::back_inserter(names));
  }
  const std::string name = nearest_name(word, names);
  const auto found = std::ranges::find_if(descendants, [&](const Command* candidate) {
    return std::ranges::contains(candidate->names(), name);
  });
  return found == descendants.end() ? nullptr : *found;
}

// Returns "put, get and del".
std::string command_names(const Command& command, const std::string& conjunction) {
  const auto names =
      command.commands() | std::views::transform(&Command::name) | std::ranges::to<std::vector>();
  if (names.size() < 2) {
    return fmt::to_string(fmt::join(names, ""));
  }
  return fmt::format(
      "{} {} {}", fmt::join(names.begin(), names.end() - 1, ", "), conjunction, names.back());
}

// Returns the number of insertions, deletions, substitutions and transpositions of adjacent letters
// that turn one word into the other (the optimal string alignment distance).
std::size_t edit_distance(const std::string& from, const std::string& to) {
  std::vector<std::vector<std::size_t>> cost(from.size() + 1,
                                             std::vector<std::size_t>(to.size() + 1));
  for (std::size_t i = 0; i <= from.size(); ++i) {
    for (std::size_t j = 0; j <= to.size(); ++j) {
      if (i == 0 || j == 0) {
        cost[i][j] = i + j;
        continue;
      }
      const std::size_t substitution_cost = from[i - 1] == to[j - 1] ? 0 : 1;
      cost[i][j] = std::min(
          {cost[i - 1][j] + 1, cost[i][j - 1] + 1, cost[i - 1][j - 1] + substitution_cost});
      if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) {
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
      }
    }
  }
  return cost[from.size()][to.size()];
}

}  // namespace

std::string nearest_name(const std::string& word, const std::vector<std::string>& names) {
  std::size_t limit = 3;
  if (word.size() < 3) {
    limit = 1;
  } else if (word.size() < 6) {
    limit = 2;
  }
  std::string best;
  for (const std::string& name : names) {
    if (const std::size_t distance = edit_distance(word, name); distance < limit) {
      limit = distance;
      best = name;
    }
  }
  return best;
}

std::string unknown_command_message(const Command& command, const std::string& word) {
  const std::string error = fmt::format("unknown command \"{}\"; ", word);
  if (const Command* similar = similar_command(command, to_lower(word))) {
    return fmt::format("{}did you mean `{}`?", error, similar->full_name());
  }
  return fmt::format("{}the commands are {}", error, command_names(command, "and"));
}

std::string missing_command_message(const Command& command) {
  return "missing command; use one of: " + command_names(command, "or");
}

std::string similar_flag(const Command& command, const std::string& name) {
  constexpr std::array<std::string_view, 6> dangerous = {
      "all", "allow-chaos", "chaos", "remove-unreachable-after", "force", "force-new-cluster"};
  std::vector<std::string> names;
  for (const auto& flags : {command.listed_flags(), command.program().subtree_flags()}) {
    for (const Flag* flag : flags) {
      names.push_back(flag->name());
    }
  }
  const std::string nearest = nearest_name(name, names);
  return nearest == name || !std::ranges::contains(dangerous, nearest) ? nearest : "";
}

std::string unknown_flag_message(const Command& command, const std::string& argument) {
  const std::string typed = argument.substr(0, argument.find('='));
  const std::string name = boost::trim_left_copy_if(typed, is_char_of("-"));
  const std::string error = fmt::format("unknown flag {}; ", typed);
  if (command.parent() == nullptr && !command.commands().empty()) {
    return error + "flags follow the command, as in `graftd node -id node0 ~/node0`";
  }
  const std::string similar = similar_flag(command, name);
  return error + (similar.empty() ? "if it is not a flag, write -- before it"
                                  : fmt::format("did you mean -{}?", similar));
}

void reject_misspelled_variables(const Command& command,
                                 const std::vector<std::string>& variables) {
  const Command& program = command.program();
  const Command& root = program.parent() == nullptr ? program : *program.parent();
  const std::vector<const Flag*> flags = program.subtree_flags();
  // The common prefix must not count toward the length of a name, which limits the typos.
  std::vector<std::string> suffixes;
  for (const Flag* flag : flags) {
    if (!flag->env_var().empty()) {
      suffixes.push_back(flag->env_var().substr(default_env_prefix.size()));
    }
  }
  for (const std::string& variable : variables) {
    if (!variable.starts_with(default_env_prefix) ||
        std::ranges::contains(program_variable::all, variable) ||
        std::ranges::contains(root.subtree_flags(), variable, &Flag::env_var)) {
      continue;
    }
    const std::string suffix = nearest_name(variable.substr(default_env_prefix.size()), suffixes);
    const std::string suggestion = std::string(default_env_prefix) + suffix;
    const auto is_set = [&](const Flag* flag) {
      return flag->env_var() == suggestion && flag->is_set();
    };
    if (!suffix.empty() && !std::ranges::contains(variables, suggestion) &&
        std::ranges::none_of(flags, is_set)) {
      throw UsageError(
          fmt::format("{} is set but not recognized; did you mean {}?", variable, suggestion));
    }
  }
}

}  // namespace graftd::cli
