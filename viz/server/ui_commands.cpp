#include "viz/server/ui_commands.hpp"

#include "core/host_port.hpp"
#include "viz/json_value.hpp"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace graftd::viz {

namespace {

namespace json = boost::json;

// What a page writes is typed by a person.
constexpr std::size_t value_bytes_max = 4096;
constexpr std::string_view how_to_name =
    "addresses in events are not trusted, so start vizor with -nodes HOST:PORT,...";
constexpr std::array on_a_node = {"kill", "pause", "resume", "isolate", "cut", "delay", "clear"};

// Where it takes requests. Events tell it, and anybody may send events: so it is read and written
// anew, and counts only when somebody vouches for it.
std::optional<std::string> address_of(const NodeState& node, const CommandedNodes& nodes) {
  const auto read = read_endpoint(node.http);
  const HostPort* address = std::get_if<HostPort>(&read);
  return address == nullptr || !nodes.have(to_string(*address))
             ? std::nullopt
             : std::optional(to_string(*address));
}

// A word that would be a flag is not what was typed.
bool is_plain(std::string_view word) {
  return !word.empty() && word.size() <= value_bytes_max && !word.starts_with('-');
}

// The user's own list, or else the nodes of the view that are vouched for.
std::string endpoints_for(const View& view, const CommandedNodes& nodes) {
  std::string endpoints;
  const auto add = [&endpoints](const std::string& address) {
    endpoints += (endpoints.empty() ? "" : ",") + address;
  };
  std::ranges::for_each(nodes.named, add);
  if (!nodes.named.empty()) {
    return endpoints;
  }
  for (const auto& [name, node] : view.nodes()) {
    if (const std::optional<std::string> address = address_of(node, nodes)) {
      add(*address);
    }
  }
  return endpoints;
}

CommandOrRefusal write_line(const json::object& wish,
                            const View& view,
                            const CommandedNodes& nodes) {
  const std::string_view key = text_of(wish, "key");
  const std::string_view value = text_of(wish, "value");
  if (key.empty() || key.size() > value_bytes_max || value.size() > value_bytes_max) {
    return bad_request("put requires a key and a value of at most 4096 bytes");
  }
  if (value == "-") {
    return bad_request("the value - means standard input, which the web UI cannot use");
  }
  std::string endpoints = endpoints_for(view, nodes);
  if (endpoints.empty()) {
    return bad_request("no node is available for writes; " + std::string(how_to_name));
  }
  // The client reads @x as the file x, and @@x as the text @x.
  const std::string escape = value.starts_with('@') ? "@" : "";
  CommandLine line{"client", "-endpoints", std::move(endpoints), "put"};
  if (key.starts_with('-') || value.starts_with('-')) {
    line.emplace_back("--");  // what follows are no flags
  }
  line.emplace_back(key);
  line.push_back(escape + std::string(value));
  return line;
}

CommandOrRefusal fault_line(const std::string& verb,
                            const json::object& wish,
                            const View& view,
                            const CommandedNodes& nodes) {
  const auto node = view.nodes().find(std::string(text_of(wish, "node")));
  const std::optional<std::string> address =
      node == view.nodes().end() ? std::nullopt : address_of(node->second, nodes);
  if (!address) {
    return bad_request("vizor has no verified client address for that node; " +
                       std::string(how_to_name));
  }
  CommandLine line{"chaos", verb};
  if (verb == "cut") {
    const std::string peer(text_of(wish, "peer"));
    if (!view.nodes().contains(peer) || !is_plain(peer) || peer == node->first) {
      return bad_request("cut requires the name of another node as peer");
    }
    line = {"chaos", "partition", peer};
  } else if (verb == "delay") {
    const std::string_view time = text_of(wish, "time");
    if (!is_plain(time)) {
      return bad_request("delay requires a duration as time, such as 200ms");
    }
    line.emplace_back(time);
  }
  line.insert(line.end(), {"-on", "node:" + *address});
  return line;
}

}  // namespace

bool CommandedNodes::have(const std::string& address) const {
  return std::ranges::find(named, address) != named.end() || (vouch && vouch(address));
}

CommandOrRefusal read_page_command(std::string_view body,
                                   const View& view,
                                   const CommandedNodes& nodes) {
  json::monotonic_resource storage;
  const std::optional<json::value> value = parse_json(body, &storage);
  if (!value || !value->is_object()) {
    return bad_request(
        R"(a command must be a JSON object, such as {"action":"pause","node":"node0"})");
  }
  const json::object& wish = value->get_object();
  const std::string verb(text_of(wish, "action"));
  if (verb == "put") {
    return write_line(wish, view, nodes);
  }
  if (std::ranges::find(on_a_node, verb) == on_a_node.end()) {
    return bad_request(
        "action must be one of put, kill, pause, resume, isolate, cut, delay, clear");
  }
  return fault_line(verb, wish, view, nodes);
}

std::string to_json(const CommandOutcome& outcome) {
  return json::serialize(json::object{{"command", string_value(outcome.command)},
                                      {"exit", outcome.exit},
                                      {"output", string_value(outcome.said)}});
}

}  // namespace graftd::viz
