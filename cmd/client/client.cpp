#include "cmd/client/client.hpp"

#include "cmd/cli/parsing/usage_error.hpp"
#include "cmd/cli/system/system_info.hpp"
#include "cmd/cli/terminal/escaping_buffer.hpp"
#include "cmd/client/login.hpp"
#include "cmd/client/options.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/subcommands.hpp"
#include "net/encoding/url_userinfo.hpp"
#include "net/http/served_by_header.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <expected>
#include <iostream>
#include <sstream>
#include <thread>

namespace graftd::client {
namespace {

// How long to wait, after the subcommand has finished, for the reported operations to reach vizor.
constexpr Duration vizor_flush_timeout = std::chrono::seconds(2);

// Runs the subcommand, and suggests -endpoints if no node responded at the default endpoint.
int run_subcommand(const Subcommand& subcommand, Context& context) {
  const int exit_code = subcommand.run(context);
  if (exit_code == exit_unavailable && !context.options.has_explicit_endpoints &&
      !context.cluster.has_node_responded()) {
    context.streams.err << fmt::format(
        "No endpoint was specified, so the default {} was used; set -endpoints HOST:PORT or "
        "GRAFTD_ENDPOINTS (`graftd etcd` listens on port 2379 by default)\n",
        to_string(context.cluster.endpoints().front()));
  }
  return exit_code;
}

// Runs the subcommand into a buffer, then clears the terminal and prints the buffer at once, so
// that the display does not flicker.
void run_and_redraw(const Subcommand& subcommand, const Context& context) {
  constexpr const char* clear_screen = "\x1b[H\x1b[2J";
  std::stringbuf screen;
  cli::EscapingBuffer escaping(screen);
  std::ostream output(&escaping);
  Context buffered{.options = context.options,
                   .operands = context.operands,
                   .cluster = context.cluster,
                   .reporter = context.reporter,
                   .streams = {.in = context.streams.in,
                               .out = output,
                               .err = output,
                               .out_is_terminal = true,
                               .use_color = context.streams.use_color}};
  run_subcommand(subcommand, buffered);
  output.flush();
  cli::write_verbatim(context.streams.out, clear_screen + screen.str());
  context.streams.out.flush();
}

// Implements -w: repeats a read-only subcommand until the process is killed or its output fails.
int run_repeatedly(const Subcommand& subcommand, Context& context, bool is_login_pending) {
  const bool is_read_form = context.operands.empty() || subcommand.spec.commands.empty();
  if (!subcommand.is_read_only || !is_read_form) {
    throw cli::UsageError(
        "-w applies only to read-only commands: get, status, top, members or leader");
  }
  for (;;) {
    const auto next = std::chrono::steady_clock::now() + *context.options.repeat_interval;
    if (context.streams.out_is_terminal) {
      run_and_redraw(subcommand, context);
    } else {
      run_subcommand(subcommand, context);
      context.streams.out << std::flush;
    }
    if (!context.streams.out) {
      return exit_failure;
    }
    std::this_thread::sleep_until(next);
    if (is_login_pending) {
      is_login_pending = authenticate_with_flags(context).error_or(0) == exit_unavailable;
    }
  }
}

// Implements -from: the archive answers the subcommand's HTTP requests in place of a member.
int run_on_archive(const Subcommand& subcommand,
                   const Options& options,
                   const cli::Streams& streams) {
  cli::Progress progress(streams, "Reading " + options.from);
  viz::archive::Reader reader(options.from, options.at, options.since, progress.callback());
  if (!options.at.is_latest() && !reader.moment().caveat.empty()) {
    progress.clear();
    streams.err << "graftd client: " << reader.moment().caveat << "\n";
  }
  cli::ClientEnv env = cli::default_client_env();
  env.call = [&](const HostPort&, const http::Request& request, Duration) {
    http::Response response = reader.answer(request);
    response.headers.emplace_back(http::served_by_header, "archive");
    progress.clear();
    return response;
  };
  cli::ClusterClient cluster(options.endpoints, options.timeout, std::move(env));
  cli::OperationReporter no_reporter;
  Context context{.options = options,
                  .operands = {options.arguments.begin() + 1, options.arguments.end()},
                  .cluster = cluster,
                  .reporter = no_reporter,
                  .streams = streams,
                  .archive = &reader,
                  .progress = &progress};
  return run_subcommand(subcommand, context);
}

int run_with_options(const Options& options, const cli::Invocation& invocation) {
  const Subcommand& subcommand =
      *std::ranges::find(subcommands(), options.arguments.front(), [](const Subcommand& candidate) {
        return candidate.spec.name;
      });
  const cli::Streams& streams = invocation.streams;
  if (uses_cluster(options)) {
    configure_credentials(options, invocation.environment);
  }
  if (!options.from.empty()) {
    return run_on_archive(subcommand, options, streams);
  }
  cli::OperationReporter reporter = options.vizor_url.empty()
                                        ? cli::OperationReporter()
                                        : cli::OperationReporter(options.vizor_url);
  cli::ClusterClient cluster(options.endpoints, options.timeout, cli::default_client_env());
  Context context{.options = options,
                  .operands = {options.arguments.begin() + 1, options.arguments.end()},
                  .cluster = cluster,
                  .reporter = reporter,
                  .streams = streams};
  std::expected<void, int> login;
  if (subcommand.run != run_revert) {  // revert logs in through the etcd API.
    login = authenticate_with_flags(context);
  }
  // A login needs a quorum. Without one, status shows what the members tell anyone.
  const bool is_login_pending =
      login.error_or(0) == exit_unavailable && subcommand.run == run_status;
  if (!login && !is_login_pending) {
    return login.error();
  }
  if (is_login_pending) {
    streams.err << "graftd client: the login failed, because no leader was reached; continuing "
                   "without it\n";
  }
  if (options.repeat_interval) {
    return run_repeatedly(subcommand, context, is_login_pending);
  }
  const int exit_code = run_subcommand(subcommand, context);
  if (const std::uint64_t lost = reporter.finish(vizor_flush_timeout); lost > 0) {
    streams.err << "graftd client: " << lost << " events did not reach vizor at "
                << net::strip_userinfo(options.vizor_url) << "; it cannot check these operations\n";
  }
  return exit_code;
}

}  // namespace

void add_client_command(cli::Command& graftd) { declare_command(graftd, run_with_options); }

int run_client(std::vector<std::string> arguments,
               const cli::Environment& environment,
               const cli::Streams& streams) {
  arguments.insert(arguments.begin(), "client");
  return cli::run_command(add_client_command, arguments, environment, streams);
}

}  // namespace graftd::client
