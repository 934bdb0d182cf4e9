#include "viz/server/ui_commands.hpp"

#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace graftd::viz::server {

namespace {

namespace json = boost::json;

constexpr std::size_t argument_bytes_max = 128;

// Rejects arguments that are empty, too long, or would be parsed as a flag.
bool is_safe_argument(std::string_view argument) {
  return !argument.empty() && argument.size() <= argument_bytes_max && !argument.starts_with('-');
}

// `graftd chaos` takes a word with a colon for an address, and "local" for this machine's kernel.
bool is_node_name(std::string_view name) {
  return is_safe_argument(name) && !name.contains(':') && name != "local";
}

// The faults have fixed IDs, so that a second click replaces the first instead of adding to it.
std::expected<CommandLine, http::Response> make_node_command(const std::string& action,
                                                             const json::object& request) {
  const std::string node(get_string(request, "node"));
  if (!is_node_name(node)) {
    return std::unexpected(http::bad_request(action + " requires the name of a member as node"));
  }
  if (action == "delay") {
    const std::string time(get_string(request, "time"));
    if (!is_safe_argument(time)) {
      return std::unexpected(http::bad_request("delay requires a duration as time, such as 200ms"));
    }
    return CommandLine{"chaos", "delay", time, "-on", node, "-id", "delay"};
  }
  if (action == "isolate") {
    return CommandLine{"chaos", "isolate", node, "-id", "isolate"};
  }
  if (action == "clear" && request.contains("id")) {
    const std::string id(get_string(request, "id"));
    if (!is_safe_argument(id)) {
      return std::unexpected(
          http::bad_request("id must be the ID of a fault; omit it to end all faults of the node"));
    }
    return CommandLine{"chaos", "clear", "-on", node, id};
  }
  if (action == "clear") {
    return CommandLine{"chaos", "clear", "-on", node};
  }
  return CommandLine{"chaos", action, node};
}

std::expected<CommandLine, http::Response> make_split_command(const json::object& request) {
  std::vector<std::string> names;
  if (const json::array* nodes = find_array(request, "nodes")) {
    for (const json::value& node : *nodes) {
      names.push_back(scalar_to_string(&node));
    }
  }
  if (names.empty() || !std::ranges::all_of(names, is_node_name)) {
    return std::unexpected(
        http::bad_request("split requires the names of the members of one side as nodes"));
  }
  return CommandLine{"chaos", "split", fmt::to_string(fmt::join(names, ",")), "-id", "split"};
}

}  // namespace

std::expected<CommandLine, http::Response> parse_ui_command(std::string_view body, bool is_demo) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(body, &storage);
  if (!value || !value->is_object()) {
    return std::unexpected(http::bad_request(
        R"(a command must be a JSON object, such as {"action":"pause","node":"node0"})"));
  }
  const json::object& request = value->get_object();
  const std::string action(get_string(request, "action"));
  if (action == "heal") {
    return CommandLine{"chaos", "clear", "-on", "cluster"};
  }
  if (action == "split") {
    return make_split_command(request);
  }
  if (action == "restart" && !is_demo) {
    return std::unexpected(
        http::bad_request("this vizor does not belong to a demo, so it cannot start nodes"));
  }
  constexpr std::array node_actions = {
      "kill", "restart", "pause", "resume", "isolate", "delay", "clear"};
  if (!std::ranges::contains(node_actions, action)) {
    return std::unexpected(http::bad_request(
        fmt::format("action must be one of {}, split, heal", fmt::join(node_actions, ", "))));
  }
  return make_node_command(action, request);
}

std::string to_json(const CommandResult& result) {
  return json::serialize(json::object{{"command", string_value(result.command)},
                                      {"exit", result.exit_code},
                                      {"output", string_value(result.output)}});
}

}  // namespace graftd::viz::server
