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

// Keys and values in the web UI are typed by hand, so a small limit is enough.
constexpr std::size_t value_bytes_max = 4096;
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
  return !argument.empty() && argument.size() <= value_bytes_max && !argument.starts_with('-');
}

// Returns the value for -endpoints: the configured addresses or, if there are none, the verified
// addresses of the nodes in `view`.
std::string join_endpoints(const eventlog::ClusterView& view, const CommandTargets& targets) {
  std::string endpoints;
  const auto add = [&endpoints](const std::string& address) {
    endpoints += (endpoints.empty() ? "" : ",") + address;
  };
  std::ranges::for_each(targets.configured, add);
  if (!targets.configured.empty()) {
    return endpoints;
  }
  for (const auto& [name, node] : view.nodes()) {
    if (const std::optional<std::string> address = verified_address(node, targets)) {
      add(*address);
    }
  }
  return endpoints;
}

CommandOrError make_put_command(const json::object& request,
                                const eventlog::ClusterView& view,
                                const CommandTargets& targets) {
  const std::string_view key = get_string(request, "key");
  const std::string_view value = get_string(request, "value");
  if (key.empty() || key.size() > value_bytes_max || value.size() > value_bytes_max) {
    return http::bad_request("put requires a key and a value of at most 4096 bytes");
  }
  if (value == "-") {
    return http::bad_request("the value - means standard input, which the web UI cannot use");
  }
  std::string endpoints = join_endpoints(view, targets);
  if (endpoints.empty()) {
    return http::bad_request("no node is available for writes; " + std::string(nodes_flag_hint));
  }
  // `graftd client` reads the value @x from the file x, and treats @@x as the literal text @x.
  const std::string escape = value.starts_with('@') ? "@" : "";
  CommandLine line{"client", "-endpoints", std::move(endpoints), "put"};
  if (key.starts_with('-') || value.starts_with('-')) {
    line.emplace_back("--");  // The remaining arguments are not flags.
  }
  line.emplace_back(key);
  line.push_back(escape + std::string(value));
  return line;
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
  if (action == "put") {
    return make_put_command(request, view, targets);
  }
  if (std::ranges::find(node_actions, action) == node_actions.end()) {
    return http::bad_request(
        "action must be one of put, kill, pause, resume, isolate, cut, delay, clear");
  }
  return make_fault_command(action, request, view, targets);
}

std::string to_json(const CommandResult& result) {
  return json::serialize(json::object{{"command", string_value(result.command)},
                                      {"exit", result.exit_code},
                                      {"output", string_value(result.output)}});
}

}  // namespace graftd::viz::server
