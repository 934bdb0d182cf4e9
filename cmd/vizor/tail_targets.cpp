#include "cmd/vizor/tail_targets.hpp"

#include "cmd/cli/usage_error.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <utility>

namespace graftd::vizor {
namespace {

constexpr const char* standard_input = "-";

viz::sources::TailTarget parse_target(const std::string& value) {
  // An '=' after the first slash is part of the path, not the separator in NODE=FILE.
  const std::size_t equals = value.find('=');
  if (equals != std::string::npos && equals < value.find('/')) {
    viz::sources::TailTarget target{.path = value.substr(equals + 1),
                                    .node = value.substr(0, equals)};
    if (target.path.empty() || target.node.empty()) {
      throw cli::UsageError(
          fmt::format("-tail: \"{}\" is incomplete; use NODE=FILE or FILE", value));
    }
    return target;
  }
  if (value.empty()) {
    throw cli::UsageError("-tail: specify a file, or - for standard input");
  }
  const std::string name = std::filesystem::path(value).stem().string();
  return {.path = value, .node = value == standard_input ? "stdin" : name};
}

}  // namespace

std::vector<viz::sources::TailTarget> parse_tail_targets(const std::vector<std::string>& values) {
  if (values.size() > viz::sources::TailCollector::files_max) {
    throw cli::UsageError(fmt::format("-tail: vizor can follow at most {} files",
                                      viz::sources::TailCollector::files_max));
  }
  std::vector<viz::sources::TailTarget> targets;
  for (const std::string& value : values) {
    viz::sources::TailTarget target = parse_target(value);
    if (std::ranges::find(targets, target.path, &viz::sources::TailTarget::path) != targets.end()) {
      throw cli::UsageError(fmt::format("-tail: {} is given twice", target.path));
    }
    const auto other = std::ranges::find(targets, target.node, &viz::sources::TailTarget::node);
    if (other != targets.end()) {
      throw cli::UsageError(fmt::format(
          "-tail: {} and {} would both be node \"{}\"; name them: -tail n1={} -tail n2={}",
          other->path,
          target.path,
          target.node,
          other->path,
          target.path));
    }
    targets.push_back(std::move(target));
  }
  return targets;
}

}  // namespace graftd::vizor
