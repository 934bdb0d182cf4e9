#include "cmd/client/client.hpp"

#include "cmd/cli/bad_usage.hpp"
#include "cmd/cli/system_info.hpp"
#include "cmd/client/options.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/subcommands.hpp"
#include "net/url_userinfo.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <sstream>
#include <thread>

namespace graftd {
namespace {

// When all is done: so long for telling it.
constexpr Duration vizor_timeout = std::chrono::seconds(2);

int run_verb(const ClientVerb& verb, ClientRun& run) {
  const int exit_code = verb.run(run);
  if (exit_code == client_exit_unreachable && !run.options.endpoints_told &&
      !run.caller.has_heard()) {
    run.streams.err << "No endpoint was specified, so the default " +
                           to_string(run.caller.endpoints().front()) +
                           " was used; set -endpoints HOST:PORT or GRAFTD_ENDPOINTS\n";
  }
  return exit_code;
}

// On a terminal an answer takes the place of the one before, in one go, so that nothing flickers.
void show_in_place(const ClientVerb& verb, const ClientRun& run) {
  constexpr const char* clear_screen = "\x1b[H\x1b[2J";
  std::ostringstream said;
  ClientRun once{
      .options = run.options,
      .operands = run.operands,
      .caller = run.caller,
      .events = run.events,
      .streams = {.in = run.streams.in, .out = said, .err = said, .colours = run.streams.colours}};
  run_verb(verb, once);
  run.streams.out << clear_screen << said.str() << std::flush;
}

// Until somebody ends it.
[[noreturn]] void repeat(const ClientVerb& verb, ClientRun& run) {
  const bool only_reads = run.operands.empty() || verb.spec.commands.empty();
  if (!verb.only_reads || !only_reads) {
    throw BadUsage("-w applies only to read-only commands: get, status, members or leader");
  }
  for (;;) {
    const auto next = std::chrono::steady_clock::now() + *run.options.watch;
    if (run.streams.out_is_terminal) {
      show_in_place(verb, run);
    } else {
      run_verb(verb, run);
      run.streams.out << std::flush;
    }
    std::this_thread::sleep_until(next);
  }
}

int run_with_options(const ClientOptions& options, const Invocation& call) {
  const ClientVerb& verb = *std::ranges::find(
      client_verbs(), options.words.front(), [](const ClientVerb& one) { return one.spec.name; });
  const Streams& streams = call.streams;
  use_credentials_of(options, call.environment);
  ClientEvents events =
      options.vizor_url.empty() ? ClientEvents() : ClientEvents(options.vizor_url);
  Caller caller(options.endpoints, options.timeout, real_client_world(), random_session());
  ClientRun run{.options = options,
                .operands = {options.words.begin() + 1, options.words.end()},
                .caller = caller,
                .events = events,
                .streams = streams};
  if (options.watch) {
    repeat(verb, run);
  }
  const int exit_code = run_verb(verb, run);
  if (const std::uint64_t lost = events.finish(vizor_timeout); lost > 0) {
    streams.err << "graftd client: " << lost << " events did not reach vizor at "
                << without_login(options.vizor_url) << "; it cannot check these operations\n";
  }
  return exit_code;
}

}  // namespace

void add_client_command(CliCommand& graftd) { declare_client(graftd, run_with_options); }

int run_client(std::vector<std::string> arguments,
               const Environment& environment,
               const Streams& streams) {
  arguments.insert(arguments.begin(), "client");
  return run_command(add_client_command, arguments, environment, streams);
}

}  // namespace graftd
