#include "cmd/chaos/node_faults.hpp"

#include "cmd/chaos/event.hpp"
#include "cmd/chaos/node_clients.hpp"
#include "cmd/chaos/node_links.hpp"
#include "cmd/cli/cluster/credentials.hpp"
#include "net/encoding/json_value.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>

namespace graftd::chaos {
namespace {

using Part = NodeFaultRequest::Part;

// ---- Requests ----

std::string rule_url(const Node& node, const std::string& path) {
  const char* scheme = cli::process_credentials().certificates ? "https://" : "http://";
  return scheme + graftd::to_string(node.address) + path;
}

// Returns the node's response, whatever its status. Throws Error if there is none.
HttpResponse call_node(Host& host,
                       const Node& node,
                       const std::string& method,
                       const std::string& path,
                       const std::string& body = "") {
  // A paused node would execute the request when it resumes, long after this command has failed.
  if (node.is_paused()) {
    throw Error(
        ExitCode::conflict,
        fmt::format("{} is paused, so it takes no requests until you resume it", node.name));
  }
  HttpResponse response =
      host.send_http({.method = method, .address = node.address, .target = path, .body = body});
  if (response.status == 0) {
    throw Error(ExitCode::not_found,
                fmt::format("cannot reach a node at {}: {}; use the node's name or client address",
                            graftd::to_string(node.address),
                            response.body));
  }
  if (response.served_by.empty()) {
    throw Error(ExitCode::not_found,
                fmt::format("the server at {} is not a graftd node: a proxy or another server "
                            "responded with HTTP {}; use the node's name or client address",
                            graftd::to_string(node.address),
                            response.status));
  }
  return response;
}

ExitCode exit_code_for(unsigned status) {
  switch (status) {
    case 400:
      return ExitCode::usage;
    case 401:
    case 403:
      return ExitCode::no_privilege;
    case 404:
      return ExitCode::not_found;
    case 409:
    case 429:
      return ExitCode::conflict;
    default:
      return ExitCode::rolled_back;
  }
}

void require_success(const HttpResponse& response) {
  if (response.status / 100 != 2) {
    throw Error(exit_code_for(response.status),
                fmt::format("{}: {}", response.served_by, error_message(response)));
  }
}

void remove_rule(Host& host, const Node& node, const std::string& path) {
  const HttpResponse response = call_node(host, node, "DELETE", path);
  if (response.status != 404) {  // The rule may have expired.
    require_success(response);
  }
}

// ---- Injection ----

// Removes the rules of the fault `id` from `node`, except those in `kept`.
void remove_rules_except(Host& host,
                         const Node& node,
                         const std::string& id,
                         const std::vector<Rule>& kept) {
  for (const ActiveNodeFault& fault : list_on_node(host, node)) {
    for (const std::string& path : fault.rule_paths) {
      if (fault.id == id && !std::ranges::contains(kept, path, &Rule::path)) {
        remove_rule(host, node, path);
      }
    }
  }
}

// Tries every part, and returns the errors.
std::vector<std::string> remove_parts(Host& host,
                                      const std::string& id,
                                      std::span<const Part> parts) {
  std::vector<std::string> errors;
  for (const Part& part : parts) {
    try {
      remove_rules_except(host, part.node, id, {});
    } catch (const Error& error) {
      errors.emplace_back(error.what());
    }
  }
  return errors;
}

void remove_or_throw(Host& host,
                     const std::string& id,
                     std::span<const Part> parts,
                     const std::string& reason) {
  const std::vector<std::string> errors = remove_parts(host, id, parts);
  if (!errors.empty()) {
    throw Error(ExitCode::undo_failed,
                fmt::format("{}, and the fault could not be removed from every node ({}); run "
                            "`graftd chaos clear {}`",
                            reason,
                            fmt::join(errors, "; "),
                            id));
  }
}

void install_parts(Host& host, const std::string& id, std::span<const Part> parts) {
  std::size_t changed_nodes = 0;
  try {
    for (std::size_t n = 0; n < parts.size(); ++n) {
      const auto& [node, rules] = parts[n];
      for (const Rule& rule : rules) {
        require_success(call_node(host, node, "PUT", rule.path, rule.body));
        changed_nodes = n + 1;
      }
      remove_rules_except(host, node, id, rules);  // A replaced fault may have had other rules.
    }
  } catch (const Error& error) {
    remove_or_throw(host, id, parts.first(changed_nodes), error.what());
    throw;
  }
}

void print_curl_commands(const NodeFaultRequest& request, const Output& output) {
  std::string undo = "# undo:\n";
  for (const auto& [node, rules] : request.parts) {
    for (const Rule& rule : rules) {
      const std::string url = rule_url(node, rule.path);
      output.out << fmt::format("curl -X PUT {} -d '{}'\n", url, rule.body);
      undo += fmt::format("curl -X DELETE {}\n", url);
    }
  }
  output.out << undo;
}

void print_node_event(Host& host, const FaultEvent& event, const Output& output) {
  if (output.json) {
    output.out << format_event_line(event, host.now_ms()) << std::endl;
    return;
  }
  output.out << "in-process fault " << event.id << (event.is_begin ? ": " : " ended: ")
             << event.description << std::endl;
}

}  // namespace

ExitCode apply_on_nodes(Host& host, const NodeFaultRequest& request, const Output& output) {
  if (request.dry_run) {
    print_curl_commands(request, output);
    return ExitCode::ok;
  }
  install_parts(host, request.id, request.parts);
  FaultEvent event{.id = request.id, .kind = request.kind, .description = request.description};
  if (request.duration) {
    event.expires_ms = host.now_ms() + *request.duration / std::chrono::milliseconds(1);
  }
  print_node_event(host, event, output);
  if (!event.expires_ms || request.detach) {
    return ExitCode::ok;
  }
  ExitCode exit_code = ExitCode::ok;
  if (host.wait_until(*event.expires_ms) == WakeReason::interrupted) {
    remove_or_throw(host, request.id, request.parts, "the command was interrupted");
    exit_code = ExitCode::interrupted;
  } else {
    // Errors do not matter, because a node that is down or paused drops the expired fault itself.
    remove_parts(host, request.id, request.parts);
  }
  event.is_begin = false;
  event.expires_ms.reset();
  print_node_event(host, event, output);
  return exit_code;
}

std::vector<ActiveNodeFault> list_on_node(Host& host, const Node& node) {
  const HttpResponse response = call_node(host, node, "GET", "/chaos");
  const boost::json::object body = parse_body(response);
  if (net::scalar_to_string(net::find_path(body, "error.code")) == "chaos_disabled") {
    return {};
  }
  require_success(response);
  std::vector<ActiveNodeFault> faults = parse_link_faults(body, node.name);
  faults.append_range(parse_client_faults(body, node.name));
  return faults;
}

void clear_on_node(Host& host,
                   const Node& node,
                   const ActiveNodeFault& fault,
                   bool dry_run,
                   const Output& output) {
  if (dry_run) {
    for (const std::string& path : fault.rule_paths) {
      output.out << "curl -X DELETE " << rule_url(node, path) << "\n";
    }
    return;
  }
  for (const std::string& path : fault.rule_paths) {
    remove_rule(host, node, path);
  }
  const FaultEvent event{
      .is_begin = false, .id = fault.id, .kind = fault.kind, .description = fault.description};
  print_node_event(host, event, output);
}

void damage_on_node(Host& host, const Node& node, const std::string& key, const Output& output) {
  require_success(call_node(host, node, "POST", "/chaos/damage", key));
  output.out << "in-process fault: flipped a bit in the value of " << key << " in " << node.name
             << "\n";
}

}  // namespace graftd::chaos
