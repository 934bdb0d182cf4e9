#include "cmd/chaos/node_links.hpp"

#include "cmd/chaos/event.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/cli/credentials.hpp"

#include <boost/json.hpp>
#include <fmt/core.h>

#include <sstream>

namespace graftd::chaos {
namespace {

namespace json = boost::json;

std::string display_name(const NodeTarget& target) {
  return target.name.empty()
             ? graftd::to_string(target.address)
             : fmt::format("{} ({})", target.name, graftd::to_string(target.address));
}

std::string node_url(const NodeTarget& target, const std::string& path) {
  return (cli::process_credentials().certificates ? "https://" : "http://") +
         graftd::to_string(target.address) + path;
}

// Reports that the fault `id` has ended, or all faults if `id` is "*".
void print_cleared(const NodeTarget& target, const std::string& id, const Output& output) {
  if (output.json) {
    output.out << json::serialize(
                      json::object{{"cleared", id}, {"node", graftd::to_string(target.address)}})
               << "\n";
  } else {
    output.out << (id == "*" ? "all faults" : "fault " + id) << " in node " << display_name(target)
               << " ended\n";
  }
}

// Returns the field error.message of a JSON error response, or the entire body if there is none.
std::string extract_error_message(const std::string& body) {
  boost::system::error_code error;
  const json::value value = json::parse(body, error);
  const json::object* root = error ? nullptr : value.if_object();
  const json::value* error_value = root == nullptr ? nullptr : root->if_contains("error");
  const json::object* object = error_value == nullptr ? nullptr : error_value->if_object();
  const json::value* message = object == nullptr ? nullptr : object->if_contains("message");
  return message != nullptr && message->is_string() ? json::value_to<std::string>(*message) : body;
}

[[noreturn]] void throw_chaos_disabled(const NodeTarget& target) {
  throw Error(ExitCode::no_privilege,
              fmt::format("node {} has fault injection disabled; start the node with -chaos",
                          display_name(target)));
}

// Sends a request to the node. Throws Error if no graftd node responds or if the status is 403.
HttpResponse call_node(Host& host,
                       const NodeTarget& target,
                       const std::string& method,
                       const std::string& path,
                       const std::string& body) {
  HttpResponse response =
      host.send_http({.method = method, .address = target.address, .target = path, .body = body});
  if (response.status == 0) {
    throw Error(ExitCode::not_found,
                fmt::format("cannot reach a node at {}: {}; -on node: takes the node's HTTP "
                            "address, by default port 11000",
                            graftd::to_string(target.address),
                            response.body));
  }
  if (!response.from_node) {
    throw Error(
        ExitCode::not_found,
        fmt::format("the server at {} is not a graftd node: a proxy or another server responded "
                    "with HTTP {}; -on node: takes the node's HTTP address, by default port 11000",
                    graftd::to_string(target.address),
                    response.status));
  }
  if (response.status == 403) {
    // A node also responds with 403 if the user lacks the permission.
    const std::string message = extract_error_message(response.body);
    if (message == response.body || message.starts_with("fault injection is disabled")) {
      throw_chaos_disabled(target);
    }
    throw Error(ExitCode::no_privilege, fmt::format("{}: {}", display_name(target), message));
  }
  return response;
}

void require_success(const NodeTarget& target, const HttpResponse& response) {
  if (response.status == 404) {
    throw_chaos_disabled(target);
  }
  if (response.status == 409 || response.status == 429) {
    throw Error(ExitCode::conflict,
                fmt::format("{}: {}", display_name(target), extract_error_message(response.body)));
  }
  if (response.status < 200 || response.status > 299) {
    throw Error(response.status == 400 ? ExitCode::usage : ExitCode::rolled_back,
                fmt::format("{} rejected the request with HTTP {}: {}",
                            display_name(target),
                            response.status,
                            extract_error_message(response.body)));
  }
}

std::string describe(const NodeFaultRequest& request) {
  const LinkFault& link = request.link;
  std::string text = link.kind;
  if (link.delay.count() > 0) {
    text += " " + format_tc_time(link.delay);
    text += link.jitter.count() > 0 ? " " + format_tc_time(link.jitter) : "";
  } else if (link.kind == "loss" || link.kind == "duplicate") {
    text += " " + format_tc_percent(100 * (link.kind == "loss" ? link.drop : link.duplicate));
  }
  const std::string peer = link.peer == "*" ? "every peer" : link.peer;
  const std::string preposition = link.direction == "out"  ? " to "
                                  : link.direction == "in" ? " from "
                                                           : " to and from ";
  return fmt::format("{}{}{} in node {}", text, preposition, peer, display_name(request.target));
}

void emit_link_event(Host& host,
                     const NodeFaultRequest& request,
                     const Output& output,
                     bool is_begin) {
  FaultEvent event{
      .is_begin = is_begin,
      .id = request.link.id,
      .kind = request.link.kind,
      .description = describe(request),
      .details = {{"node",
                   request.target.name.empty() ? graftd::to_string(request.target.address)
                                               : request.target.name},
                  {"peer", request.link.peer},
                  {"direction", request.link.direction}},
      .expires_ms = {}};
  if (is_begin && request.link.duration) {
    event.expires_ms =
        host.now_ms() +
        std::chrono::duration_cast<std::chrono::milliseconds>(*request.link.duration).count();
  }
  const std::string line = format_event_line(event, host.now_ms());
  if (output.json) {
    output.out << line << "\n" << std::flush;
  } else {
    output.out << "fault " << request.link.id << (is_begin ? ": " : " ended: ") << event.description
               << "\n"
               << std::flush;
  }
  notify_vizor(host, request.vizor_url, line, output.err);
}

ExitCode wait_and_remove_link_fault(Host& host,
                                    const NodeFaultRequest& request,
                                    const Output& output) {
  const std::int64_t deadline_ms =
      host.now_ms() +
      std::chrono::duration_cast<std::chrono::milliseconds>(*request.link.duration).count();
  const WakeReason wake_reason = host.wait_until(deadline_ms);
  // If the fault has already expired, the node responds with 404, so the status is not checked.
  call_node(host, request.target, "DELETE", "/chaos/links/" + request.link.id, "");
  emit_link_event(host, request, output, false);
  return wake_reason == WakeReason::interrupted ? ExitCode::interrupted : ExitCode::ok;
}

// Starts a background process that sends vizor the end event when the fault expires. The node
// removes the fault by itself, but this command's begin event needs a matching end event.
void schedule_end_event(Host& host, const NodeFaultRequest& request) {
  const std::int64_t deadline_ms =
      host.now_ms() +
      std::chrono::duration_cast<std::chrono::milliseconds>(*request.link.duration).count();
  host.start_watcher([&host, request, deadline_ms] {
    std::ostringstream discarded;
    if (host.wait_until(deadline_ms) == WakeReason::expired) {
      emit_link_event(host, request, {.out = discarded, .err = discarded, .json = false}, false);
    }
  });
}

}  // namespace

std::string to_json(const LinkFault& fault) {
  json::object body = {{"peer", fault.peer}, {"direction", fault.direction}, {"rpc", fault.rpc}};
  const auto add_duration = [&](const char* key, Nanoseconds duration) {
    if (duration.count() > 0) {
      body[key] = duration.count();
    }
  };
  const auto add_probability = [&](const char* key, double probability) {
    if (probability > 0) {
      body[key] = probability;
    }
  };
  add_duration("delay_ns", fault.delay);
  add_duration("jitter_ns", fault.jitter);
  add_probability("drop", fault.drop);
  add_probability("duplicate", fault.duplicate);
  add_probability("reorder", fault.reorder);
  if (!fault.mode.empty()) {
    body["mode"] = fault.mode;
  }
  if (fault.duration) {
    body["ttl_ns"] = fault.duration->count();
  }
  if (fault.seed) {
    body["seed"] = *fault.seed;
  }
  return json::serialize(body);
}

ExitCode apply_on_node(Host& host, const NodeFaultRequest& request, const Output& output) {
  const std::string path = "/chaos/links/" + request.link.id;
  const std::string body = to_json(request.link);
  const std::string url = node_url(request.target, path);
  const std::string undo_command = "curl -X DELETE " + url;
  if (request.dry_run) {
    output.out << "curl -X PUT " << url << " -d '" << body << "'\n# undo:\n"
               << undo_command << "\n";
    return ExitCode::ok;
  }
  require_success(request.target, call_node(host, request.target, "PUT", path, body));
  emit_link_event(host, request, output, true);
  if (request.link.duration && !request.detach) {
    return wait_and_remove_link_fault(host, request, output);
  }
  if (request.link.duration && !request.vizor_url.empty()) {
    schedule_end_event(host, request);
  }
  if (!output.json) {
    output.out << "undo:  graftd chaos clear " << request.link.id
               << " -on node:" << graftd::to_string(request.target.address)
               << "\n   or: " << undo_command << "\n";
  }
  return ExitCode::ok;
}

ExitCode clear_on_node(Host& host,
                       const NodeTarget& target,
                       const std::vector<std::string>& ids,
                       const Output& output) {
  if (ids.empty()) {
    require_success(target, call_node(host, target, "DELETE", "/chaos", ""));
    print_cleared(target, "*", output);
    return ExitCode::ok;
  }
  require_success(target, call_node(host, target, "GET", "/chaos", ""));
  for (const std::string& id : ids) {
    const HttpResponse response = call_node(host, target, "DELETE", "/chaos/links/" + id, "");
    if (response.status == 404) {
      throw Error(ExitCode::not_found,
                  fmt::format("there is no fault {} in node {}", id, display_name(target)));
    }
    require_success(target, response);
    print_cleared(target, id, output);
  }
  return ExitCode::ok;
}

ExitCode dry_run_clear_on_node(const NodeTarget& target,
                               const std::vector<std::string>& ids,
                               const Output& output) {
  if (ids.empty()) {
    output.out << "curl -X DELETE " << node_url(target, "/chaos") << "\n";
  }
  for (const std::string& id : ids) {
    output.out << "curl -X DELETE " << node_url(target, "/chaos/links/" + id) << "\n";
  }
  return ExitCode::ok;
}

ExitCode show_node_status(Host& host, const NodeTarget& target, const Output& output) {
  const HttpResponse response = call_node(host, target, "GET", "/chaos", "");
  require_success(target, response);
  output.out << response.body << (response.body.ends_with('\n') ? "" : "\n");
  return ExitCode::ok;
}

ExitCode damage_on_node(Host& host,
                        const NodeTarget& target,
                        const std::string& key,
                        const Output& output) {
  require_success(target, call_node(host, target, "POST", "/chaos/damage", key));
  output.out << "flipped a bit in the value of " << key << " in node " << display_name(target)
             << "\n";
  return ExitCode::ok;
}

}  // namespace graftd::chaos
