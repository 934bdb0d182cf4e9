#include "cmd/vizor/check.hpp"

#include "cmd/cli/parsing/command.hpp"
#include "cmd/vizor/recording_files.hpp"
#include "net/encoding/json_text.hpp"

#include <fmt/format.h>

#include <chrono>
#include <ostream>

namespace graftd::vizor {
namespace {

std::string summarize_verdicts(const viz::check::Checker& checker) {
  using viz::check::Verdict;
  if (checker.verdict() == Verdict::violated) {
    return "an invariant is violated";
  }
  const std::size_t unchecked = checker.count(Verdict::not_checked);
  const std::string rest = unchecked == 0 ? "" : fmt::format("; {} not checked", unchecked);
  if (checker.verdict() == Verdict::unknown) {
    return "no violation found, but evidence is missing" + rest;
  }
  return fmt::format("{} of {} invariants hold{}",
                     checker.count(Verdict::holds),
                     checker.properties().size(),
                     rest);
}

int run_check(const std::vector<std::string>& files, bool json, const cli::Streams& streams) {
  if (files.empty()) {
    throw cli::UsageError(
        "check requires an event file, for example: graftd vizor check run.ndjson");
  }
  const auto begin = std::chrono::steady_clock::now();
  RecordingFiles input(files);
  viz::check::Checker checker(/*recorded=*/true);
  viz::check::check_recording(input.recording(), checker);
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
  if (json) {
    streams.out << net::to_json_text(viz::check::render_json(checker, input.events())) << "\n";
    streams.err << input.notes();
  } else {
    streams.out << viz::check::render_table(checker)
                << fmt::format("{} events in {:.2f} s: {}\n",
                               input.events(),
                               elapsed.count(),
                               summarize_verdicts(checker))
                << input.notes();
  }
  return checker.verdict() == viz::check::Verdict::violated ? 1 : 0;
}

}  // namespace

void add_check_command(cli::Command& vizor) {
  cli::Command& command = vizor.add_command(
      {.name = "check",
       .operands = "FILE...",
       .summary = "check recorded events for violations of Raft's invariants",
       .description =
           "Each FILE contains one event per line, as written by `graftd node -events FILE`, "
           "from any number of nodes and in any order. It may be compressed with gzip, and - is "
           "standard input. All files are checked together as one run. The exit code is 1 if an "
           "invariant is violated, or if a file that is not empty has no events.",
       .standalone = true,
       .examples = "graftd vizor check n1.ndjson n2.ndjson n3.ndjson"});
  bool& json = command.make_state<bool>();
  command.json_flag(json, "print the result as JSON");
  command.set_action([&json](const cli::Invocation& invocation) {
    return run_check(invocation.operands, json, invocation.streams);
  });
}

}  // namespace graftd::vizor
