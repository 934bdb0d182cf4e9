#include "cmd/cli/env_typos.hpp"

#include "cmd/cli/arguments.hpp"
#include "cmd/spelling.hpp"
#include "cmd/subcommands.hpp"
#include "cmd/suggest_flag.hpp"

#include <algorithm>
#include <unistd.h>

namespace graftd {
namespace {

// Those of `graftd chaos` have its name in them.
void add_twins(const Manual& manual, const std::string& prefix, std::vector<std::string>& twins) {
  for (const FlagText& flag : manual.flags) {
    twins.push_back(environment_twin(prefix + flag.name));
  }
  for (const Manual& command : manual.commands) {
    add_twins(command, prefix, twins);
  }
}

std::vector<std::string> twins_of(const Manual& program) {
  std::vector<std::string> twins;
  add_twins(program, program.name == "chaos" ? "chaos-" : "", twins);
  return twins;
}

bool is_given(const std::vector<std::string>& arguments, const std::string& twin) {
  return std::ranges::any_of(arguments, [&](const std::string& argument) {
    const std::string flag = is_flag(argument) ? flag_name(argument) : "";
    return environment_twin(flag) == twin || environment_twin("chaos-" + flag) == twin;
  });
}

std::vector<std::string> variables_with_value() {
  std::vector<std::string> found;
  for (char** one = environ; one != nullptr && *one != nullptr; ++one) {
    const std::string text = *one;
    const std::size_t equals = std::min(text.find('='), text.size());
    const std::string value = text.substr(std::min(equals + 1, text.size()));
    if (!value.empty() && !is_address_of_service(value)) {
      found.push_back(text.substr(0, equals));
    }
  }
  return found;
}

}  // namespace

std::string misspelt_variable(const Manual& program,
                              const std::function<Manual()>& graftd,
                              const std::vector<std::string>& arguments,
                              const std::vector<std::string>& names) {
  constexpr std::string_view prefix = "GRAFTD_";
  const std::vector<std::string> twins = twins_of(program);
  std::vector<std::string> ends;  // of the twins: the prefix is no part of what may be misspelt
  for (const std::string& twin : twins) {
    ends.push_back(twin.substr(prefix.size()));
  }
  const auto has = [](const std::vector<std::string>& all, const std::string& one) {
    return std::ranges::find(all, one) != all.end();
  };
  for (const std::string& name : names) {
    if (!name.starts_with(prefix) || has(twins, name)) {
      continue;
    }
    const std::string near = nearest(name.substr(prefix.size()), ends);
    const std::string meant = std::string(prefix) + near;
    if (!near.empty() && !has(names, meant) && !is_given(arguments, meant) &&
        std::ranges::none_of(graftd().commands,
                             [&](const Manual& other) { return has(twins_of(other), name); })) {
      return name + " is set but not recognized; did you mean " + meant + "?";
    }
  }
  return "";
}

std::string misspelt_variable(const Manual& program,
                              const std::function<Manual()>& graftd,
                              const std::vector<std::string>& arguments) {
  return misspelt_variable(program, graftd, arguments, variables_with_value());
}

}  // namespace graftd
