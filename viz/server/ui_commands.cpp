#include "viz/server/ui_commands.hpp"

#include "core/host_port.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace graftd::viz::server {

namespace {

namespace json = boost::json;

constexpr std::size_t argument_bytes_max = 128;
constexpr std::string_view nodes_flag_hint =
    "addresses in events are not trusted, so start vizor with -nodes HOST:PORT,...";
constexpr std::array node_actions = {"kill", "pause", "resume", "isolate", "cut", "delay", "clear"};

// Returns the node's client address if `targets` allows it, otherwise nullopt. The address comes
// from untrusted events, so it is parsed and formatted again instead of being passed through.
std::optional<std::string> verified_address(const eventlog::NodeState& node,
                                            const CommandTargets& targets) {
  const auto parsed = parse_endpoint(node.http_address);
  const HostPort* address = std::get_if<HostPort>(&parsed);
  return address == nullptr || !targets.allows(to_string(*address))
             ? std::nullopt
             : std::optional(to_string(*address));
}

// Rejects arguments that are empty, too long, or would be parsed as a flag.
bool is_safe_argument(std::string_view argument) {
  return !argument.empty() && argument.size() <= argument_bytes_max && !argument.starts_with('-');
}

CommandOrError make_fault_command(const std::string& action,
                                  const json::object& request,
                                  const eventlog::ClusterView& view,
                                  const CommandTargets& targets) {
  const auto node = view.nodes().find(std::string(get_string(request, "node")));
  const std::optional<std::string> address =
      node == view.nodes().end() ? std::nullopt : verified_address(node->second, targets);
  if (!address) {
    return http::bad_request("vizor has no verified client address for that node; " +
                             std::string(nodes_flag_hint));
  }
  CommandLine line{"chaos", action};
  if (action == "cut") {
    const std::string peer(get_string(request, "peer"));
    if (!view.nodes().contains(peer) || !is_safe_argument(peer) || peer == node->first) {
      return http::bad_request("cut requires the name of another node as peer");
    }
    line = {"chaos", "partition", peer};
  } else if (action == "delay") {
    const std::string_view duration = get_string(request, "time");
    if (!is_safe_argument(duration)) {
      return http::bad_request("delay requires a duration as time, such as 200ms");
    }
    line.emplace_back(duration);
  }
  line.insert(line.end(), {"-on", "node:" + *address});
  return line;
}

}  // namespace

bool CommandTargets::allows(const std::string& address) const {
  return std::ranges::find(configured, address) != configured.end() || (verify && verify(address));
}

CommandOrError parse_ui_command(std::string_view body,
                                const eventlog::ClusterView& view,
                                const CommandTargets& targets) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(body, &storage);
  if (!value || !value->is_object()) {
    return http::bad_request(
        R"(a command must be a JSON object, such as {"action":"pause","node":"node0"})");
  }
  const json::object& request = value->get_object();
  const std::string action(get_string(request, "action"));
  if (std::ranges::find(node_actions, action) == node_actions.end()) {
    return http::bad_request(
        "action must be one of kill, pause, resume, isolate, cut, delay, clear");
  }
  return make_fault_command(action, request, view, targets);
}

std::string to_json(const CommandResult& result) {
  return json::serialize(json::object{{"command", string_value(result.command)},
                                      {"exit", result.exit_code},
                                      {"output", string_value(result.output)}});
}

}  // namespace graftd::viz::server
