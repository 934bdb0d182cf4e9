#include "cmd/client/client.hpp"

#include "cmd/cli/system_info.hpp"
#include "cmd/client/options.hpp"
#include "cmd/client/subcommands.hpp"
#include "cmd/client/suggestions.hpp"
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

// Whoever deletes "$key" must not be told that all is well when the key is -h.
void refuse_doubtful_help(const std::vector<std::string>& words, const ClientVerb* verb) {
  const std::string name = verb == nullptr ? "" : verb->manual.name;
  if (words.size() > 1 && (name == "put" || name == "get" || name == "del")) {
    throw BadUsage(
        "nothing was done: -h requests help; to use it as a key or value, put -- before the "
        "operands: " +
        name + " -- ...");
  }
}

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
  const bool only_reads = run.operands.empty() || verb.manual.commands.empty();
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

// "put, get and bench"
std::string all_verbs_or(const std::string& last_link) {
  std::string names;
  for (const ClientVerb& verb : client_verbs()) {
    const bool last = &verb == &client_verbs().back();
    names += (names.empty() ? "" : last ? " " + last_link + " " : ", ") + verb.manual.name;
  }
  return names;
}

[[noreturn]] void refuse_verb(const std::vector<std::string>& words) {
  if (words.empty()) {
    throw BadUsage("missing command; use one of: " + all_verbs_or("or"));
  }
  throw BadUsage("unknown command \"" + words.front() + "\"; the commands are " +
                 all_verbs_or("and"));
}

}  // namespace

int run_client(const std::vector<std::string>& arguments,
               const Environment& environment,
               const Streams& streams) {
  const ClientOptions options = parse_client_options(arguments, environment);
  const ClientVerb* verb = find_verb(options.words);
  if (options.help && (verb != nullptr || options.words.empty())) {
    refuse_doubtful_help(options.words, verb);
    streams.out << help_text(client_manual(), options.words);
    return 0;
  }
  if (verb == nullptr) {
    refuse_verb(options.words);
  }
  use_credentials_of(options, environment);
  ClientEvents events =
      options.vizor_url.empty() ? ClientEvents() : ClientEvents(options.vizor_url);
  Caller caller(options.endpoints, options.timeout, real_client_world(), random_session());
  ClientRun run{.options = options,
                .operands = {options.words.begin() + 1, options.words.end()},
                .caller = caller,
                .events = events,
                .streams = streams};
  if (options.watch) {
    repeat(*verb, run);
  }
  const int exit_code = run_verb(*verb, run);
  if (const std::uint64_t lost = events.finish(vizor_timeout); lost > 0) {
    streams.err << "graftd client: " << lost << " events did not reach vizor at "
                << without_login(options.vizor_url) << "; it cannot check these operations\n";
  }
  return exit_code;
}

Manual client_manual() {
  Manual manual{
      .name = "client",
      .operands = "[flags] COMMAND ...",
      .summary = "read and write keys, and manage the cluster",
      .text = "Some commands have additional flags; see, for example, `graftd client get --help`.",
      .flags = common_flags(),
      .notes = {{"Exit codes",
                 "0 success, 1 negative result (key not found, request rejected), 2 usage error, 3 "
                 "no endpoint reachable, no quorum, or the outcome of a write is unknown."},
                {"Environment",
                 "every flag can also be set by an environment variable, such as GRAFTD_ENDPOINTS "
                 "for -endpoints."}},
      .examples = "graftd client -endpoints 127.0.0.1:11000,127.0.0.1:11001 put user kj"};
  manual.habits = client_habits();
  manual.lacks = client_lacks();
  for (const ClientVerb& verb : client_verbs()) {
    manual.commands.push_back(verb.manual);
  }
  return manual;
}

int client_main(std::vector<std::string> arguments) {
  return run_client(arguments, process_environment, process_streams(process_environment));
}

}  // namespace graftd
