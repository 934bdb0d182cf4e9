#include "cmd/chaos/chaos.hpp"

#include "cmd/chaos/doctor.hpp"
#include "cmd/chaos/host.hpp"
#include "cmd/chaos/injector.hpp"
#include "cmd/chaos/node_links.hpp"
#include "cmd/chaos/options.hpp"
#include "cmd/chaos/request.hpp"
#include "cmd/chaos/signals.hpp"
#include "cmd/chaos/status.hpp"
#include "cmd/chaos/system_host.hpp"
#include "cmd/cli/usage_error.hpp"
#include "cmd/subcommands.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <iostream>

namespace graftd::chaos {

namespace {

ExitCode run_subcommand(const Options& options, Host& host, const Output& output) {
  if (options.subcommand == "doctor") {
    return run_doctor(host, output);
  }
  const std::optional<NodeTarget> node = parse_node_target(options.target);
  const RecordStore store(options.records_directory);
  if (options.subcommand == "status") {
    return node ? show_node_status(host, *node, output) : show_status(host, store, output);
  }
  if (options.subcommand == "clear" && options.all && !options.operands.empty()) {
    throw cli::UsageError("clear takes IDs or -all, not both");
  }
  if (options.stale && (options.all || node)) {
    throw cli::UsageError(
        "-stale cannot be combined with -all or -on node:; it selects among this machine's kernel "
        "faults");
  }
  if (options.subcommand == "clear" && node) {
    if (!options.device.empty()) {
      throw cli::UsageError(
          "-on node: cannot be combined with -dev; select in-process faults by ID");
    }
    return options.dry_run ? dry_run_clear_on_node(*node, options.operands, output)
                           : clear_on_node(host, *node, options.operands, output);
  }
  if (options.subcommand == "kill" || options.subcommand == "pause" ||
      options.subcommand == "resume") {
    return signal_node(host, options, node, output);
  }
  if (options.subcommand == "damage") {
    if (!node || options.operands.size() != 1) {
      throw cli::UsageError("damage needs a key and a node: damage user1 -on node:127.0.0.1:11000");
    }
    return damage_on_node(host, *node, options.operands.front(), output);
  }
  if (node) {
    return apply_on_node(host, make_node_request(options, *node, host), output);
  }
  Injector injector(host, store, output);
  if (options.subcommand == "clear") {
    return injector.clear({.ids = options.operands,
                           .device = options.device,
                           .stale = options.stale,
                           .dry_run = options.dry_run});
  }
  return injector.apply(make_apply_request(options, host));
}

int run_with_host(const Options& options, const cli::Invocation& invocation, Host& host) {
  const std::string token =
      cli::resolve_token(options.credentials, invocation.environment("GRAFTD_TOKEN"));
  // Inside vizor, the command has no token of its own, and its target comes from an event.
  const auto node = token.empty() ? std::nullopt : parse_node_target(options.target);
  cli::set_process_credentials(
      {.certificates = cli::load_client_certificates(options.credentials, "graftd chaos"),
       .token = token},
      node ? std::vector{node->address} : std::vector<HostPort>());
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
  constexpr Duration timeout = std::chrono::seconds(5);
  http::Client client =
      request.vizor_url.empty()
          ? cli::make_node_client(request.address, timeout)
          : http::Client(
                request.address, timeout, {}, cli::credentials_for_vizor(request.vizor_url));
  const auto response = client.call({.method = request.method,
                                     .target = request.target,
                                     .path = {},
                                     .query = {},
                                     .headers = {{"Content-Type", "application/json"}},
                                     .body = request.body,
                                     .remote = {}},
                                    timeout);
  if (!response) {
    return {.status = 0, .body = response.error().message};
  }
  return {.status = response->status,
          .body = response->body,
          .from_node = http::is_from_node(*response)};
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

// namespace chaos

void add_chaos_command(cli::Command& graftd) {
  declare_chaos(graftd, [](const Options& options, const cli::Invocation& invocation) {
    SystemHost host(call_http, true);
    return run_with_host(options, invocation, host);
  });
}

}  // namespace graftd::chaos
