#include "cmd/chaos/chaos.hpp"

#include "cmd/chaos/active_faults.hpp"
#include "cmd/chaos/doctor.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_faults.hpp"
#include "cmd/chaos/options.hpp"
#include "cmd/chaos/request.hpp"
#include "cmd/chaos/signals.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/parsing/flag_values.hpp"
#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/subcommands.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

namespace graftd::chaos {

namespace {

// A demo uses its usual ports either for both the web UI and the nodes, or for neither.
constexpr const char* default_demo_url = "http://127.0.0.1:8090";

// A node that is selected by its address is the only endpoint.
std::vector<HostPort> endpoints_of(const Options& options) {
  if (const std::optional<HostPort> address = parse_node_address(options.target)) {
    return {*address};
  }
  if (options.endpoints.empty()) {
    return {default_endpoint};
  }
  return cli::parse_endpoints("-endpoints", options.endpoints, default_endpoint.port);
}

bool selects_node(const Options& options) {
  return !options.target.empty() && options.target != target_local;
}

// Prints the command that ends a fault, with the flags that led this command to the cluster.
void print_undo(const Options& options, Command undo, const Output& output) {
  const bool has_ended = !options.duration.empty() && !options.detach;
  if (has_ended || options.dry_run || output.json) {
    return;
  }
  undo.argv.insert(
      undo.argv.end(), options.connection_arguments.begin(), options.connection_arguments.end());
  output.out << "undo:  graftd chaos " << to_shell(undo) << "\n";
}

ExitCode inject_in_process(const Options& options,
                           const NodeFaultRequest& request,
                           Host& host,
                           const Output& output) {
  const ExitCode exit_code = apply_on_nodes(host, request, output);
  Command undo{.argv = {"clear", request.id}};
  if (parse_node_address(options.target)) {
    undo.argv.insert(undo.argv.end(), {"-on", options.target});
  } else if (selects_node(options) && options.target != target_cluster) {
    undo.argv.insert(undo.argv.end(), {"-on", request.parts.front().node.name});
  }
  print_undo(options, undo, output);
  return exit_code;
}

std::string demo_url_of(const Options& options) {
  if (!options.vizor_url.empty()) {
    return options.vizor_url;
  }
  if (!std::ranges::contains(endpoints_of(options), default_endpoint)) {
    throw cli::UsageError(
        "only `graftd demo` can restart a node; pass the address of its web UI with -vizor, or "
        "paste the export commands that it printed");
  }
  return default_demo_url;
}

ExitCode run_process_command(const Options& options,
                             Cluster& cluster,
                             Host& host,
                             const Output& output) {
  if (!selects_node(options)) {
    throw cli::UsageError(
        fmt::format("missing node; for example: graftd chaos {} node1", options.subcommand));
  }
  if (options.subcommand == "restart") {
    if (options.target == "leader" || parse_node_address(options.target)) {
      throw cli::UsageError("restart needs the killed node's name; `graftd chaos status` shows it");
    }
    restart_demo_node(host, demo_url_of(options), options.target, output);
    return ExitCode::ok;
  }
  const std::optional<Nanoseconds> duration = duration_from_flags(options);
  const Node node = cluster.find(options.target);
  ProcessFaults faults(host, options.vizor_url, output);
  if (options.subcommand == "kill") {
    faults.kill(node);
    return ExitCode::ok;
  }
  if (options.subcommand == "resume") {
    if (options.target == "leader" && !node.is_paused()) {
      throw Error(ExitCode::conflict,
                  fmt::format("the current leader, {}, is not paused; `graftd chaos status` lists "
                              "the paused nodes",
                              node.name));
    }
    faults.resume(node);
    return ExitCode::ok;
  }
  const ExitCode exit_code = faults.pause(node, duration);
  // The name suffices only if it can be found while the node does not respond.
  const bool can_use_name =
      !parse_node_address(options.target) && !configured_name(node.local->info).empty();
  print_undo(options,
             {.argv = {"resume", can_use_name ? node.name : graftd::to_string(node.address)}},
             output);
  return exit_code;
}

ExitCode run_subcommand(const Options& options, Host& host, const Output& output) {
  const std::string& name = options.subcommand;
  Cluster cluster(host, endpoints_of(options));
  if (name == "doctor") {
    return run_doctor(host, output);
  }
  if (name == "status") {
    show_status(host, cluster, options, output);
    return ExitCode::ok;
  }
  if (name == "clear") {
    return clear_faults(host, cluster, options, output);
  }
  if (name == "kill" || name == "restart" || name == "pause" || name == "resume") {
    return run_process_command(options, cluster, host, output);
  }
  if (name == "damage") {
    if (!selects_node(options) || options.operands.size() != 1) {
      throw cli::UsageError("damage needs a key and a node: damage user1 -on node1");
    }
    damage_on_node(host, cluster.find(options.target), options.operands.front(), output);
    return ExitCode::ok;
  }
  if (name == "split") {
    return inject_in_process(options, make_split_request(options, cluster, host), host, output);
  }
  if (name == "clients") {
    return inject_in_process(options, make_clients_request(options, cluster, host), host, output);
  }
  if (selects_node(options)) {
    return inject_in_process(options, make_node_request(options, cluster, host), host, output);
  }
  Injector injector(host, RecordStore(options.records_directory), output);
  return injector.apply(make_apply_request(options, host));
}

int run_with_host(const Options& options, const cli::Invocation& invocation, Host& host) {
  if (!options.vizor_url.empty()) {
    make_vizor_request(options.vizor_url, "");  // An invalid URL must fail before the injection.
  }
  const std::string token =
      cli::resolve_token(options.credentials, invocation.environment("GRAFTD_TOKEN"));
  // Inside vizor, the command has no token of its own, and vizor decides which nodes receive its
  // token.
  cli::set_process_credentials(
      {.certificates = cli::load_client_certificates(options.credentials, "graftd chaos"),
       .token = token},
      token.empty() ? std::vector<HostPort>() : endpoints_of(options));
  const Output output{
      .out = invocation.streams.out, .err = invocation.streams.err, .json = options.json};
  try {
    return static_cast<int>(run_subcommand(options, host, output));
  } catch (const Error& error) {
    invocation.streams.err << "graftd chaos: " << error.what() << "\n";
    return static_cast<int>(error.exit_code());
  }
}

}  // namespace

HttpResponse call_http(const HttpRequest& request) {
  const Duration timeout = request.timeout;
  http::Client client =
      request.vizor_url.empty()
          ? cli::make_node_client(request.address, timeout)
          : http::Client(
                request.address, timeout, {}, cli::credentials_for_vizor(request.vizor_url));
  http::Headers headers = {{"Content-Type", "application/json"}};
  if (!request.startup_token.empty()) {
    headers.emplace_back("X-Graftd-Startup-Token", request.startup_token);
  }
  const auto response = client.call({.method = request.method,
                                     .target = request.target,
                                     .path = {},
                                     .query = {},
                                     .headers = std::move(headers),
                                     .body = request.body,
                                     .remote = {}},
                                    timeout);
  if (!response) {
    return {
        .status = 0, .body = response.error().message, .is_refused = response.error().is_refused};
  }
  HttpResponse result{.status = response->status, .body = response->body};
  if (http::is_from_node(*response)) {
    result.served_by = *response->header(http::served_by_header);
  }
  return result;
}

int run_chaos(std::vector<std::string> arguments,
              const cli::Environment& environment,
              Host& host,
              std::ostream& out,
              std::ostream& err) {
  const auto handler = [&host](const Options& options, const cli::Invocation& invocation) {
    return run_with_host(options, invocation, host);
  };
  arguments.insert(arguments.begin(), "chaos");
  return cli::run_command([&](cli::Command& graftd) { declare_chaos(graftd, handler); },
                          arguments,
                          environment,
                          {.in = std::cin, .out = out, .err = err});
}

void add_chaos_command(cli::Command& graftd) {
  declare_chaos(graftd, [](const Options& options, const cli::Invocation& invocation) {
    SystemHost host(call_http, /*show_countdown=*/true);
    return run_with_host(options, invocation, host);
  });
}

}  // namespace graftd::chaos
