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
#include "cmd/cli/bad_usage.hpp"
#include "cmd/subcommands.hpp"
#include "net/http/client.hpp"
#include "net/http/served_by_header.hpp"

#include <iostream>

namespace graftd {
namespace chaos {
namespace {

Exit carry_out(const ChaosOptions& options, Host& host, const Voice& voice) {
  if (options.verb == "doctor") {
    return show_doctor(host, voice);
  }
  const std::optional<NodeTarget> node = node_target(options.on);
  const RecordFolder folder(options.records);
  if (options.verb == "status") {
    return node ? show_node_status(host, *node, voice) : show_status(host, folder, voice);
  }
  if (options.verb == "clear" && options.all && !options.words.empty()) {
    throw BadUsage("clear takes IDs or -all, not both");
  }
  if (options.verb == "clear" && node) {
    return clear_on_node(host, *node, options.words, voice);
  }
  if (options.verb == "kill" || options.verb == "pause" || options.verb == "resume") {
    return signal_node(host, options, node, voice);
  }
  if (node) {
    return apply_on_node(host, node_wish(options, *node, host), voice);
  }
  Injector injector(host, folder, voice);
  if (options.verb == "clear") {
    return injector.clear(
        {.ids = options.words, .device = options.device, .dry_run = options.dry_run});
  }
  return options.verb == "gc" ? injector.collect() : injector.apply(local_wish(options, host));
}

int run_with_host(const ChaosOptions& options, const Invocation& call, Host& host) {
  use_credentials({.certificates = client_certificates(options.credentials.certs, "graftd chaos"),
                   .token = token_of(options.credentials, call.environment("GRAFTD_TOKEN"))});
  const Voice voice{.out = call.streams.out, .err = call.streams.err, .json = options.json};
  try {
    return static_cast<int>(carry_out(options, host, voice));
  } catch (const ChaosError& error) {
    call.streams.err << "graftd chaos: " << error.what() << "\n";
    return static_cast<int>(error.exit());
  }
}

}  // namespace

HttpReply call_http(const HttpAsk& ask) {
  constexpr Duration time_max = std::chrono::seconds(5);
  HttpConnection connection =
      ask.vizor.empty() ? connection_to_node(ask.to, time_max)
                        : HttpConnection(ask.to, time_max, {}, credentials_for_vizor(ask.vizor));
  const auto answer = connection.call({.method = ask.method,
                                       .target = ask.target,
                                       .path = {},
                                       .query = {},
                                       .headers = {{"Content-Type", "application/json"}},
                                       .body = ask.body,
                                       .remote = {}},
                                      time_max);
  if (!answer) {
    return {.status = 0, .body = answer.error().message};
  }
  return {.status = answer->status, .body = answer->body, .of_node = is_of_node(*answer)};
}

int run_chaos(std::vector<std::string> arguments,
              const Environment& environment,
              Host& host,
              std::ostream& out,
              std::ostream& err) {
  const auto handler = [&host](const ChaosOptions& options, const Invocation& call) {
    return run_with_host(options, call, host);
  };
  arguments.insert(arguments.begin(), "chaos");
  return run_command([&](CliCommand& graftd) { declare_chaos(graftd, handler); },
                     arguments,
                     environment,
                     {.in = std::cin, .out = out, .err = err});
}

}  // namespace chaos

CliCommand& add_chaos_command(CliCommand& graftd) {
  return chaos::declare_chaos(graftd,
                              [](const chaos::ChaosOptions& options, const Invocation& call) {
                                chaos::SystemHost host(chaos::call_http, true);
                                return chaos::run_with_host(options, call, host);
                              });
}

}  // namespace graftd
